/** Basic readers of parsed JSON. The generated readers of this folder are composed of them. */
import { CaucusError } from "@caucus/base";

/**
 * Returns parsed JSON as a `Value`. If the JSON does not match, throws CaucusError `internal`,
 * whose message names the wrong field. `path` is the position of `json` within the answer, such as
 * `members.0.id`.
 */
export type Read<Value> = (json: unknown, path: string) => Value;

export const text: Read<string> = (json, path) =>
  typeof json === "string" ? json : notUnderstood(path, "a string");

export const number: Read<number> = (json, path) =>
  typeof json === "number" ? json : notUnderstood(path, "a number");

export const boolean: Read<boolean> = (json, path) =>
  typeof json === "boolean" ? json : notUnderstood(path, "true or false");

/** The choices give the type. A newer node may know more of them, which are passed on as they are. */
export function oneOf<Choice extends string>(...choices: readonly Choice[]): Read<Choice> {
  return (json, path) =>
    typeof json === "string"
      ? (json as Choice)
      : notUnderstood(path, `one of ${choices.join(", ")}`);
}

/** Undefined if the value is null or missing. */
export function optional<Value>(read: Read<Value>): Read<Value | undefined> {
  return (json, path) => (json === null || json === undefined ? undefined : read(json, path));
}

export function listOf<Item>(read: Read<Item>): Read<readonly Item[]> {
  return (json, path) =>
    Array.isArray(json)
      ? json.map((item, place) => read(item, `${path}.${place}`))
      : notUnderstood(path, "an array");
}

/** An object with arbitrary field names. */
export function recordOf<Value>(read: Read<Value>): Read<Readonly<Record<string, Value>>> {
  return (json, path) =>
    Object.fromEntries(
      Object.entries(objectAt(json, path)).map(([name, value]) => [
        name,
        read(value, within(path, name)),
      ]),
    );
}

/** For each field of the result: its name in JSON, and its reader. */
type Fields<Result> = {
  readonly [Name in keyof Result]: readonly [string, Read<Result[Name]>];
};

export function objectOf<Result extends object>(fields: Fields<Result>): Read<Result> {
  const all = Object.entries(fields) as [string, readonly [string, Read<unknown>]][];
  return (json, path) => {
    const object = objectAt(json, path);
    return Object.fromEntries(
      all.map(([name, [key, read]]) => [name, read(object[key], within(path, key))]),
    ) as Result;
  };
}

/** Returns undefined if the text is not JSON. */
export function parseJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}

/** A field of parsed JSON; undefined when it is missing. */
export function fieldOf(json: unknown, name: string): unknown {
  if (typeof json !== "object" || json === null) return undefined;
  return (json as Readonly<Record<string, unknown>>)[name];
}

function objectAt(json: unknown, path: string): Readonly<Record<string, unknown>> {
  const isObject = typeof json === "object" && json !== null && !Array.isArray(json);
  return isObject ? (json as Readonly<Record<string, unknown>>) : notUnderstood(path, "an object");
}

function within(path: string, name: string): string {
  return path === "" ? name : `${path}.${name}`;
}

function notUnderstood(path: string, expected: string): never {
  throw new CaucusError(
    "internal",
    `the node sent an unexpected response: ${path === "" ? "it" : path} must be ${expected}`,
  );
}
