import { existsSync, readdirSync, readFileSync, statSync } from "node:fs";
import { join } from "node:path";

/** The kernel counts CPU time in hundredths of a second. */
const TICK_MS = 10;

/** CPU time of a process and all its threads, in ms; Linux only, NaN elsewhere. */
export function processorMs(pid: number): number {
  const stat = readProcess(pid, "stat");
  // The program's name, in parentheses, may contain spaces.
  const fields = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
  const [userTicks, systemTicks] = [fields[11], fields[12]];
  return (Number(userTicks) + Number(systemTicks)) * TICK_MS;
}

export interface ThreadUsage {
  readonly id: number;
  readonly processorMicros: number;
  /** How often the thread has waited for something. */
  readonly wakeUps: number;
}

/** What the living threads of a process have used; Linux only, empty elsewhere. */
export function threadsOf(pid: number): readonly ThreadUsage[] {
  return threadIdsOf(pid).map((id) => ({
    id: Number(id),
    processorMicros: threadMicros(pid, id),
    wakeUps: Number(/^voluntary\S+\s+(\d+)/m.exec(readProcess(pid, `task/${id}/status`))?.[1] ?? 0),
  }));
}

/** CPU time of the living threads of a process, finer than {@link processorMs}. */
export function processorMicros(pid: number): number {
  return threadIdsOf(pid).reduce((sum, id) => sum + threadMicros(pid, id), 0);
}

function threadIdsOf(pid: number): readonly string[] {
  const folder = `/proc/${pid}/task`;
  return existsSync(folder) ? readdirSync(folder) : [];
}

function threadMicros(pid: number, id: string): number {
  return Number(readProcess(pid, `task/${id}/schedstat`).split(" ")[0]) / 1_000;
}

/** Resident memory in MB; Linux only, NaN elsewhere and once the process has ended. */
export function residentMegabytes(pid: number): number {
  return megabytesOf(pid, /VmRSS:\s+(\d+) kB/);
}

/** Peak resident memory so far in MB; Linux only, NaN elsewhere and once the process has ended. */
export function peakMegabytes(pid: number): number {
  return megabytesOf(pid, /VmHWM:\s+(\d+) kB/);
}

/** What a process has written to disks so far, in MB; Linux only, NaN elsewhere. */
export function writtenMegabytes(pid: number): number {
  return Number(/^write_bytes: (\d+)/m.exec(readProcess(pid, "io"))?.[1]) / 1_000_000;
}

/** The blocks of a directory in MB, without the reserve of Caucus, which holds no data. */
export function diskMegabytes(directory: string): number {
  const blocks = readdirSync(directory, { recursive: true, encoding: "utf8" })
    .filter((name) => name !== "reserve")
    // The engine may delete a file at any time.
    .map((name) => statSync(join(directory, name), { throwIfNoEntry: false })?.blocks ?? 0);
  return (512 * blocks.reduce((sum, each) => sum + each, 0)) / 1_000_000;
}

function megabytesOf(pid: number, field: RegExp): number {
  return (Number(field.exec(readProcess(pid, "status"))?.[1]) * 1024) / 1_000_000;
}

function readProcess(pid: number, file: string): string {
  try {
    return readFileSync(`/proc/${pid}/${file}`, "utf8");
  } catch {
    return "";
  }
}
