import { CaucusError } from "@caucus/base";

/**
 * Copies an application's bytes, because it may reuse its array. Any other type is refused: it would be
 * encoded as zeros, so members would differ from their leader.
 */
export function copyBytes(
  name: string,
  given: Uint8Array,
  bytesMax: number = Infinity,
): Uint8Array {
  // Unlike `instanceof`, the tag also recognizes the arrays of a test runner's sandbox.
  const type = given?.[Symbol.toStringTag] ?? typeof given;
  if (type !== "Uint8Array")
    throw new CaucusError("invalid_argument", `${name} must be a Uint8Array, not of type ${type}`);
  if (given.length > bytesMax)
    throw new CaucusError(
      "invalid_argument",
      `${name} must have at most ${bytesMax} bytes, not ${given.length}`,
    );
  return new Uint8Array(given);
}
