/** `npm run bench lists`: what a control plane asks of one node that holds many large values. */
import { once } from "node:events";
import { parseArgs } from "node:util";
import { Worker } from "node:worker_threads";
import { assert } from "@caucus/base";
import { BulkReader } from "../etcd-client/bulk-reader.ts";
import { message } from "../etcd-client/etcd-calls.ts";
import { revisionOf } from "../etcd-client/fields.ts";
import { KvClient } from "../etcd-client/kv-client.ts";
import { readCount, usageError } from "../product/product-options.ts";
import { quiet, textOf } from "../product/rounds.ts";
import { medianOf } from "../report/median.ts";
import { compareFresh, RUN_OPTIONS, readRows, type Turn } from "../runs/fresh-runs.ts";
import { peakMegabytes } from "../systems/process-usage.ts";
import type { System } from "../systems/system.ts";
import { keyOf, NAMESPACES, Pods, PREFIX, PREFIX_END, StoredPods } from "./pods.ts";

export const FIRST_ROWS = [
  "fill",
  "counts",
  "pages",
  "small-pages",
  "whole",
  "overwrite",
  "replay",
  "delete",
] as const;
/** These get another node, because the first one ends without keys, and with its peak of memory. */
const FURTHER_ROWS = ["restart", "beside", "back"] as const;
type Row = (typeof FIRST_ROWS | typeof FURTHER_ROWS)[number];

const REVISIONS_BACK = 100_000;
/** A little more than a key takes in an answer. */
const RECORD_BYTES = 1_100;
const WRITES_IN_FLIGHT = 256;

export async function benchLists(args: readonly string[]): Promise<void> {
  const { values } = parseArgs({
    args: [...args],
    options: {
      keys: { type: "string", default: "50000" },
      rows: { type: "string" },
      ...RUN_OPTIONS,
    },
  });
  const rows = readRows([...FIRST_ROWS, ...FURTHER_ROWS], values.rows);
  const keys = readCount("--keys", values.keys, 2_000_000);
  if (keys % NAMESPACES !== 0)
    throw usageError(`--keys must be a multiple of ${NAMESPACES}, not "${keys}"`);
  const pods = new Pods(keys);
  await compareFresh(`one node, ${grouped(keys)} keys of 1,000 bytes`, values, async (turn) => {
    if (FIRST_ROWS.some((row) => rows.includes(row)))
      await turn.withSystem(1, (system) => firstRows(turn, system, pods, rows));
    if (FURTHER_ROWS.some((row) => rows.includes(row)))
      await turn.withSystem(1, (system) => furtherRows(turn, system, pods, rows));
  });
}

async function firstRows(
  turn: Turn,
  system: System,
  pods: Pods,
  rows: readonly Row[],
): Promise<void> {
  using client = new KvClient(portOf(system));
  // etcd replays up to 100,000 events in one message.
  using reader = new BulkReader(portOf(system), 3 * Math.min(pods.count, 50_000) * RECORD_BYTES);
  const stored = new StoredPods(pods);
  const time = async (title: string, body: () => Promise<void>): Promise<void> => {
    await quiet(system);
    await turn.measure(system, `${title}, ms`, body);
  };
  const write = (title: string, transactions: readonly Buffer[]): Promise<void> =>
    time(title, () => stored.write(client, transactions));
  await write("fill it, 100 puts in a transaction", pods.transactions(1));
  if (rows.includes("counts")) {
    const added = Array.from({ length: 10 }, (_, place) => `${keyOf(19 * place)}-new`);
    await time("ten counts of the prefix, each after a put in it", async () => {
      for (const [place, key] of added.entries()) {
        await client.call("Put", message(key, pods.value(place, 1)));
        await count(client, pods.count + place + 1);
      }
    });
    for (const key of added) await client.call("DeleteRange", message(key));
  }
  const list = (title: string, limit: number): Promise<void> =>
    time(title, () => stored.list(reader, limit));
  if (rows.includes("pages")) await list("list in pages of 10,000", 10_000);
  if (rows.includes("small-pages")) await list("list in pages of 500", 500);
  if (rows.includes("whole")) await list("the whole range in one call", 0);
  if (rows.includes("overwrite") || rows.includes("replay"))
    await write("overwrite it", pods.transactions(2));
  if (rows.includes("replay")) {
    const title = `replay ${grouped(2 * pods.count)} events with previous values`;
    await time(title, () => stored.replay(reader));
    // The watch would otherwise get the events of the deletion.
    reader[Symbol.dispose]();
  }
  if (rows.includes("delete")) {
    await time("delete the range", async () => {
      const answer = await client.ask("DeleteRange", message(PREFIX, PREFIX_END));
      assert(answer.number(2) === pods.count, "a deletion has a wrong count");
    });
    await count(client, 0);
  }
  turn.note("peak memory, MB", peakMegabytes(system.nodes[0]?.pid ?? 0));
}

