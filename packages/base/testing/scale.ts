/** How many runs it takes until a sample has met every case. */
export const TURNS = 10;

/** The share of their rounds, minutes and variants that tests run. The runner's `--scale` sets it. */
export const SCALE: number = Number(process.env["TEST_SCALE"] ?? 1);

export interface Sampling {
  readonly scale: number;
  /** From 1 to `TURNS`. The runner's `--turn` sets it. */
  readonly turn: number;
}

const THIS_RUN: Sampling = { scale: SCALE, turn: Number(process.env["TEST_TURN"] ?? 1) };

/** `whole` at the scale of this run. `least` is what the test needs to meet each of its cases once. */
export function scaled(whole: number, least = 1): number {
  return Math.max(Math.round(whole * SCALE), least);
}

/**
 * The cases of a costly test whose turn it is, and further ones as the scale grows. Neighbours are
 * often alike, so they get different turns. Two samples of one run move in step: to cover the
 * combinations of two lists, sample one list of pairs.
 */
export function sampled<Case>(
  cases: readonly Case[],
  least = 1,
  { scale, turn }: Sampling = THIS_RUN,
): readonly Case[] {
  const period = Math.min(cases.length, TURNS);
  const turnsUntil = (place: number): number => (place + period * TURNS + 1 - turn) % period;
  const soonestFirst = [...cases.keys()].sort((a, b) => turnsUntil(a) - turnsUntil(b));
  const due = soonestFirst.filter((place) => turnsUntil(place) === 0).length;
  const chosen = soonestFirst.slice(0, Math.max(Math.round(cases.length * scale), least, due));
  return cases.filter((_, place) => chosen.includes(place));
}
