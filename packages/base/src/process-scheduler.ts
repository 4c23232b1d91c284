import { Scheduler } from "./scheduler.ts";

/** An application's tests may replace the timers later, and a turn that is never run would stop every node. */
const { setImmediate } = globalThis;

/** The scheduler of the real event loop. All nodes and connections of a thread share it, as they share that loop. */
export const processScheduler: Scheduler = new Scheduler({
  monotonicMs: () => performance.now(),
  defer: (turn) => void setImmediate(turn),
  // A tick that a microtask asks for comes after all microtasks.
  settle: (next) => queueMicrotask(() => process.nextTick(next)),
});
