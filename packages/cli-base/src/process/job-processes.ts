/**
 * A job is the session that its first process leads. Programs such as `timeout` start process groups of
 * their own within it, and only `setsid` leaves it.
 */
import { execFileSync } from "node:child_process";
import { readdirSync, readFileSync, readlinkSync } from "node:fs";
import { basename } from "node:path";

export const HAS_GROUPS: boolean = process.platform !== "win32";

export interface JobProcess {
  readonly pid: number;
  readonly parent: number;
  readonly group: number;
  /** Without its arguments, which may be secret. */
  readonly name: string;
}

/** Zombies are left out. Only Linux shows sessions, so elsewhere the first group stands for the job. */
export function processesOf(leader: number): readonly JobProcess[] {
  if (showsSessions()) return inSession(leader);
  return HAS_GROUPS && signalGroup(leader, 0) ? inGroup(leader) : [];
}

/** In a sandbox, /proc may be missing, or have the ids of another namespace. */
function showsSessions(): boolean {
  const own = unlessGone(() => readlinkSync("/proc/self"));
  return process.platform === "linux" && own === `${process.pid}`;
}

function inSession(leader: number): readonly JobProcess[] {
  return readdirSync("/proc").flatMap((entry) => {
    const stat = /^\d+$/.test(entry) && unlessGone(() => readFileSync(`/proc/${entry}/stat`));
    const [, name = "", rest = ""] = /\((.*)\) (.*)/s.exec(`${stat}`) ?? [];
    const [state, parent, group, session, ...more] = rest.split(" ");
    // A process whose first thread has ended looks like a zombie while its other threads run.
    const hasEnded = state === "Z" && Number(more[13]) <= 1;
    if (Number(session) !== leader || hasEnded) return [];
    return { pid: Number(entry), parent: Number(parent), group: Number(group), name };
  });
}

function inGroup(leader: number): readonly JobProcess[] {
  const columns = ["pid", "ppid", "pgid", "stat", "comm"].flatMap((name) => ["-o", `${name}=`]);
  const table = execFileSync("/bin/ps", ["-A", ...columns], { encoding: "utf8" });
  return [...table.matchAll(/^ *(\d+) +(\d+) +(\d+) +[^Z ]\S* +(.*)/gm)].flatMap(
    ([, pid, parent, group, path = ""]) =>
      Number(group) === leader
        ? { pid: Number(pid), parent: Number(parent), group: leader, name: basename(path.trim()) }
        : [],
  );
}

/** Whether the output of one process is the input of the other. Only Linux shows that. */
export function isPipedInto(writer: JobProcess, reader: JobProcess): boolean {
  const output = unlessGone(() => readlinkSync(`/proc/${writer.pid}/fd/1`));
  if (!output?.startsWith("pipe:")) return false;
  return output === unlessGone(() => readlinkSync(`/proc/${reader.pid}/fd/0`));
}

function unlessGone<Result>(read: () => Result): Result | undefined {
  try {
    return read();
  } catch {
    return undefined;
  }
}

/** Returns false if no process of the job is left. Signal 0 only asks that. */
export function signalJob(leader: number, signal: NodeJS.Signals | 0): boolean {
  const hasGroup = signalGroup(leader, signal);
  if (!showsSessions()) return hasGroup;
  const groups = new Set(inSession(leader).map(({ group }) => group));
  for (const group of groups) if (group !== leader) signalGroup(group, signal);
  return groups.size > 0;
}

/** Returns false if no process of the group is left. */
export function signalGroup(leader: number, signal: NodeJS.Signals | 0): boolean {
  try {
    return process.kill(HAS_GROUPS ? -leader : leader, signal);
  } catch {
    return false;
  }
}

/** Defines `kill_job LEADER` for a shell. It looks twice, since a group may begin meanwhile. */
export const KILL_JOB: string = String.raw`kill_job() {
  kill -s KILL -- "-$1"
  [ /proc/self -ef /proc/$$ ] || return
  for _ in 1 2; do
    for each in $(cat /proc/[0-9]*/stat | LC_ALL=C sed -n "s/.*) . [0-9]* \([0-9]*\) $1 [^)]\{80,\}$/\1/p"); do
      kill -s KILL -- "-$each"
    done
  done
}`;
