/** The calls whose waits `round-trips` measures. Each checks its answer. */
import assert from "node:assert/strict";
import { WatchCrowd } from "../crowds/watch-crowd.ts";
import { checkPairs, list, lockAndUnlock, type Pair, put } from "../etcd-client/checked-calls.ts";
import { message } from "../etcd-client/etcd-calls.ts";
import { Fields } from "../etcd-client/fields.ts";
import { type KvClient, transactionOf } from "../etcd-client/kv-client.ts";

const VALUE = "x".repeat(100);
const TTL_SECONDS = 3_600;

/** A client beside one member. */
export interface Place {
  readonly client: KvClient;
  readonly port: number;
}

export interface Places {
  readonly leader: Place;
  readonly follower: Place;
  readonly otherFollower: Place;
}

export interface Wait {
  call(): Promise<unknown>;
  end?(): Promise<void>;
}

/** The title of the only row that needs two followers. */
export const AT_BOTH_FOLLOWERS = "a put at a follower, until its event at the other";

/** Each prepares its call, for keys that begin with `name`. */
export const WAITS: Readonly<Record<string, (places: Places, name: string) => Promise<Wait>>> = {
  "a linearizable get at a follower": ({ follower }, name) => gets(follower, name),
  "a put at a follower": async ({ follower }, name) => puts(follower, name),
  "a transaction at a follower": async ({ follower }, name) => ({
    call: () => follower.client.call("Txn", transactionOf([message(name, VALUE)])),
  }),
  "a put at a follower, until its event there": ({ follower }, name) =>
    events(follower, follower, name),
  [AT_BOTH_FOLLOWERS]: ({ follower, otherFollower }, name) => events(follower, otherFollower, name),
  "a renewal at a follower": ({ follower }) => renewals(follower),
  "lock and unlock at a follower": async ({ follower }, name) => {
    const lease = await grant(follower);
    return { call: () => lockAndUnlock(follower.client, `${name}/`, lease) };
  },
  "a linearizable get at the leader": ({ leader }, name) => gets(leader, name),
  "a put at the leader": async ({ leader }, name) => puts(leader, name),
  "a renewal at the leader": ({ leader }) => renewals(leader),
};

export function puts({ client }: Place, key: string): Wait {
  return { call: () => put(client, key, VALUE) };
}

export async function gets({ client }: Place, key: string): Promise<Wait> {
  const written = await put(client, key, VALUE);
  return { call: async () => checkPairs(await list(client, key), [written]) };
}

async function events(writer: Place, watcher: Place, key: string): Promise<Wait> {
  const crowd = new WatchCrowd(watcher.port, 1);
  await crowd.watch([key]);
  const written: Promise<Pair>[] = [];
  return {
    call() {
      const answer = put(writer.client, key, VALUE);
      return Promise.race([crowd.received(written.push(answer)), answer.then(never)]);
    },
    async end() {
      using ending = crowd;
      const pairs = await Promise.all(written);
      await ending.check(() => pairs);
    },
  };
}

function never(): Promise<never> {
  return new Promise(() => {});
}

let lastLease = 0;

async function grant({ client }: Place): Promise<number> {
  const lease = ++lastLease;
  await client.call("LeaseGrant", message(TTL_SECONDS, lease));
  return lease;
}

/** As in etcd's client, they share one stream. */
async function renewals(place: Place): Promise<Wait> {
  const lease = await grant(place);
  const stream = place.client.open("LeaseKeepAlive") ?? assert.fail("the connection is closed");
  let answered: (ttl: number | undefined) => void = () => {};
  stream.listen({
    reserve: () => true,
    message: (bytes) => answered(new Fields().read(bytes).number(3)),
    ended: () => answered(undefined),
    closed: () => answered(undefined),
  });
  return {
    async call() {
      const ttl = await new Promise((resolve) => {
        answered = resolve;
        stream.send([message(lease)]);
      });
      assert.equal(ttl, TTL_SECONDS, "a lease was not renewed");
    },
    end: async () => stream.reset(),
  };
}
