/** A profile is a file of options under a name. It holds the paths of credentials, never their content. */
import { join } from "node:path";
import { CaucusError } from "@caucus/base";
import { ExitError, systemCode } from "../command/exit-codes.ts";
import { readTextFile } from "../files/text-file.ts";
import type { Layer, RawValue } from "../options/layers.ts";
import type { Environment } from "../options/read-environment.ts";

export const PROFILE_FIELDS = [
  "endpoint",
  "caFile",
  "caPin",
  "tokenFile",
  "certFile",
  "keyFile",
  "secretFile",
] as const;

export type Profile = Readonly<Partial<Record<(typeof PROFILE_FIELDS)[number], string>>>;

export function profileDirectory({ APPDATA, HOME, XDG_CONFIG_HOME }: Environment): string {
  const root = XDG_CONFIG_HOME || (HOME && join(HOME, ".config")) || APPDATA;
  if (!root) throw new ExitError("usage", "profiles need the variable HOME or XDG_CONFIG_HOME");
  return join(root, "caucus", "profiles");
}

export function profilePath(name: string, environment: Environment): string {
  if (/^\w[\w.-]{0,39}$/.test(name)) return join(profileDirectory(environment), `${name}.json`);
  const allowed = "1 to 40 letters, digits, dots, dashes and underscores";
  throw new ExitError(
    "usage",
    `the name of a profile must be ${allowed}, not ${JSON.stringify(name)}`,
  );
}

export function missingProfile(name: string): ExitError {
  return new ExitError("usage", `there is no profile ${name}; caucus profile list shows all`);
}

export function readProfile(name: string, environment: Environment): Profile {
  const path = profilePath(name, environment);
  const isOption = ([field, value]: [string, unknown]): boolean =>
    typeof value === "string" && PROFILE_FIELDS.some((known) => known === field);
  try {
    const profile: Profile = JSON.parse(readTextFile(path));
    if (profile.endpoint !== undefined && Object.entries(profile).every(isOption)) return profile;
  } catch (thrown) {
    if (systemCode(thrown) === "ENOENT") throw missingProfile(name);
    if (thrown instanceof CaucusError) throw new ExitError("usage", `${path}: ${thrown.message}`);
  }
  throw new ExitError("usage", `${path} is no readable profile; caucus profile set replaces it`);
}

/**
 * The options count as flags only if a flag has named the profile. Commands refuse flags that they have
 * no use for, and an exported `CAUCUS_PROFILE` must not make them fail.
 */
export function profileLayer(
  { source, texts: [name = ""] }: RawValue,
  environment: Environment,
): Layer {
  const kind = source.kind === "flag" ? "flag" : "environment";
  return new Map(
    Object.entries(readProfile(name, environment)).map(([field, text]) => [
      field,
      { source: { kind, name: `${field} of --profile ${name}` }, texts: [text] },
    ]),
  );
}
