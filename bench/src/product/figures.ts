import { medianOf, medianText } from "../report/median.ts";
import type { CaseResult, Measurement } from "./rounds.ts";

export function median(rounds: readonly Measurement[], field: keyof Measurement): number {
  return medianOf(rounds.map((round) => round[field]));
}

/** For each other system and each round: the first system's throughput divided by the other's. */
function pairedRatios({ systems: [first, ...others] }: CaseResult): readonly number[][] {
  return others.map(({ rounds }) =>
    rounds.map(({ perSecond }, round) => (first?.rounds[round]?.perSecond ?? 0) / perSecond),
  );
}

/** The same for the processor time of an operation, as text. Here, less is better. */
export function processorRatios({ systems: [first, ...others] }: CaseResult): readonly string[] {
  return others.map(({ rounds }) => {
    const paired = rounds.map(
      ({ processorMicros }, round) =>
        (first?.rounds[round]?.processorMicros ?? 0) / processorMicros,
    );
    return `× ${medianText(paired, 2)}`;
  });
}

/** Their medians. With enough rounds, the 95 % confidence interval follows: `× 0.97 (0.94 to 1.01)`. */
export function ratios(result: CaseResult): readonly string[] {
  return pairedRatios(result).map((paired) => `× ${medianText(paired, 2)}`);
}
