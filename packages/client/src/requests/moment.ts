import { clock } from "./clock.ts";

/**
 * A point in time by two clocks. The monotonic one, and with it every timer, stands still while the
 * machine is suspended. The wall clock goes on, but can be set back.
 */
export interface Moment {
  readonly monotonicMs: number;
  readonly wallMs: number;
}

export function now(): Moment {
  return { monotonicMs: clock.monotonicMs(), wallMs: clock.wallMs() };
}

/** The longer of the two times, so that nothing is taken for younger than it is. */
export function msSince({ monotonicMs, wallMs }: Moment): number {
  return Math.max(clock.monotonicMs() - monotonicMs, clock.wallMs() - wallMs);
}
