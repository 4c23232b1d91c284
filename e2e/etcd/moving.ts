/** What the tests of `caucus import --from-etcd` do with any source, be it etcd or Caucus. */
import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { connect, createServer } from "node:net";
import { freePorts } from "@caucus/base/testing";
import {
  ProcessCluster,
  type ProcessClusterOptions,
  type Ran,
  runCommand,
} from "@caucus/cli/testing";

interface Answer {
  readonly header: { readonly revision: string };
  readonly kvs?: readonly Readonly<Record<string, string>>[];
  readonly leases?: readonly { readonly ID: string }[];
  readonly keys?: readonly string[];
  readonly grantedTTL?: string;
  readonly message?: string;
}

/** Neither survives as a floating-point number. The holder's claim is the later one by its name. */
export const HOLDER = 0x7fff_ffff_ffff_fff1n;
const WAITER = -0x7fff_ffff_ffff_fff1n;
export const ALL = { key: "AA==", range_end: "AA==" } as const;

export function base64(bytes: string | Uint8Array): string {
  return Buffer.from(bytes).toString("base64");
}

/** Calls the JSON gateway. */
export async function call(address: string, path: string, json: object = {}): Promise<Answer> {
  const request = { method: "POST", body: JSON.stringify(json) };
  return (await (await fetch(`http://${address}/v3/${path}`, request)).json()) as Answer;
}

export async function must(address: string, path: string, json: object = {}): Promise<Answer> {
  const answer = await call(address, path, json);
  assert.equal(answer.message, undefined);
  return answer;
}

export function put(address: string, key: string, value = "", lease = 0n): Promise<Answer> {
  return must(address, "kv/put", { key: base64(key), value: base64(value), lease: `${lease}` });
}

export async function freeAddress(): Promise<string> {
  return `127.0.0.1:${(await freePorts(1))[0]}`;
}

export function importFrom(address: string, ...flags: readonly string[]): Promise<Ran> {
  return runCommand(["import", "--from-etcd", address, ...flags]);
}

/** One node that serves the etcd API. */
export async function startServing(
  options: ProcessClusterOptions = {},
): Promise<{ readonly cluster: ProcessCluster; readonly etcd: string } & AsyncDisposable> {
  const etcd = await freeAddress();
  const formedBy = (): string[] => ["--bootstrap-expect=1", `--etcd-addr=${etcd}`];
  const cluster = await ProcessCluster.start({ size: 1, ports: "shared", formedBy, ...options });
  return { cluster, etcd, [Symbol.asyncDispose]: () => cluster.stop() };
}

/** Several pages of keys of every kind, leases with and without keys, and a lock with a waiter. */
export async function fill(source: string): Promise<void> {
  for (const ID of [HOLDER, WAITER, 7n])
    await must(source, "lease/grant", { ID: `${ID}`, TTL: 600 });
  await put(source, `lock/${HOLDER.toString(16)}`, "holder", HOLDER);
  await put(source, `lock/${WAITER.toString(16)}`, "waiter", WAITER);
  await put(source, "leased", "x".repeat(2_000), HOLDER);
  for (const value of ["1", "2", "3"]) await put(source, "compact_rev_key", value);
  await put(source, "large", "x".repeat(1_500_000));
  await put(source, "deleted");
  await must(source, "kv/deleterange", { key: base64("deleted") });
  const success = Array.from({ length: 120 }, (_, at) => ({
    request_put: { key: base64(Uint8Array.of(2 * at, 0, 255)), value: base64(Uint8Array.of(at)) },
  }));
  await must(source, "kv/txn", { success });
  await must(source, "kv/put", { key: "AA==" });
}

