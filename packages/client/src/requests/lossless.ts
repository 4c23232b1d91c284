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

/** Whether a token is a number beyond all doubles, or an integer that would be written back as another. */
function isRounded(token: string): boolean {
  if (token.startsWith('"')) return false;
  const digitsOf = (number: string): string => number.replace(/e.*|\D/g, "").replace(/0+$/, "");
  const read = Number(token);
  if (!Number.isFinite(read)) return true;
  return /^-?\d{16,}$/.test(token) && digitsOf(token) !== digitsOf(String(read));
}

export function hasRoundedNumber(json: string): boolean {
  if (!/\d{16}|\de\+?\d{3}/i.test(json)) return false;
  for (const [token] of json.matchAll(TOKENS)) if (isRounded(token)) return true;
  return false;
}

/**
 * Parses valid JSON, and returns what `use` makes of it. Throws the `refusal` of a number that would be
 * rounded if `use` reads that or passes it on, and not if it leaves it aside.
 */
export async function withoutRounding<Result>(
  json: string,
  use: (parsed: unknown) => Promise<Result>,
  refusal: (number: string) => CaucusError,
): Promise<Result> {
  // Such a number is parsed as a text that no stored one begins with.
  const mark = `${Math.random()}:`;
  const marked = json.replace(TOKENS, (token) => (isRounded(token) ? `"${mark}${token}"` : token));
  const parsed: unknown[] = [JSON.parse(marked)];
  let refused: CaucusError | undefined;
  for (const [holder, name, value] of fieldsWithin(parsed)) {
    if (typeof value !== "string" || !value.startsWith(mark)) continue;
    Object.defineProperty(holder, name, {
      get(): never {
        refused ??= refusal(value.slice(mark.length));
        throw refused;
      },
    });
  }
  const result = await use(parsed[0]).catch((thrown: unknown) => Promise.reject(refused ?? thrown));
  // A schema may have caught the error.
  if (refused !== undefined) throw refused;
  for (const _ of fieldsWithin([result]));
  return result;
}

/** Reads every field, at any depth, also within a Map or Set. */
function* fieldsWithin(root: object): Generator<readonly [object, string, unknown]> {
  const holders = new Set([root]);
  for (const holder of holders) {
    const isCollection = holder instanceof Map || holder instanceof Set;
    for (const [name, value] of Object.entries(isCollection ? [...holder] : holder)) {
      yield [holder, name, value];
      if (typeof value === "object" && value !== null) holders.add(value);
    }
  }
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
