import { assertNever } from "@caucus/base";

export type Comparison =
  | "equal"
  | "not-equal"
  | "greater"
  | "less"
  | "greater-equal"
  | "less-equal";

/** Whether a comparison holds; `order` is what comparing the two values returned, like `compareBytes`. */
export function isTrue(comparison: Comparison, order: number): boolean {
  switch (comparison) {
    case "equal":
      return order === 0;
    case "not-equal":
      return order !== 0;
    case "greater":
      return order > 0;
    case "less":
      return order < 0;
    case "greater-equal":
      return order >= 0;
    case "less-equal":
      return order <= 0;
    default:
      return assertNever(comparison);
  }
}