/** Imports what `fill` wrote, starts the node, and compares. */
export async function assertMoves(source: string, directory: string): Promise<void> {
  const before = await must(source, "kv/range", ALL);
  const { code, err, out } = await importFrom(source, "--data-dir", directory);
  assert.equal(code, 0, err);
  assert.match(out, /keys +126\nleases +3\n.*\nmeanwhile +not written to\n/);
  await using target = await startServing({ dataDirectories: [directory] });
  const { cluster, etcd } = target;

  const after = await must(etcd, "kv/range", ALL);
  assert.deepEqual(after.kvs, before.kvs);
  assert.ok(BigInt(after.header.revision) > BigInt(before.header.revision));
  const old = await call(etcd, "kv/range", { ...ALL, revision: before.header.revision });
  assert.match(old.message ?? "", /required revision has been compacted/);

  const { leases = [] } = await must(etcd, "lease/leases");
  assert.deepEqual(new Set(leases.map(({ ID }) => BigInt(ID))), new Set([HOLDER, WAITER, 7n]));
  const held = await must(etcd, "lease/timetolive", { ID: `${HOLDER}`, keys: true });
  assert.equal(held.grantedTTL, "600");
  assert.deepEqual(held.keys, ["leased", `lock/${HOLDER.toString(16)}`].map(base64));

  const lock = async (): Promise<string> =>
    (await fetch(`http://${cluster.node(1).apiAddress}/api/locks/lock`)).text();
  assert.match(await lock(), /"holder".*"waiters":1/);
  await must(etcd, "lease/revoke", { ID: `${HOLDER}` });
  assert.match(await lock(), /"waiter".*"waiters":0/);
  assert.equal((await must(etcd, "kv/range", ALL)).kvs?.length, 124);

  await put(etcd, "compact_rev_key", "4");
  const { kvs } = await must(etcd, "kv/range", { key: base64("compact_rev_key") });
  assert.equal(kvs?.[0]?.["version"], "4");
}

/** Imports through a relay, which stops for `meanwhile` once the large value is passing. */
export async function importDuring(
  source: string,
  directory: string,
  meanwhile: (cut: () => void) => Promise<unknown>,
): Promise<Ran> {
  let passed = 0;
  const relay = createServer((client) => {
    const server = connect(Number(source.split(":")[1]), "127.0.0.1");
    for (const socket of [client, server]) socket.on("error", () => {});
    client.pipe(server);
    client.on("close", () => server.destroy());
    server.on("data", (bytes) => {
      client.write(bytes);
      const isFirst = passed < 500_000;
      passed += bytes.length;
      if (!isFirst || passed < 500_000) return;
      server.pause();
      void meanwhile(() => client.destroy()).then(() => server.resume());
    });
  });
  const address = await freeAddress();
  relay.listen(Number(address.split(":")[1]), "127.0.0.1");
  try {
    return await importFrom(address, "--data-dir", directory);
  } finally {
    relay.close();
  }
}

/** `directory` makes a new name each time. */
export async function assertNoticesChanges(source: string, directory: () => string): Promise<void> {
  const remove = (key: string): Promise<Answer> =>
    must(source, "kv/deleterange", { key: base64(key) });
  for (const change of [() => put(source, "new"), () => remove("new"), () => remove("leased")]) {
    const target = directory();
    const { code, err, out } = await importDuring(source, target, change);
    assert.deepEqual([code, out, existsSync(target)], [11, "", false], err);
    assert.match(err, /etcd was written to meanwhile: .* and import again/);
  }
  const revoke = (): Promise<Answer> => must(source, "lease/revoke", { ID: `${WAITER}` });
  const ended = await importDuring(source, directory(), revoke);
  assert.equal(ended.code, 0, ended.err);
  assert.match(ended.out, /leases +3\n.*\nmeanwhile +only leases have ended/);
}

export async function assertFailsCleanly(source: string, directory: string): Promise<void> {
  const cut = await importDuring(source, directory, async (cutOff) => cutOff());
  assert.equal(cut.code, 6, cut.err);
  assert.match(cut.err, /Nothing was saved, so you can try again\n$/);
  const compacted = await importDuring(source, directory, async () => {
    const { revision } = (await put(source, "later")).header;
    await must(source, "kv/compaction", { revision });
  });
  assert.equal(compacted.code, 13, compacted.err);
  assert.match(compacted.err, /Stop the programs that compact etcd/);
  assert.ok(!existsSync(directory));
  assert.equal((await importFrom(source, "--data-dir", directory)).code, 0);
  const again = await importFrom(source, "--data-dir", directory);
  assert.equal(again.code, 4);
  assert.match(again.err, /must be empty/);
}
