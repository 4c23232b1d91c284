/** `npm run bench move`: for how long the writers of an etcd pause when it moves with `import --follow`. */
import assert from "node:assert/strict";
import { mkdtempDisposable } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { eventually, freePorts } from "@caucus/base/testing";
import { runCommand, startCaucus } from "@caucus/cli/testing";
import { checkPairs, list, numbered, type Pair, put } from "../etcd-client/checked-calls.ts";
import { KvClient } from "../etcd-client/kv-client.ts";
import { readCount } from "../product/product-options.ts";
import { grouped, printTable } from "../report/print-table.ts";
import { startEtcdSystem } from "../systems/etcd-system.ts";
import { peakMegabytes } from "../systems/process-usage.ts";
import { portOf } from "../systems/system.ts";
import { LargeStore, VALUE_BYTES } from "./large-store.ts";

const WRITES_PER_SECOND = 200;
const FOLLOWED_MS = 10_000;
const TIMEOUT_MS = 3_600_000;

export async function benchMove(args: readonly string[]): Promise<void> {
  const options = { keys: { type: "string", default: "50000,500000" } } as const;
  const { values } = parseArgs({ args: [...args], options });
  const rows: string[][] = [];
  for (const keys of values.keys.split(",")) {
    await using folder = await mkdtempDisposable(join(tmpdir(), "caucus-move-"));
    const etcd = await startEtcdSystem("etcd", 1);
    try {
      const store = new LargeStore(readCount("--keys", keys, 10_000_000));
      await store.fill(portOf(etcd));
      const figures = await move(store, portOf(etcd), folder.path);
      rows.push([grouped(store.keys), ...figures.map((each) => each.toFixed(1))]);
    } finally {
      await etcd.stop();
    }
  }
  const times = ["copying, s", "pause until the first write, s", "until three voters, s"];
  printTable(["keys", ...times, "peak MB of the import", "of a member"], rows);
}

async function move(store: LargeStore, source: number, folder: string): Promise<readonly number[]> {
  const stopping = new AbortController();
  const writing = write(source, stopping.signal);
  const beganMs = performance.now();
  const secondsSince = (ms: number): number => (performance.now() - ms) / 1_000;
  const from = [`--from-etcd=127.0.0.1:${source}`, "--follow", "--timeout-ms=60000"];
  await using command = startCaucus(["import", ...from, `--data-dir=${folder}/1`]);
  const isComplete = (): boolean => /The copy is complete/.test(command.printed());
  await eventually("the copy", () => isComplete() || command.end !== undefined, TIMEOUT_MS);
  const copying = secondsSince(beganMs);
  await sleep(FOLLOWED_MS);
  stopping.abort();
  const written = await writing;
  const stoppedMs = performance.now();
  assert.equal(command.end, undefined, command.printed());
  let importMegabytes = 0;
  command.child.kill("SIGUSR2");
  // The peak can't be read once the process has ended.
  for (; !/Node 1 is/.test(command.printed()) && command.end === undefined; await sleep(20))
    importMegabytes = Math.max(importMegabytes, peakOrZero(command.pid));
  assert.equal((await command.ended).code, 0, command.printed());
  const ports = await freePorts(6);
  const start = (id: number, ...flags: readonly string[]): ReturnType<typeof startCaucus> => {
    const addresses = [
      `--listen=127.0.0.1:${ports[id - 1]}`,
      `--etcd-addr=127.0.0.1:${ports[id + 2]}`,
    ];
    return startCaucus([
      "node",
      `--id=${id}`,
      `--data-dir=${folder}/${id}`,
      ...addresses,
      ...flags,
    ]);
  };
  await using first = start(1);
  await eventually("a write", async () => {
    using client = new KvClient(ports[3] as number);
    await put(client, "/first", "write");
  });
  const pause = secondsSince(stoppedMs);
  await using second = start(2, `--join=127.0.0.1:${ports[0]}`);
  await using third = start(3, `--join=127.0.0.1:${ports[0]}`);
  const members = ["members", `--endpoint=127.0.0.1:${ports[0]}`];
  while ((await runCommand(members)).out.match(/voter/g)?.length !== 3) {
    assert.ok(secondsSince(stoppedMs) * 1_000 < TIMEOUT_MS, "the others do not join");
    await sleep(500);
  }
  const untilThree = secondsSince(stoppedMs);
  const megabytes = Math.max(...[first, second, third].map(({ pid }) => peakMegabytes(pid)));
  for (const port of ports.slice(3)) {
    using client = new KvClient(port);
    checkPairs(await list(client, "/busy/"), written);
    await store.check(port);
  }
  return [copying, pause, untilThree, importMegabytes, megabytes];
}

function peakOrZero(pid: number): number {
  try {
    return peakMegabytes(pid) || 0;
  } catch {
    return 0;
  }
}

/** Overwrites 1,000 keys in turn, without waiting for answers. Returns their last values. */
async function write(port: number, signal: AbortSignal): Promise<readonly Pair[]> {
  using client = new KvClient(port);
  const latest: Promise<Pair>[] = [];
  const beganMs = performance.now();
  for (let at = 0; !signal.aborted; at++) {
    await latest[at % 1_000];
    latest[at % 1_000] = put(client, numbered("/busy/", at % 1_000), `${at}`.padEnd(VALUE_BYTES));
    await sleep(Math.max(0, beganMs + (at * 1_000) / WRITES_PER_SECOND - performance.now()));
  }
  return await Promise.all(latest);
}
