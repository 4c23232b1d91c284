/** Tells the scheduler what the input of connections costs. */
import { processScheduler, type Scheduler } from "@caucus/base";
import type { Work } from "../core/session.ts";

/** Decides when a connection is read. */
export interface Pacer {
  /** The cost, in calls, that the connection may cause now. With 0, it waits. */
  allowance(): number;
  spent(work: Work): void;
  /** Calls `resume` once, when it is worth asking again, and never within this call. */
  wait(resume: () => void): void;
}

/** A call is some microseconds of work here. */
const CALLS_PER_MS = 256;
/** What one connection may do at a time, so that a flood on it leaves room for others. */
const SHARE_CALLS_MAX = 128;
const ITEMS_PER_CALL = 8;
const BYTES_PER_CALL = 4_096;

/** Node.js reads up to 2 MiB from each connection in a turn, so a few could block it for seconds. */
export function pacerOf(
  of: "members" | "relays" | "frames",
  scheduler: Scheduler = processScheduler,
): Pacer {
  return {
    allowance: () => (scheduler.hasTime(of) ? SHARE_CALLS_MAX : 0),
    spent: ({ bytes, calls, items }) =>
      scheduler.charge(
        of,
        (calls + items / ITEMS_PER_CALL + bytes / BYTES_PER_CALL) / CALLS_PER_MS,
      ),
    wait: (resume) => scheduler.later(of, resume),
  };
}
