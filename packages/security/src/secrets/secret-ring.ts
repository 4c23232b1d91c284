import { CaucusError } from "@caucus/base";
import { parseSecret, type Secret } from "./secret.ts";

/**
 * A node uses the first secret and accepts all. There is more than one only during a rotation. All
 * are of the same kind.
 */
export type SecretRing = readonly [Secret, ...Secret[]];

const SECRETS_MAX = 4;

/**
 * Reads the content of a secret file: secrets separated by line breaks, spaces or commas. A `#`
 * begins a comment.
 *
 * @throws CaucusError `invalid_argument`, which names `source` and never quotes the text.
 */
export function parseSecretRing(text: string, source: string): SecretRing {
  const words = [...new Set(text.replace(/#.*/g, "").match(/[^\s,]+/g))];
  const [first, ...others] = words
    .slice(0, SECRETS_MAX)
    .map((word, at) =>
      parseSecret(word, `${words.length === 1 ? "the secret" : `secret ${at + 1}`} in ${source}`),
    );
  if (first === undefined || words.length > SECRETS_MAX) {
    throw new CaucusError(
      "invalid_argument",
      `${source} must hold 1 to ${SECRETS_MAX} secrets, not ${words.length}`,
    );
  }
  if (others.some(({ kind }) => kind !== first.kind)) {
    throw new CaucusError(
      "invalid_argument",
      `${source} must hold either cluster secrets or agent secrets, not both`,
    );
  }
  return [first, ...others];
}
