/** Which of the processes that a command has left behind still need its lock. */
import { isPipedInto, type JobProcess, processesOf } from "@caucus/cli-base/process";

/** The name of a process that waits for a lock around itself. Linux keeps 15 characters. */
export const WAITER_TITLE = "caucus-waiter";

/** A waiter would never get the lock if it kept it, nor if its parents or its readers did. */
export function leftoverWork(leader: number): readonly JobProcess[] {
  const all = processesOf(leader);
  const waiting = new Set(all.filter(({ name }) => name === WAITER_TITLE));
  for (const one of waiting) {
    for (const other of all)
      if (other.pid === one.parent || isPipedInto(one, other)) waiting.add(other);
  }
  return all.filter((one) => !waiting.has(one));
}

const NAMED_MAX = 10;

export function processesText(left: readonly JobProcess[]): string {
  const names = left.slice(0, NAMED_MAX).map(({ name, pid }) => `${pid} (${name})`);
  const more = left.length > NAMED_MAX ? `, and ${left.length - NAMED_MAX} more` : "";
  return `${names.join(", ")}${more}`;
}
