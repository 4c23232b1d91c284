/** A broken invariant: a bug in this program, never the fault of its input. The process must stop. */
export class InvariantViolation extends Error {
  override readonly name = "InvariantViolation";
}

/**
 * Throws {@link InvariantViolation} unless `condition` holds. Also active in production. Where it runs
 * for each entry, pass a function: putting numbers into a message costs far more than the check.
 */
export function assert(condition: boolean, message: string | (() => string)): asserts condition {
  if (!condition) throw new InvariantViolation(typeof message === "string" ? message : message());
}

/** Call it at the end of an exhaustive `switch`: it does not compile while a case is missing. */
export function assertNever(value: never): never {
  throw new InvariantViolation(`unexpected value: ${JSON.stringify(value)}`);
}
