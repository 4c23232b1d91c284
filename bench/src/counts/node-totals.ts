import { once } from "node:events";
import { existsSync } from "node:fs";
import { connect } from "node:net";
import { join } from "node:path";
import { type ThreadUsage, threadsOf } from "../systems/process-usage.ts";
import type { Probed } from "./probe.ts";

/** Numbers by the names of their rows. */
export type Counts = Readonly<Record<string, number>>;

const ANSWER_MS_MAX = 10_000;

/** The options of Node.js with which a node answers `totalsOf`. */
export function probeOptions(folder: string): readonly string[] {
  return ["--import", `${new URL("./probe.ts", import.meta.url)}?${encodeURIComponent(folder)}`];
}

/** What a node has done since its start. */
export async function totalsOf(pid: number, folder: string): Promise<Counts> {
  const threads = threadsOf(pid);
  const main = threads.filter(({ id }) => id === pid);
  const writers = threads.filter(({ id }) => id !== pid && existsSync(join(folder, `${id}`)));
  const byThread = (name: string, field: keyof ThreadUsage): Counts => ({
    [name]: sum(threads, field),
    [`… ${name} of the main thread`]: sum(main, field),
    [`… ${name} of the writer thread`]: sum(writers, field),
  });
  const own = await ask(folder, pid);
  const written = await Promise.all(writers.map(({ id }) => ask(folder, id)));
  return {
    ...byThread("CPU µs", "processorMicros"),
    ...byThread("wake-ups", "wakeUps"),
    "turns of the main event loop": own.turns,
    "immediates planned": own.immediates,
    "timers set": own.timers,
    "gRPC frames sent": own.frames,
    "… their bytes": own.frameBytes,
    "hand-overs to the writer thread": own.handOvers,
    "records written": own.recordsWritten,
    "records read by key": own.recordsRead,
    "heap bytes allocated by the main thread": own.allocatedBytes,
    "heap bytes allocated by the writer thread": sum(written, "allocatedBytes"),
  };
}

function sum<Field extends string>(all: readonly Record<Field, number>[], field: Field): number {
  return all.reduce((total, each) => total + each[field], 0);
}

async function ask(folder: string, thread: number): Promise<Probed> {
  const socket = connect(join(folder, `${thread}`));
  const [answer] = await once(socket, "data", { signal: AbortSignal.timeout(ANSWER_MS_MAX) });
  return JSON.parse(String(answer)) as Probed;
}
