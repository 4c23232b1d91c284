/** Checks the fields of JSON that comes from another node or from a file. */
import { isInRange } from "@caucus/base";
import { isIdentity } from "@caucus/raft";

export interface Field {
  /** Follows "must be" in the error message. */
  readonly allowed: string;
  readonly accepts: (value: unknown) => boolean;
  readonly isOptional?: true;
}

export type Fields<T> = Readonly<Record<keyof T, Field>>;

export const label: Field = {
  allowed: "a positive integer",
  accepts: (value) => isInRange({}, value),
};
export const index: Field = {
  allowed: "a non-negative integer",
  accepts: (value) => isInRange({ min: 0 }, value),
};
export const flag: Field = {
  allowed: "true or false",
  accepts: (value) => typeof value === "boolean",
};
export const text: Field = { allowed: "a string", accepts: (value) => typeof value === "string" };
export const key: Field = {
  allowed: "32 lowercase hex digits",
  accepts: (value) => typeof value === "string" && isIdentity(value),
};
export const labels = (countMax: number): Field => listOf("labels", label, countMax);
export const sha256: Field = {
  allowed: "64 lowercase hex digits",
  accepts: (value) => typeof value === "string" && /^[0-9a-f]{64}$/.test(value),
};
export const date: Field = {
  allowed: "a date in ms since the epoch",
  accepts: (value) => isInRange({ min: 0, max: 8.64e15 }, value),
};

/** Returns undefined, which no check accepts, if the text is not JSON. */
export function parseJson(json: string): unknown {
  try {
    return JSON.parse(json);
  } catch {
    return undefined;
  }
}

export function problemWith(
  fields: Readonly<Record<string, Field>>,
  input: unknown,
  of: string,
): string | undefined {
  if (typeof input !== "object" || input === null || Array.isArray(input)) {
    return `the body of ${of} must be a JSON object`;
  }
  for (const [name, field] of Object.entries(fields)) {
    const value = Object.hasOwn(input, name) ? (input as Record<string, unknown>)[name] : undefined;
    if (value === undefined ? field.isOptional : field.accepts(value)) continue;
    if (value === undefined) return `${name} of ${of} is missing`;
    return `${name} of ${of} must be ${field.allowed}, not ${shown(value)}`;
  }
  return undefined;
}

export function optional(field: Field): Field {
  return { ...field, isOptional: true };
}

export function listOf(plural: string, { accepts }: Field, countMax: number): Field {
  return {
    allowed: `a list of at most ${countMax} ${plural}`,
    accepts: (value) =>
      Array.isArray(value) && value.length <= countMax && value.every((item) => accepts(item)),
  };
}

export function objectOf(name: string, fields: Readonly<Record<string, Field>>): Field {
  return { allowed: name, accepts: (value) => problemWith(fields, value, name) === undefined };
}

export function shown(value: unknown): string {
  return JSON.stringify(value).slice(0, 40);
}
