/** How people write the id of a lease, and its time to live. */
import { CaucusError } from "@caucus/base";
import { ExitError } from "@caucus/cli-base";

export const UNITS_MS: Readonly<Record<string, number>> = {
  ms: 1,
  s: 1_000,
  m: 60_000,
  h: 3_600_000,
  d: 86_400_000,
};

export function ttlArgument(name: string, text: string): number {
  const [, digits, unit = ""] = /^(\d{1,13})(ms|s|m|h|d)$/.exec(text) ?? [];
  const ttlMs = Number(digits) * (UNITS_MS[unit] ?? 0);
  if (ttlMs >= 1_000) return ttlMs;
  const allowed = "a time of at least 1s with its unit, such as 1500ms, 30s, 5m or 1h";
  throw new ExitError("usage", `${name} must be ${allowed}, not ${JSON.stringify(text)}`);
}

/**
 * The id in decimal, which is how Caucus prints it. The key of a claim ends in the same id in signed
 * hexadecimal, so that is accepted too: with the lock's name, after 0x, or if it has a letter.
 */
export function leaseArgument(name: string, text: string): string {
  if (/^\d+$/.test(text)) return text;
  const [, sign, digits] = /^(?:.*\/(-?)|0x)?([\da-f]{1,16})$/is.exec(text) ?? [];
  if (digits !== undefined)
    return `${BigInt.asUintN(64, BigInt(`0x${digits}`) * (sign ? -1n : 1n))}`;
  const allowed =
    "the id of a lease, such as 1099511627788, 0x1000000000c or the claim job/1000000000c";
  throw new ExitError("usage", `${name} must be ${allowed}, not ${JSON.stringify(text)}`);
}

/** The ids that a cluster chooses begin at 2^40, which has 11 digits in hexadecimal and 13 in decimal. */
export function mayBeHexadecimal(text: string): boolean {
  return /^1\d{10}$/.test(text);
}

/** Never guesses, because the work may end somebody else's lease. */
export async function withLease<Result>(
  name: string,
  text: string,
  work: (id: string) => Promise<Result>,
): Promise<Result> {
  try {
    return await work(leaseArgument(name, text));
  } catch (thrown) {
    const { code, message, outcome } = CaucusError.from(thrown);
    if (code !== "not_found" || !mayBeHexadecimal(text)) throw thrown;
    const hint = `; the name of a claim has the id in hexadecimal, which is written 0x${text}`;
    throw new CaucusError(code, message + hint, { outcome });
  }
}
