import type { Deadlines } from "./deadlines.ts";
import type { Runtime } from "./runtime.ts";
import type { StallMonitor } from "./stall-monitor.ts";

/** The only timer of a node. Drives its deadlines and, once there is one, its Raft driver. */
export class Ticker {
  /** Stops the timer. */
  readonly stop: () => void;
  #tick: (() => void) | undefined;

  constructor(
    deadlines: Deadlines,
    stalls: StallMonitor,
    { clock, repeat }: Pick<Runtime, "clock" | "repeat">,
    tickMs: number,
  ) {
    this.stop = repeat(tickMs, () => {
      stalls.tick();
      deadlines.advance(clock.monotonicMs());
      this.#tick?.();
    });
  }

  /** Calls `tick` at every tick from now on. */
  drive(tick: () => void): void {
    this.#tick = tick;
  }
}
