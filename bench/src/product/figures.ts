import { medianOf, medianText } from "../median.ts";
import type { CaseResult, Measurement } from "./rounds.ts";

export function median(rounds: readonly Measurement[], field: keyof Measurement): number {
  return medianOf(rounds.map((round) => round[field]));
}

/**
 * For each other system: the first system's throughput divided by the other's, as the median over
 * all rounds. With enough rounds, its 95 % confidence interval follows: `× 0.97 (0.94 to 1.01)`.
 */
export function ratios({ systems: [first, ...others] }: CaseResult): readonly string[] {
  return others.map(({ rounds }) => {
    const paired = rounds.map(
      ({ perSecond }, round) => (first?.rounds[round]?.perSecond ?? 0) / perSecond,
    );
    return `× ${medianText(paired, 2)}`;
  });
}
