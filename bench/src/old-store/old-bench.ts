/** `npm run bench old`: small requests to a node with a long history, or with many deleted keys. */
import assert from "node:assert/strict";
import { hash } from "node:crypto";
import { parseArgs } from "node:util";
import { WatchCrowd } from "../crowds/watch-crowd.ts";
import {
  checkPairs,
  compact,
  count,
  fill,
  inFlight,
  latestRevision,
  list,
  lockAndUnlock,
  numbered,
  put,
  times,
} from "../etcd-client/checked-calls.ts";
import { message } from "../etcd-client/etcd-calls.ts";
import { KvClient, transactionOf } from "../etcd-client/kv-client.ts";
import { grouped, portOf, writeHistory } from "../lists/lists-bench.ts";
import { keyOf, Pods, PREFIX } from "../lists/pods.ts";
import { quiet } from "../product/rounds.ts";
import { compareSized, SIZED_RUN_OPTIONS, type SizedRun } from "../runs/sized-runs.ts";
import type { System } from "../systems/system.ts";

const ROWS = ["watch", "versions", "prefixes", "list", "lock", "count"] as const;
type Run = SizedRun<(typeof ROWS)[number]>;
/** The measurements of one store, by their titles. */
type Requests = Map<string, (client: KvClient) => Promise<unknown>>;

const REPEATS = 300;
const VALUE: string = "v".repeat(100);
const LEASE = 0x694d_7a01;

export function benchOld(args: readonly string[]): Promise<unknown> {
  const { values } = parseArgs({ args: [...args], options: SIZED_RUN_OPTIONS });
  return compareSized(values, ROWS, async (run) => {
    await run.withNode(["watch", "versions"], (system) => longHistory(run, system, false));
    await run.withNode(["prefixes"], (system) => longHistory(run, system, true));
    // In a shared store, one row's scans would help the next, and more writes would merge the tombstones.
    for (const row of ["list", "lock"] as const)
      for (const names of ["ordered", "random"] as const)
        await run.withNode([row], (system) => churned(run, system, row, names));
    await run.withNode(["count"], (system) => countBack(run, system));
  });
}

async function aroundRestart({ turn }: Run, system: System, requests: Requests): Promise<void> {
  for (const when of ["", ", after a restart"]) {
    if (when !== "") await system.restart?.();
    using client = new KvClient(portOf(system));
    // Connecting is no part of the first request. This call reads no key.
    await client.call("Status", message());
    for (const [title, request] of requests) {
      await quiet(system);
      await turn.attempt(system, `${title}${when}, ms`, () => request(client));
    }
  }
}

async function meanMs(request: () => Promise<void>, repeats = REPEATS): Promise<number> {
  const beganMs = performance.now();
  await inFlight(1, repeats, request);
  return (performance.now() - beganMs) / repeats;
}

async function longHistory(run: Run, system: System, hasPrefixes: boolean): Promise<void> {
  using filler = new KvClient(portOf(system));
  const writes = run.sized(40_000);
  const prefixOf = (at: number): string => `/quiet/${at % 100}/`;
  const quietKey = (at: number): string => numbered(prefixOf(at), at);
  await fill(filler, hasPrefixes ? run.sized(100_000) : 100, (at) => message(quietKey(at), VALUE));
  const oldest = await Promise.all(times(100, (at) => put(filler, numbered("/busy/", at), VALUE)));
  const start = await latestRevision(filler);
  const newest = [...oldest];
  await inFlight(100, 100, async (at) => {
    for (let version = 0; version < writes / 100; version++)
      newest[at] = await put(filler, numbered("/busy/", at), numbered(VALUE, version));
  });
  const last = (await fill(filler, 100, (at) => message(quietKey(at), "last")))(0);
  assert.equal(last, start + writes + 1);
  const requests: Requests = new Map();
  const watched = hasPrefixes ? "100 quiet prefixes" : "a quiet key";
  if (hasPrefixes || run.wants("watch")) {
    requests.set(`100 watches of ${watched} resume, ${grouped(writes)} behind`, async () => {
      using crowd = new WatchCrowd(portOf(system), 10);
      const names = times(100, hasPrefixes ? prefixOf : () => quietKey(0));
      const ms = await meanMs(
        () => crowd.watch(names, start + 1).then(() => crowd.received(100)),
        1,
      );
      await crowd.check((at) => [
        { key: quietKey(hasPrefixes ? at : 0), value: "last", revision: last },
      ]);
      return ms;
    });
  }
  if (!hasPrefixes && run.wants("versions")) {
    const title = `list 100 keys overwritten ${writes / 100} times`;
    requests.set(`${title}, one revision back`, (client) =>
      meanMs(async () => checkPairs(await list(client, "/busy/", last - 1), newest)),
    );
    requests.set(`${title}, ${grouped(writes)} back`, (client) =>
      meanMs(async () => checkPairs(await list(client, "/busy/", start), oldest)),
    );
  }
  await aroundRestart(run, system, requests);
}

async function churned(
  run: Run,
  system: System,
  row: "list" | "lock",
  names: "ordered" | "random",
): Promise<void> {
  using filler = new KvClient(portOf(system));
  const [prefix, keys] = ["/queue/", run.sized(50_000)];
  const nameOf = (at: number): string =>
    names === "ordered" ? numbered(prefix, at) : prefix + hash("sha1", `${at}`).slice(0, 16);
  await inFlight(32, keys / 10, async (batch) => {
    const own = times(10, (at) => nameOf(10 * batch + at));
    await filler.call("Txn", transactionOf(own.map((key) => message(key, VALUE))));
    const deletions = own.map((key) => message(undefined, undefined, message(key)));
    await filler.call("Txn", Buffer.concat(deletions.map((each) => message(undefined, each))));
  });
  // A key within the prefix would hold the lock.
  const kept = await put(filler, row === "list" ? nameOf(keys) : "/other", VALUE);
  await compact(filler, kept.revision);
  await filler.call("LeaseGrant", message(3_600, LEASE));
  const request = async (client: KvClient): Promise<void> =>
    row === "list"
      ? checkPairs(await list(client, prefix), [kept])
      : lockAndUnlock(client, prefix, LEASE);
  const title = `${row === "list" ? "list one key" : "lock and unlock"} where ${grouped(keys)} ${names} names were`;
  const requests: Requests = new Map();
  let firstMs = Number.NaN;
  requests.set(`${title}, first`, async (client) => {
    firstMs = await meanMs(() => request(client), 1);
    return firstMs;
  });
  requests.set(`${title}, mean`, async (client) => {
    const laterMs = await meanMs(() => request(client), REPEATS - 1);
    return laterMs + (firstMs - laterMs) / REPEATS;
  });
  await aroundRestart(run, system, requests);
}

async function countBack(run: Run, system: System): Promise<void> {
  using filler = new KvClient(portOf(system));
  const keys = run.sized(100_000);
  const pods = new Pods(keys);
  await fill(filler, keys, (pod) => message(keyOf(pod), pods.value(pod, 1)));
  const start = await latestRevision(filler);
  await writeHistory(filler, keys, keys);
  assert.equal(await latestRevision(filler), start + keys);
  const requests: Requests = new Map();
  requests.set(`count ${grouped(keys)} keys, as many revisions back`, async (client) =>
    assert.equal(await count(client, PREFIX, start), keys),
  );
  await aroundRestart(run, system, requests);
}
