/** Calls of the etcd API, with the checks of their answers. */
import assert from "node:assert/strict";
import { message } from "./etcd-calls.ts";
import { Fields, revisionOf } from "./fields.ts";
import { type KvClient, transactionOf } from "./kv-client.ts";

export interface Pair {
  readonly key: string;
  /** One character for each byte. Empty in the event of a deletion. */
  readonly value: string;
  readonly revision: number;
}

export function times<Item>(length: number, item: (at: number) => Item): Item[] {
  return Array.from({ length }, (_, at) => item(at));
}

/** The names sort like their numbers. */
export function numbered(prefix: string, at: number): string {
  return prefix + String(at).padStart(8, "0");
}

/** A name that ends in a slash stands for a prefix, and any other for one key. */
export function rangeOf(name: string): [string, string | undefined] {
  return [name, name.endsWith("/") ? `${name.slice(0, -1)}0` : undefined];
}

export function pairIn(outer: Fields, field: number): Pair {
  const text = (of: number): string => Buffer.from(RECORD.bytes(of)).toString("latin1");
  RECORD.within(outer, field);
  return { key: text(1), value: text(5), revision: RECORD.number(3) };
}

const RECORD: Fields = new Fields();

export async function inFlight(
  width: number,
  total: number,
  call: (at: number) => Promise<unknown>,
): Promise<void> {
  let next = 0;
  const loop = async (): Promise<void> => {
    while (next < total) await call(next++);
  };
  // After an error, the other loops must not load the node any further.
  await Promise.all(times(width, loop)).finally(() => {
    next = total;
  });
}

export async function put(
  client: KvClient,
  key: string,
  value: string,
  lease?: number,
): Promise<Pair> {
  return { key, value, revision: revisionOf(await client.ask("Put", message(key, value, lease))) };
}

/** Puts a multiple of 100 keys, 100 in a transaction. Returns the revision of each key by its number. */
export async function fill(
  client: KvClient,
  keys: number,
  putOf: (at: number) => Uint8Array,
): Promise<(at: number) => number> {
  const revisions = new Float64Array(keys / 100);
  await inFlight(8, revisions.length, async (batch) => {
    const puts = times(100, (at) => putOf(100 * batch + at));
    revisions[batch] = revisionOf(await client.ask("Txn", transactionOf(puts)));
  });
  assert.equal(new Set(revisions).size, revisions.length, "transactions share a revision");
  return (at) => revisions[Math.floor(at / 100)] as number;
}

export async function list(
  client: KvClient,
  name: string,
  revision = 0,
  isLocal = false,
): Promise<Pair[]> {
  const request = message(...rangeOf(name), 0, revision, 0, 0, Number(isLocal));
  const answer = new Fields();
  const pairs: Pair[] = [];
  answer.read(await client.call("Range", request), (field) => {
    if (field === 2) pairs.push(pairIn(answer, 2));
  });
  assert.equal(answer.number(4), pairs.length, "a list has a wrong count");
  return pairs;
}

/** `assert.deepEqual` would take about as long as the request that is measured. */
export function checkPairs(found: readonly Pair[], expected: readonly Pair[]): void {
  assert.equal(found.length, expected.length);
  for (const [at, pair] of found.entries()) {
    const { key, value, revision } = expected[at] as Pair;
    if (pair.key !== key || pair.value !== value || pair.revision !== revision)
      assert.fail(`${pair.key} at ${pair.revision} is not what was put to ${key} at ${revision}`);
  }
}

export async function count(
  client: KvClient,
  name: string,
  revision = 0,
  isLocal = false,
): Promise<number> {
  const request = message(...rangeOf(name), 0, revision, 0, 0, Number(isLocal), 0, 1);
  return (await client.ask("Range", request)).number(4);
}

/** Returns the revision of the deletion. */
export async function remove(client: KvClient, name: string, keys = 1): Promise<number> {
  const answer = await client.ask("DeleteRange", message(...rangeOf(name)));
  assert.equal(answer.number(2), keys, "a deletion has a wrong count");
  return revisionOf(answer);
}

export async function latestRevision(client: KvClient): Promise<number> {
  return revisionOf(await client.ask("Range", message("absent")));
}

/** Sets `physical`, which asks for the answer only once the old versions are removed. */
export async function compact(client: KvClient, revision: number): Promise<void> {
  await client.call("Compact", message(revision, 1));
}

/** The calls of `concurrency.Mutex` in etcd 3.4, when nobody else holds the lock. */
export async function lockAndUnlock(
  client: KvClient,
  prefix: string,
  lease: number,
): Promise<void> {
  const key = prefix + lease.toString(16);
  const isAbsent = message(0, 1, key, undefined, 0);
  const getFirstCreated = message(message(...rangeOf(prefix), 1, 0, 1, 2));
  const answer = await client.ask(
    "Txn",
    Buffer.concat([
      message(isAbsent, message(undefined, message(key, "", lease)), message(message(key))),
      message(undefined, getFirstCreated, getFirstCreated),
    ]),
  );
  // Of the repeated responses, `Fields` keeps the last, which names the owner.
  const range = new Fields().within(new Fields().within(answer, 3), 1);
  checkPairs([pairIn(range, 2)], [{ key, value: "", revision: revisionOf(answer) }]);
  await remove(client, key);
}
