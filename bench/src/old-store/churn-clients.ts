/** The clients of the bench `churn`. Each has its own prefix, so it knows what every answer must be. */
import assert from "node:assert/strict";
import { randomBytes, randomUUID } from "node:crypto";
import { WatchCrowd } from "../crowds/watch-crowd.ts";
import {
  checkPairs,
  count,
  list,
  lockAndUnlock,
  numbered,
  type Pair,
  put,
  remove,
} from "../etcd-client/checked-calls.ts";
import { message } from "../etcd-client/etcd-calls.ts";
import type { KvClient } from "../etcd-client/kv-client.ts";

export interface ChurnClient {
  readonly client: KvClient;
  readonly port: number;
  readonly prefix: string;
  isRunning(): boolean;
  /** Runs an operation when it is due, and times it. */
  paced<Result>(operation: () => Promise<Result>): Promise<Result>;
}

const QUEUE_KEYS = 100;
const TTL_SECONDS = 10;
const EXPIRY_TIMEOUT_MS: number = 2_000 * TTL_SECONDS;
let lastLease = 0;

export const CHURN_CLIENTS: Readonly<Record<string, (own: ChurnClient) => Promise<void>>> = {
  ordered: (own) => queue(own, (at) => numbered(own.prefix, at)),
  random: (own) => queue(own, () => own.prefix + randomUUID()),
  leases,
  locks,
  watches,
};

function newValue(): string {
  return randomBytes(128).toString("hex");
}

async function grant({ client, paced }: ChurnClient, seconds: number): Promise<number> {
  const lease = ++lastLease;
  await paced(() => client.call("LeaseGrant", message(seconds, lease)));
  return lease;
}

async function queue(own: ChurnClient, nameOf: (at: number) => string): Promise<void> {
  const { client, paced, prefix } = own;
  const live: Pair[] = [];
  for (let at = 0; own.isRunning(); at++) {
    live.push(await paced(() => put(client, nameOf(at), newValue())));
    if (live.length > QUEUE_KEYS) await paced(() => remove(client, (live.shift() as Pair).key));
    if (at % 2 === 0) continue;
    const sorted = live.toSorted((left, right) => (left.key < right.key ? -1 : 1));
    checkPairs(await paced(() => list(client, prefix)), sorted);
  }
}

/** Every second lease is revoked, and the others expire. */
async function leases(own: ChurnClient): Promise<void> {
  const { client, paced, prefix } = own;
  const expiring: { folder: string; dueMs: number }[] = [];
  const checkGone = async (folder: string): Promise<void> =>
    assert.equal(await paced(() => count(client, folder)), 0, "keys have outlived their lease");
  for (let at = 0; own.isRunning(); at++) {
    const lease = await grant(own, TTL_SECONDS);
    const folder = `${prefix}${lease}/`;
    for (const name of ["a", "b"]) await paced(() => put(client, folder + name, newValue(), lease));
    const renewed = await paced(() => client.ask("LeaseKeepAlive", message(lease)));
    assert.equal(renewed.number(3), TTL_SECONDS, "a lease was not renewed");
    if (at % 2 === 0) {
      await paced(() => client.call("LeaseRevoke", message(lease)));
      await checkGone(folder);
    } else expiring.push({ folder, dueMs: performance.now() + EXPIRY_TIMEOUT_MS });
    if ((expiring[0]?.dueMs ?? Infinity) < performance.now())
      await checkGone(expiring.shift()?.folder as string);
  }
}

async function locks(own: ChurnClient): Promise<void> {
  const { client, paced, prefix } = own;
  while (own.isRunning()) {
    const lease = await grant(own, 60);
    for (let at = 0; at < 4; at++) await paced(() => lockAndUnlock(client, prefix, lease));
    await paced(() => client.call("LeaseRevoke", message(lease)));
  }
}

/** Each watch resumes where the last one ended. It has missed three puts, and then sees the deletions. */
async function watches(own: ChurnClient): Promise<void> {
  const { client, paced, port, prefix } = own;
  let seen = (await paced(() => put(client, `${prefix}first`, ""))).revision;
  while (own.isRunning()) {
    const events: Pair[] = [];
    for (let at = 0; at < 3; at++)
      events.push(await paced(() => put(client, prefix + randomUUID(), newValue())));
    using crowd = new WatchCrowd(port, 1);
    await paced(() => crowd.watch([prefix], seen + 1).then(() => crowd.received(events.length)));
    for (const { key } of [...events]) {
      seen = await paced(() => remove(client, key));
      events.push({ key, value: "", revision: seen });
    }
    await paced(() => crowd.received(events.length).then(() => crowd.check(() => events)));
  }
}
