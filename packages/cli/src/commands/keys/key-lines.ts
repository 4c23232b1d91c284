/** Keys, one per line, for a script that acts on each. Whoever can write a key chooses its name. */
import { type ByteSink, ExitError } from "@caucus/cli-base";
import { type KeyName, keyText } from "../undo/differences.ts";

/** Readers of lines split at Unicode's line breaks, and shells drop a zero byte. */
const BEYOND_A_LINE = /[\0\n\v\f\r\u0085\u2028\u2029]/;

/**
 * A terminal gets them escaped, and anything else as they are. Resolves with false if the reader has gone.
 * @throws ExitError at the first key whose line would name another key, after those before it
 */
export async function printKeyLines(stdout: ByteSink, keys: readonly KeyName[]): Promise<boolean> {
  const isTerminal = stdout.isTTY === true;
  const unfit = isTerminal
    ? undefined
    : keys.find(({ key, keyEncoding }) => keyEncoding === "base64" || BEYOND_A_LINE.test(key));
  const fit = unfit === undefined ? keys : keys.slice(0, keys.indexOf(unfit));
  const text = fit.map((one) => `${isTerminal ? keyText(one) : one.key}\n`).join("");
  if (await new Promise((resolve) => stdout.write(text, resolve))) return false;
  if (unfit === undefined) return true;
  const why = unfit.keyEncoding === "base64" ? "is not UTF-8" : "has a line break or a zero byte";
  throw new ExitError(
    "conditionFailed",
    `the list is incomplete: the key ${keyText(unfit)} ${why}, so its line would name another key; --json prints all keys`,
  );
}
