import { nameType, quote } from "@caucus/server/http";
import type { FastifySchemaValidationError } from "fastify";

interface DetailedError extends FastifySchemaValidationError {
  /** The value that was checked. Ajv includes it because it runs with `verbose`. */
  readonly data?: unknown;
  readonly parentSchema?: { readonly properties?: Readonly<Record<string, unknown>> };
}

/** Describes which field is wrong, how, and what is allowed. Never repeats long input. */
export function formatSchemaErrors(
  errors: readonly FastifySchemaValidationError[],
  where: string,
): Error {
  const first = errors[0] as DetailedError | undefined;
  if (first === undefined) return new Error(`the ${nameOf(where)} is invalid`);
  return new Error(describe(first, where));
}

function describe(error: DetailedError, where: string): string {
  const field = error.instancePath.slice(1).replaceAll("/", ".");
  const subject = field === "" ? `the ${nameOf(where)}` : field;
  const params = error.params as Readonly<Record<string, unknown>>;
  switch (error.keyword) {
    case "additionalProperties": {
      const known = Object.keys(error.parentSchema?.properties ?? {}).join(", ");
      const unknown = String(params["additionalProperty"]).slice(0, 60);
      return `unknown field "${unknown}"; known: ${known === "" ? "none" : known}`;
    }
    case "required":
      return `${field === "" ? "" : `${field}.`}${String(params["missingProperty"])} is missing`;
    case "type":
      // Fastify validates a missing body as null.
      if (subject === "the body" && error.data === null) return "the body is missing";
      return `${subject} must be ${typeNames(params["type"])}, not ${nameType(error.data)}`;
    case "enum":
      return `${subject} must be one of ${(params["allowedValues"] as unknown[]).map((value) => (value === "" ? '""' : value)).join(", ")}, not ${quote(error.data)}`;
    default:
      return `${subject} ${error.message ?? "is invalid"}`;
  }
}

function typeNames(type: unknown): string {
  const names = Array.isArray(type) ? type : [type];
  return names.map((name) => (/^[aeiou]/.test(name) ? `an ${name}` : `a ${name}`)).join(" or ");
}

function nameOf(where: string): string {
  return where === "querystring" ? "query" : where;
}
