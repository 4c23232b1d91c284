/**
 * The client's clocks and timers, taken when it is loaded. Its deadlines and renewals concern a real
 * cluster, so they must go on when a test fakes the global timers, and must not jump with them.
 */
import { nodeProcess } from "../platform.ts";

const { clearInterval, clearTimeout, setImmediate, setInterval, setTimeout } =
  nodeProcess?.getBuiltinModule("node:timers") ?? globalThis;
const uptime = nodeProcess?.uptime;

export type Timer = ReturnType<typeof globalThis.setTimeout>;

interface ClientClock {
  monotonicMs(): number;
  wallMs(): number;
  after(delayMs: number, run: () => void): Timer;
  cancel(timer: Timer | undefined): void;
  /** Keeps no process alive. Returns the function that ends it. */
  repeat(everyMs: number, run: () => void): () => void;
  /** Only in Node.js. */
  defer(run: () => void): void;
}

export const clock: ClientClock = {
  monotonicMs: uptime ? () => uptime() * 1_000 : () => performance.now(),
  wallMs: Date.now,
  after: (delayMs, run) => setTimeout(run, delayMs),
  cancel: (timer) => clearTimeout(timer),
  repeat(everyMs, run) {
    const timer = setInterval(run, everyMs);
    timer.unref?.();
    return () => clearInterval(timer);
  },
  defer: (run) => void setImmediate(run),
};
