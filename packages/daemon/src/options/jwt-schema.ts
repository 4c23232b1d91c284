import { CaucusError, pickDeclared } from "@caucus/base";
import { declared, type OptionSchema } from "@caucus/cli-base/internal";
import type { JwtOptions } from "@caucus/security";
import {
  JWT_ALGORITHMS,
  JWT_OPTIONS,
  JWT_PUBLIC_ALGORITHMS,
  JWT_ROLES_CLAIM,
  type JwtAlgorithm,
  type JwtLimits,
} from "@caucus/security/defaults";

/** The flags of `caucus node` for JSON Web Tokens. */
export interface JwtFlags extends JwtLimits {
  readonly jwtKeysFile: string | undefined;
  readonly jwtIssuer: string | undefined;
  readonly jwtAudience: string | undefined;
  readonly jwtAlgorithms: readonly JwtAlgorithm[];
  readonly jwtRolesClaim: string;
  readonly jwtRolesAsWords: boolean;
}

export const JWT_SCHEMA: OptionSchema<JwtFlags> = {
  jwtKeysFile: {
    type: "path",
    placeholder: "FILE",
    defaultText: "no JWT is accepted",
    doc: "The keys of your identity provider: a JWK set, or public keys as PEM. Needs --jwt-issuer and --jwt-audience.",
  },
  jwtIssuer: { type: "text", doc: "What the claim iss must be." },
  jwtAudience: {
    type: "text",
    doc: "What the claim aud must be or contain. Give each cluster its own.",
  },
  jwtAlgorithms: {
    type: "choice-list",
    choices: JWT_ALGORITHMS,
    default: JWT_PUBLIC_ALGORITHMS,
    doc: "The accepted signatures. HS256 needs a JWK set with nothing but shared keys.",
  },
  jwtRolesClaim: {
    type: "text",
    default: JWT_ROLES_CLAIM,
    doc: "The claim with the names of roles, or a path to it such as realm_access.roles.",
  },
  jwtRolesAsWords: {
    type: "flag",
    doc: "Takes a text in that claim as several roles with spaces between them, as in scope and scp. Only for an issuer whose names never have spaces.",
  },
  jwtReloadMs: declared(
    JWT_OPTIONS.jwtReloadMs,
    "How often the keys are read. The JWTs of a removed key end within this time.",
  ),
  jwtLifetimeMsMax: declared(
    JWT_OPTIONS.jwtLifetimeMsMax,
    "Refuses a JWT that expires further ahead than this.",
  ),
  jwtCachedMax: declared(JWT_OPTIONS.jwtCachedMax, "How many verified JWTs are remembered."),
};

/** Throws CaucusError `invalid_argument`. */
export function jwtSettings(flags: JwtFlags): JwtOptions | undefined {
  const { jwtAudience: audience, jwtIssuer: issuer, jwtKeysFile: keysFile } = flags;
  if ((keysFile ?? issuer ?? audience) === undefined) return undefined;
  if (keysFile === undefined || issuer === undefined || audience === undefined) {
    throw new CaucusError(
      "invalid_argument",
      "JWTs need all of --jwt-keys-file, --jwt-issuer and --jwt-audience",
    );
  }
  const { jwtAlgorithms: algorithms, jwtRolesClaim: rolesClaim } = flags;
  return {
    ...pickDeclared(JWT_OPTIONS, flags),
    keysFile,
    issuer,
    audience,
    algorithms,
    rolesClaim,
    rolesAsWords: flags.jwtRolesAsWords,
  };
}
