/** How the values of a program become the bytes of a key, and back. */
import { CaucusError, encodeUtf8, utf8At } from "@caucus/base";
import { parseJson } from "../answers/json.ts";
import { withOutcome } from "../requests/failures.ts";
import { hasRoundedNumber, losslessJson, withoutRounding } from "../requests/lossless.ts";

/** The largest value that a cluster accepts. */
export const VALUE_BYTES_MAX: number = 1_536 * 1_024;

/** Bytes as JSON carries them: base64 if they are not UTF-8. */
export interface EncodedValue {
  readonly value: string;
  readonly encoding?: "utf-8" | "base64" | undefined;
}

/** `what` names the value in errors, which have the code `invalid_value`. */
export interface ValueFormat<In, Out> {
  encode(value: In, what: string): Promise<EncodedValue>;
  decode(encoded: EncodedValue, what: string): Promise<Out>;
}

/** What the client uses of a schema of Zod, Valibot, ArkType and others: https://standardschema.dev. */
export interface StandardSchema<In, Out> {
  readonly "~standard": {
    readonly validate: (value: unknown) => SchemaResult<Out> | Promise<SchemaResult<Out>>;
    readonly types?: { readonly input: In; readonly output: Out } | undefined;
  };
}

type SchemaResult<Out> =
  | { readonly value: Out; readonly issues?: undefined }
  | { readonly issues: readonly SchemaIssue[] };

interface SchemaIssue {
  readonly message: string;
  readonly path?: readonly (PropertyKey | { readonly key: PropertyKey })[] | undefined;
}

export const TEXT: ValueFormat<string | Uint8Array, string> = {
  async encode(value, what) {
    if (typeof value === "string") return { value };
    if (value?.[Symbol.toStringTag] !== "Uint8Array")
      throw invalid(what, "must be a string or a Uint8Array; use json() for others");
    try {
      return { value: utf8At(value, 0, value.length) };
    } catch {
      let latin1 = "";
      for (const byte of value) latin1 += String.fromCharCode(byte);
      return { value: btoa(latin1), encoding: "base64" };
    }
  },
  decode: async ({ value }) => value,
};

export const BYTES: ValueFormat<Uint8Array, Uint8Array> = {
  encode: TEXT.encode,
  async decode({ encoding, value }, what) {
    if (!isBase64(encoding, what)) return encodeUtf8(value);
    return Uint8Array.from(atob(value), (character) => character.charCodeAt(0));
  },
};

export function jsonFormat<In, Out>(schema?: StandardSchema<In, Out>): ValueFormat<In, Out> {
  if (schema !== undefined && typeof schema?.["~standard"]?.validate !== "function") {
    throw new CaucusError("invalid_argument", "schema must follow https://standardschema.dev");
  }
  async function decode({ encoding, value }: EncodedValue, what: string): Promise<Out> {
    const text = value.replace(/^\uFEFF/, "");
    const json = isBase64(encoding, what) ? undefined : parseJson(text);
    if (json === undefined) throw invalid(what, "is not JSON");
    if (!hasRoundedNumber(text)) return validated(json, what);
    const refusal = (number: string): CaucusError =>
      invalid(
        what,
        `has the number ${number.slice(0, 100)}, which would be rounded; read the value as text, leave the field out of the schema, or store the number as a string`,
      );
    return withoutRounding(text, (parsed) => validated(parsed, what), refusal);
  }
  async function validated(json: unknown, what: string): Promise<Out> {
    if (schema === undefined) return json as Out;
    const result = await schema["~standard"].validate(json);
    if (result.issues === undefined) return result.value;
    throw invalid(what, `does not match the schema: ${result.issues.map(issueText).join("; ")}`);
  }
  return {
    decode,
    async encode(value, what) {
      const encoded = {
        value: losslessJson(value, (loss) => invalid(what, `is not JSON: ${loss}`)),
      };
      // Nothing is written that could not be read again.
      await decode(encoded, what);
      return encoded;
    },
  };
}

/** An encoding of a newer node must not be taken for text. */
function isBase64(encoding: string | undefined, what: string): boolean {
  if (encoding === undefined || encoding === "utf-8") return false;
  if (encoding === "base64") return true;
  throw invalid(what, `has the encoding ${JSON.stringify(encoding)}, which needs a newer client`);
}

/** Encodes the value of a write. */
export function encodeFor<In>(
  format: ValueFormat<In, unknown>,
  key: string,
  value: In,
): Promise<EncodedValue> {
  const what = `the new value of ${JSON.stringify(key)}`;
  return format.encode(value, what).catch((thrown) => {
    throw withOutcome(failureOf(thrown, what), "not_applied");
  });
}

/** A record whose value is that of a program. */
export type Decoded<Stored, Value> = Omit<Stored, "value"> & { readonly value: Value };

export async function decodeRecord<
  Stored extends EncodedValue & { readonly modRevision: number },
  Out,
>(format: ValueFormat<never, Out>, key: string, record: Stored): Promise<Decoded<Stored, Out>> {
  const what = `the value of ${JSON.stringify(key)} at revision ${record.modRevision}`;
  try {
    return { ...record, value: await format.decode(record, what) };
  } catch (thrown) {
    throw failureOf(thrown, what);
  }
}

/** Schemas and `JSON.stringify` can throw anything. */
function failureOf(cause: unknown, what: string): CaucusError {
  if (cause instanceof CaucusError) return cause;
  return new CaucusError("invalid_value", `${what} can't be used: ${cause}`, { cause });
}

function invalid(what: string, problem: string): CaucusError {
  return new CaucusError("invalid_value", `${what} ${problem}`);
}

function issueText({ message, path = [] }: SchemaIssue): string {
  const names = path.map((step) => String(typeof step === "object" ? step.key : step));
  return names.length === 0 ? message : `${names.join(".")}: ${message}`;
}
