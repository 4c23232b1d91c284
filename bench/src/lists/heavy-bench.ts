/** `npm run bench heavy`: heavy reads of one node, and what a small client notices of them. */

import { createHash } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { assert } from "@caucus/base";
import { BulkReader } from "../etcd-client/bulk-reader.ts";
import { message } from "../etcd-client/etcd-calls.ts";
import { Fields, revisionOf } from "../etcd-client/fields.ts";
import { KvClient } from "../etcd-client/kv-client.ts";
import { medianOf } from "../report/median.ts";
import {
  type Comparison,
  compareFresh,
  RUN_OPTIONS,
  readRows,
  type Turn,
} from "../runs/fresh-runs.ts";
import { peakMegabytes } from "../systems/process-usage.ts";
import type { System } from "../systems/system.ts";
import { portOf } from "../systems/system.ts";
import { Bystander, p99Of } from "./bystander.ts";
import { Pods, StoredPods } from "./pods.ts";

const KEYS = 100_000;
const QUIET_MS = 3_000;
const MB = 1_000_000;

interface Scene {
  readonly stored: StoredPods;
  readonly client: KvClient;
  /** A further connection, for messages of about this size. */
  readonly connect: (bytes: number, atOnce?: number) => BulkReader;
  /** Call this once, with what is measured. */
  readonly time: (title: string, work: () => Promise<unknown>) => Promise<void>;
}

const ROWS = {
  pages({ connect, stored, time }: Scene): Promise<void> {
    const readers = [1, 2, 3].map(() => connect(22 * MB));
    return time("three clients list all, in pages of 10,000", () =>
      Promise.all(readers.map((reader) => stored.list(reader, 10_000))),
    );
  },
  lists: (scene: Scene): Promise<void> =>
    listParts(scene, "600 lists of 500 keys, eight at a time", 600, 8),
  burst: (scene: Scene): Promise<void> =>
    listParts(scene, "1,000 such lists at once", 1_000, 1_000),
  names({ connect, stored, time }: Scene): Promise<void> {
    const reader = connect(6 * MB);
    return time("all names, ten times", async () => {
      for (let left = 10; left > 0; left--) await stored.list(reader, 0, true);
    });
  },
  backup({ connect, time }: Scene): Promise<void> {
    const [reader, answer, hash] = [connect(MB), new Fields(), createHash("sha256")];
    let bytes = 0;
    // The call fails unless a last message has the hash of all before it.
    return time("a backup", () =>
      reader.call("Maintenance/Snapshot", message(), (taken) => {
        const blob = answer.read(taken).bytes(3);
        if (blob.length === 32 && hash.copy().digest().equals(blob)) return bytes > 666 * KEYS;
        hash.update(blob);
        bytes += blob.length;
        return false;
      }),
    );
  },
  async hash({ client, time }: Scene): Promise<void> {
    const request = message(revisionOf(await client.ask("Range", message("none"))));
    const hashes = new Set<number>();
    const ask = async (): Promise<unknown> =>
      hashes.add((await client.ask("HashKV", request)).number(2));
    await time("hashkv", ask);
    await ask();
    assert(hashes.size === 1 && !hashes.has(0), "writes have changed the hash of a revision");
  },
  replay({ connect, stored, time }: Scene): Promise<void> {
    const reader = connect(110 * MB);
    return time("a watch replays 100,000 events of 1,000 bytes", () => stored.replay(reader));
  },
} as const;
type Row = keyof typeof ROWS;

export async function benchHeavy(args: readonly string[]): Promise<Comparison> {
  const text = { type: "string" } as const;
  const options = { rows: text, storage: text, "memory-mb": text, ...RUN_OPTIONS };
  const { values } = parseArgs({ args: [...args], options });
  const rows = readRows(Object.keys(ROWS) as Row[], values.rows);
  const stores = [
    { pods: new Pods(KEYS, 2_000), rows: rows.filter((row) => row !== "replay") },
    { pods: new Pods(KEYS), rows: rows.filter((row) => row === "replay") },
  ].filter((store) => store.rows.length > 0);
  return compareFresh("one node, 100,000 values of 2,000 bytes", values, async (turn) => {
    const [peaks, quietsMs]: [number[], number[]] = [[], []];
    for (const store of stores) {
      await turn.withSystem(1, async (system) => {
        quietsMs.push(await runRows(turn, system, store.pods, store.rows));
        peaks.push(peakMegabytes(system.nodes[0]?.pid ?? 0));
      });
    }
    turn.note("the bystander on a quiet node, median ms", Math.min(...quietsMs));
    turn.note("peak memory, MB", Math.max(...peaks));
  });
}

/** Returns the bystander's quiet median. It is taken last, because code that is still cold would raise it. */
async function runRows(
  turn: Turn,
  system: System,
  pods: Pods,
  rows: readonly Row[],
): Promise<number> {
  using client = new KvClient(portOf(system));
  const stored = new StoredPods(pods);
  await stored.write(client, pods.transactions(1));
  using bystander = await Bystander.start(system);
  const readers: BulkReader[] = [];
  const connect = (bytes: number, atOnce?: number): BulkReader =>
    readers[readers.push(new BulkReader(portOf(system), bytes, atOnce)) - 1] as BulkReader;
  const beside = async (work: () => Promise<unknown>): Promise<number[]> =>
    (await bystander.beside(work)).eventsMs;
  try {
    for (const row of rows) {
      const time: Scene["time"] = async (title, work) => {
        const putsMs = await beside(() => turn.attempt(system, `${title}, ms`, work));
        const failed = putsMs.filter((putMs) => putMs < 0).length;
        if (failed > 0)
          return turn.fail(
            `the bystander beside \`${row}\`, median ms`,
            new Error(`${failed} puts`),
          );
        turn.note(`the bystander beside \`${row}\`, median ms`, medianOf(putsMs));
        turn.note(`the bystander beside \`${row}\`, p99 ms`, p99Of(putsMs));
      };
      await ROWS[row]({ client, connect, stored, time });
    }
    return medianOf(await beside(() => sleep(QUIET_MS)));
  } finally {
    for (const reader of readers) reader[Symbol.dispose]();
  }
}

/** No two ranges are equal, so no answer can be shared, and those that follow each other lie far apart. */
function listParts(
  { connect, stored, time }: Scene,
  title: string,
  lists: number,
  atOnce: number,
): Promise<void> {
  const reader = connect(1.1 * MB, atOnce);
  let next = 0;
  const loop = async (): Promise<void> => {
    while (next < lists) await stored.listPart(reader, (next++ * 38_459) % (KEYS - 500), 500);
  };
  return time(title, () => Promise.all(Array.from({ length: atOnce }, loop)));
}
