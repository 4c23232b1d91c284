/** Finds the secret of a command: in a file, in the environment, or among systemd's credentials. */

import { existsSync } from "node:fs";
import { readFile, stat } from "node:fs/promises";
import { join } from "node:path";
import { CaucusError, decodeText } from "@caucus/base";
import { withDenial } from "@caucus/base/denied-access";
import type { SecretRing } from "@caucus/security";
import { systemCode } from "../command/exit-codes.ts";
import type { AnySchema, FlagsOf } from "../options/option-schema.ts";
import { type Environment, SECRET_VARIABLE } from "../options/read-environment.ts";
import { secretFileAt, TEXT_FILE_BYTES_MAX } from "./text-file.ts";

/** The name for `LoadCredential=` in a systemd unit. */
const CREDENTIAL = "caucus-secret";

export const SECRET_SCHEMA = {
  secretFile: {
    type: "path",
    placeholder: "FILE",
    defaultText: `the variable ${SECRET_VARIABLE}, else the systemd credential ${CREDENTIAL}, else none`,
    doc: "A file with the line that caucus secret create prints, or a folder that has it under the name secret. During a rotation the file has two lines: the node uses the first secret, and accepts both.",
  },
} as const satisfies AnySchema;

export type SecretFlags = FlagsOf<typeof SECRET_SCHEMA>;

export type SecretSource =
  | { readonly kind: "file" | "credential"; readonly path: string }
  | { readonly kind: "variable"; readonly text: string };

export function secretSourceOf(
  { secretFile }: SecretFlags,
  environment: Environment,
): SecretSource | undefined {
  if (secretFile !== undefined) return { kind: "file", path: secretFileAt(secretFile) };
  const { [SECRET_VARIABLE]: text, CREDENTIALS_DIRECTORY: directory } = environment;
  if (text) return { kind: "variable", text };
  const path = directory && join(directory, CREDENTIAL);
  return path && existsSync(path) ? { kind: "credential", path } : undefined;
}

/** Undefined if no secret is given. Rejects with CaucusError `invalid_argument`. */
export async function readSecretRing(
  flags: SecretFlags,
  environment: Environment,
): Promise<SecretRing | undefined> {
  const source = secretSourceOf(flags, environment);
  if (source === undefined) return undefined;
  const { parseSecretRing } = await import("@caucus/security");
  return source.kind === "variable"
    ? parseSecretRing(source.text, SECRET_VARIABLE)
    : parseSecretRing(await readSmallFile(source.path), source.path);
}

/** Rejects with CaucusError `invalid_argument`, also for a pipe or device, which may never end. */
export async function readSmallFile(
  path: string,
  decode: (bytes: Buffer) => string = decodeText,
): Promise<string> {
  try {
    const found = await stat(path);
    if (found.isFile() && found.size <= TEXT_FILE_BYTES_MAX) return decode(await readFile(path));
  } catch (cause) {
    if (cause instanceof CaucusError)
      throw new CaucusError(cause.code, `${path}: ${cause.message}`);
    const message = `${path} can't be read (${systemCode(cause)})`;
    throw new CaucusError("invalid_argument", withDenial(message, cause));
  }
  throw new CaucusError("invalid_argument", `${path} must be a regular file of at most 1 MiB`);
}
