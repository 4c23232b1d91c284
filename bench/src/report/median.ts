/** The middle value, or the mean of the two middle values; NaN for an empty list. */
export function medianOf(numbers: readonly number[]): number {
  const sorted = numbers.toSorted((left, right) => left - right);
  const middle = sorted.slice((sorted.length - 1) >> 1, (sorted.length >> 1) + 1);
  return middle.reduce((sum, each) => sum + each, 0) / middle.length;
}

/**
 * An interval that holds the true median with a confidence of at least 95 %, whatever the
 * distribution of the independent samples is (the sign test). Undefined for fewer than six.
 */
export function medianInterval(samples: readonly number[]): readonly [number, number] | undefined {
  const sorted = samples.toSorted((left, right) => left - right);
  // The number of samples below the true median is binomial. Each tail may have 2.5 %.
  let rank = 0;
  let probability = 0.5 ** sorted.length;
  for (let tail = probability; tail <= 0.025 && rank < sorted.length; tail += probability) {
    rank++;
    probability *= (sorted.length - rank + 1) / rank;
  }
  const [low, high] = [sorted[rank - 1], sorted[sorted.length - rank]];
  return low === undefined || high === undefined ? undefined : [low, high];
}

/** The median and, with enough samples, its 95 % confidence interval: `0.97 (0.94 to 1.01)`. */
export function medianText(samples: readonly number[], digits: number): string {
  const median = medianOf(samples).toFixed(digits);
  const interval = medianInterval(samples)?.map((end) => end.toFixed(digits));
  return interval === undefined ? median : `${median} (${interval.join(" to ")})`;
}
