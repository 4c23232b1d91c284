import type { Counters } from "../kernel/counters.ts";
import type { Dice } from "../kernel/dice.ts";
import type { NodesCluster } from "../nodes/node-machine.ts";

/** The least counts for a hundred seeds. */
export const AUTOPILOT_FLOORS = {
  "zone failed": 100,
  "dead voter replaced": 5,
  "dead voter demoted": 10,
  "demoted voter removed": 5,
  "spread mended": 5,
  "standby joined": 10,
  "leader handed over": 20,
  "slow leader stayed": 20,
} as const;

export interface AutopilotScene {
  readonly world: NodesCluster;
  readonly dice: Dice;
  readonly counters: Counters<keyof typeof AUTOPILOT_FLOORS>;
  /** Runs the simulation for so many virtual ms. Throws at the first violation. */
  pass(ms: number): Promise<void>;
}
