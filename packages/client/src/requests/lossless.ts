/** Finds what JSON or UTF-8 would turn into something else without a word. */
import { CaucusError } from "@caucus/base";

/** The kinds of objects whose content is all in their fields. */
const WHOLE = ["Object", "Array", "Module", "Number", "String", "Boolean"];

/** `written` is what `toJSON` has made of `given`. A field that is undefined reads the same if left out. */
function lossOf(given: unknown, written: unknown, isInList: boolean): string | undefined {
  if (given instanceof Date && written === null) return "an invalid Date";
  if (written === undefined) return isInList ? "undefined" : undefined;
  if (typeof written === "number" || written instanceof Number)
    return Number.isFinite(Number(written)) ? undefined : String(written);
  if (written === null || typeof written === "string" || typeof written === "boolean")
    return undefined;
  if (typeof written !== "object") return `a ${typeof written}`;
  const kind = Object.prototype.toString.call(written).slice("[object ".length, -1);
  return WHOLE.includes(kind) ? undefined : `an object of the type ${kind}`;
}

/**
 * Like `JSON.stringify`, but throws the error that `refusal` makes of the words for a loss. Each string
 * passes through `onText`.
 */
export function losslessJson(
  value: unknown,
  refusal: (problem: string) => CaucusError,
  onText: (text: string, path: string) => string = (text) => text,
): string {
  const paths = new Map<unknown, string>();
  return JSON.stringify(value, function (this: Record<string, unknown>, name, written: unknown) {
    const parent = paths.get(this);
    const path = parent ? `${parent}.${name}` : name;
    const loss = lossOf(this[name], written, parent === undefined || Array.isArray(this));
    if (loss !== undefined) throw refusal(`${path || "it"} is ${loss}, which JSON can't hold`);
    if (typeof written === "string") return onText(written, path);
    if (typeof written === "object") paths.set(written, path);
    return written;
  });
}

/** In valid JSON, these are its strings and its numbers. */
const TOKENS = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.e+-]*/gi;

/** The first number in valid JSON that is beyond all doubles, or an integer that would be written back as another. */
export function roundedNumberIn(json: string): string | undefined {
  if (!/\d{16}|\de\+?\d{3}/i.test(json)) return undefined;
  const digitsOf = (number: string): string => number.replace(/e.*|\D/g, "").replace(/0+$/, "");
  for (const [token] of json.matchAll(TOKENS)) {
    if (token.startsWith('"')) continue;
    const read = Number(token);
    if (!Number.isFinite(read)) return token;
    if (/^-?\d{16,}$/.test(token) && digitsOf(token) !== digitsOf(String(read))) return token;
  }
  return undefined;
}

/** @throws CaucusError `invalid_argument` unless these fields of a request arrive as they are */
export function requireLossless(fields: unknown): void {
  if (fields === undefined) return;
  const refusal = (problem: string): CaucusError => new CaucusError("invalid_argument", problem);
  losslessJson(fields, refusal, (text, path) => {
    // Only the check is wanted, so a large value need not be copied.
    if (!/\p{Surrogate}/u.test(text)) return "";
    throw refusal(`${path} has a lone surrogate, which UTF-8 can't encode`);
  });
}
