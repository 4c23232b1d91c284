import type { Counters } from "../kernel/counters.ts";
import type { Dice } from "../kernel/dice.ts";
import type { Scheduler } from "../kernel/scheduler.ts";
import type { Trace } from "../kernel/trace.ts";
import type { RegistryCount } from "./registry-floors.ts";

export const SERVICES: readonly string[] = ["web", "db", "cache"];
export const DATE_ORIGIN_MS = 1e12;
/** The first machines are the members. */
export const MEMBERS = 3;
/** Begins the session of a process that has the name of a machine, but another address. */
export const NAMESAKE = "namesake-";

/** What all parts of one run share. */
export interface RegistryWorld {
  readonly scheduler: Scheduler;
  readonly trace: Trace;
  readonly counters: Counters<RegistryCount>;
  readonly dice: Dice;
  readonly stateLevel: number;
  /** The share of calls that lose their request or their answer, or arrive seconds late. */
  flakiness: number;
  report(property: string, message: string): void;
}
