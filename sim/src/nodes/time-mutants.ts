/** Bugs planted in the times that leaders put on entries. */
import { type Mutant, mutant, patchesOf } from "../kernel/mutant.ts";

const kv = patchesOf("kv");
const node = patchesOf("node");

export const TIME_MUTANTS: readonly Mutant[] = [
  mutant(
    "durations by the leader's wall clock",
    node(
      "assembly/active-member",
      "new LeaderTime({\n        clock,",
      "new LeaderTime({\n        clock: { monotonicMs: () => clock.wallMs(), wallMs: () => 0 },",
    ),
  ),
  mutant(
    "dates by the leader's wall clock",
    node("assembly/active-member", "dateMs: () => clocks.dateMs()", "dateMs: () => clock.wallMs()"),
  ),
  mutant(
    "a date that is wrong stays",
    kv("core/replicated-time", "dateMs - stampMs <= DATE_SLACK_MS", "true"),
  ),
  mutant(
    "time does not go on",
    node(
      "upkeep/time/leader-time",
      "return this.#elapsedMs + nowMs - this.#sinceMs;",
      "return this.#elapsedMs;",
    ),
  ),
];
