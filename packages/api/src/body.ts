export interface Body<Name, Properties> {
  readonly type: "object";
  readonly additionalProperties: false;
  readonly required: readonly Name[];
  readonly properties: Properties;
}

/** The schema of a body or query that may have these fields and no others. */
export function bodyOf<const Name extends string, const Properties>(
  required: readonly Name[],
  properties: Properties,
): Body<Name, Properties> {
  return { type: "object", additionalProperties: false, required, properties };
}

export interface Answer<Properties> {
  readonly type: "object";
  readonly required: readonly (keyof Properties)[];
  readonly properties: Properties;
}

/**
 * The schema of an answer, or a part of one, that always has all of these fields. A new field
 * belongs here only from the next release on: clients would reject the answers of the last one.
 */
export function answerOf<const Properties extends object>(
  properties: Properties,
): Answer<Properties> {
  const required = Object.keys(properties) as (keyof Properties)[];
  return { type: "object", required, properties };
}

/** Like {@link answerOf}, with further fields that may be absent. */
export function withOptional<const Optional extends object, const Properties extends object>(
  optional: Optional,
  properties: Properties,
): Omit<Answer<Properties>, "properties"> & { readonly properties: Properties & Optional } {
  return { ...answerOf(properties), properties: { ...properties, ...optional } };
}

/** How JSON text stands for bytes. */
export const encoding = { type: "string", enum: ["utf-8", "base64"] } as const;
export const optionalInteger = { type: ["integer", "null"] } as const;
export const optionalString = { type: ["string", "null"] } as const;