async function furtherRows(
  turn: Turn,
  system: System,
  pods: Pods,
  rows: readonly Row[],
): Promise<void> {
  const stored = new StoredPods(pods);
  {
    using filler = new KvClient(portOf(system));
    await stored.write(filler, pods.transactions(1));
  }
  if (rows.includes("restart"))
    turn.note("a restart, until the node is ready, ms", (await system.restart?.()) ?? Number.NaN);
  using client = new KvClient(portOf(system));
  if (rows.includes("restart"))
    await turn.measure(system, "the first count after it, ms", () => count(client, pods.count));
  if (rows.includes("beside")) await putBesideLists(turn, system, stored, pods.count);
  if (rows.includes("back")) {
    const writes = Math.min(REVISIONS_BACK, 2 * pods.count);
    const revision = revisionOf(await client.ask("Range", message(PREFIX)));
    const added = await writeHistory(client, pods.count, writes);
    const latest = revisionOf(await client.ask("Range", message(PREFIX)));
    assert(latest === revision + writes, "a write has made no revision");
    await quiet(system);
    await turn.measure(system, `a count ${grouped(writes)} revisions back, ms`, () =>
      count(client, pods.count, revision),
    );
    await count(client, pods.count + added);
  }
}

async function putBesideLists(
  turn: Turn,
  system: System,
  stored: StoredPods,
  keys: number,
): Promise<void> {
  const readers = Array.from(
    { length: 4 },
    () => new BulkReader(portOf(system), keys * RECORD_BYTES),
  );
  await quiet(system);
  // In this thread, a put would also wait while the answer to a list is checked.
  const worker = new Worker(new URL("./steady-puts.js", import.meta.url), {
    workerData: portOf(system),
  });
  await once(worker, "message");
  const listsMs: number[] = [];
  let putsMs: readonly number[] = [];
  const put = async (): Promise<void> => {
    [putsMs] = await once(worker, "message");
  };
  const list = async (given: BulkReader): Promise<void> => {
    using reader = given;
    while (putsMs.length === 0) {
      const beganMs = performance.now();
      await stored.list(reader, 0);
      listsMs.push(performance.now() - beganMs);
    }
  };
  await turn.measure(
    system,
    "a small put beside four lists of the whole range, p99 ms",
    async () => {
      await Promise.all([put(), ...readers.map(list)]);
      return putsMs[Math.ceil(0.99 * putsMs.length) - 1];
    },
  );
  turn.note("one of those lists, ms", medianOf(listsMs));
}

/** Of 40 writes, two create a key and one deletes one. Returns by how many keys the prefix has grown. */
export async function writeHistory(
  client: KvClient,
  keys: number,
  writes: number,
): Promise<number> {
  const value = textOf(100);
  const write = (at: number): Promise<unknown> => {
    // Only every seventh key is deleted, and those are never put.
    if (at % 40 === 1) return client.call("DeleteRange", message(keyOf((7 * (at - 1)) / 40)));
    const pod = at % 20 === 0 ? keys + at / 20 : (31 * at) % keys;
    return client.call(
      "Put",
      message(keyOf(pod < keys && pod % 7 === 0 ? Math.abs(pod - 1) : pod), value),
    );
  };
  let next = 0;
  const loop = async (): Promise<void> => {
    while (next < writes) await write(next++);
  };
  await Promise.all(Array.from({ length: WRITES_IN_FLIGHT }, loop));
  return writes / 40;
}

async function count(client: KvClient, expected: number, revision = 0): Promise<void> {
  const answer = await client.ask("Range", message(PREFIX, PREFIX_END, 0, revision, 0, 0, 0, 0, 1));
  assert(answer.number(4) === expected, `a count is ${answer.number(4)}, not ${expected}`);
  assert(answer.number(2) === 0, "a count comes with keys");
}

export function portOf({ nodes }: System): number {
  return nodes[0]?.etcdPort ?? 0;
}

export function grouped(number: number): string {
  return number.toLocaleString("en");
}
