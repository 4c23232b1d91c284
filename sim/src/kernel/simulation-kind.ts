import type { Mutant } from "./mutant.ts";
import type { Violation } from "./violation.ts";

export interface SimulationRequest {
  readonly seed: number;
  /** Number of scheduler events in the safety phase. */
  readonly steps: number;
  /** Receives the lines of a readable trace. */
  readonly print?: (line: string) => void;
}

export interface SimulationResult {
  readonly seed: number;
  readonly violation: Violation | undefined;
  readonly steps: number;
  /** Virtual time from healing until the cluster has settled, in ms. */
  readonly restMs: number;
  /** Upper limit of {@link restMs}. */
  readonly restMsMax: number;
  readonly traceHash: string;
  readonly counts: Readonly<Record<string, number>>;
}

/** A kind of cluster that can be simulated. */
export interface SimulationKind {
  readonly name: "raft" | "gossip" | "nodes" | "registry" | "autopilot";
  /** All counters of a run, each with its minimum for a hundred seeds. */
  readonly floors: Readonly<Record<string, number>>;
  readonly mutants: readonly Mutant[];
  readonly simulate: (request: SimulationRequest) => SimulationResult | Promise<SimulationResult>;
}
