/**
 * Escapes control characters. Terminals obey them, so use this for text from users or other
 * machines.
 */
export function printable(text: string): string {
  return text.replaceAll(/[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/gu, (character) => {
    const escaped = JSON.stringify(character).slice(1, -1);
    const code = (character.codePointAt(0) ?? 0).toString(16).padStart(4, "0");
    return escaped === character ? `\\u${code}` : escaped;
  });
}

/** Joiners are not among these, because emoji and many scripts need them. */
const STEERING =
  /[\p{Cc}\p{Zl}\p{Zp}\u061c\u200e\u200f\u202a-\u202e\u2066-\u2069](?<![\n\t]|\r(?=\n))/gu;

/**
 * Escapes all that steers a terminal or reorders what it shows, apart from tabs and line ends. JSON
 * keeps its meaning, and needs this too: `JSON.stringify` escapes only the characters below U+0020.
 */
export function terminalText(text: string): string {
  return text.replaceAll(STEERING, printable);
}

/** Secrets, invitations and tokens. The group is the part that may be shown. */
const SECRET = /(caucus-(?:secret|agent|invite)-1-|caucus_[\da-f]{16}_)[\w-]{40,}/g;
/** A JWT begins a word, or follows an escaped character, such as `\n` in JSON. */
const JWT = /eyJ(?<=(?:^|[^\w-]|\\[a-z]|\\u[\da-f]{4})eyJ)[\w-]+\.eyJ[\w.-]+/g;

/** Hides any secret or credential that has ended up in a message, such as in place of a path. */
export function withoutSecrets(text: string): string {
  return text.replaceAll(SECRET, "$1…").replaceAll(JWT, "eyJ…");
}

/** A JWT does not count: it may be a value like any other. */
export function holdsSecret(text: string): boolean {
  return text.search(SECRET) >= 0;
}
