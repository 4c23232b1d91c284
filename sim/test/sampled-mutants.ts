import { type Sampling, sampled } from "@caucus/base/testing";
import type { SimulationKind } from "../src/kernel/simulation-kind.ts";
import { KINDS } from "../src/run/kinds.ts";

/** Each simulation with those of its mutants whose turn it is. */
export function sampledKinds(sampling?: Sampling): readonly SimulationKind[] {
  return KINDS.map((kind) => ({ ...kind, mutants: sampled(kind.mutants, 1, sampling) }));
}
