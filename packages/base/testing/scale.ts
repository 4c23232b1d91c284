/** The share of their rounds, minutes and variants that tests run. The runner's `--scale` sets it. */
export const SCALE: number = Number(process.env["TEST_SCALE"] ?? 1);

/** `whole` at the scale of this run. `least` is what the test needs to meet each of its cases once. */
export function scaled(whole: number, least = 1): number {
  return Math.max(Math.round(whole * SCALE), least);
}

/** The first of a costly test's variants, and further ones as the scale grows. */
export function sampled<Variant>(variants: readonly Variant[], least = 1): readonly Variant[] {
  return variants.slice(0, scaled(variants.length, least));
}
