import { medianOf } from "../report/median.ts";

/** Median and range, such as "1.50 (1.20–2.10)". */
export function medianAndRange(values: readonly number[], digits: number): string {
  const [median, least, most] = [medianOf(values), Math.min(...values), Math.max(...values)];
  return `${median.toFixed(digits)} (${least.toFixed(digits)}–${most.toFixed(digits)})`;
}
