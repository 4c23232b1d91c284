import { type AnySchema, type FlagsOf, flagsOfTable, valuesOfTable } from "@caucus/cli-base";
import type { JwtOptions } from "@caucus/security";
import {
  JWT_ALGORITHMS,
  JWT_OPTIONS,
  JWT_PUBLIC_ALGORITHMS,
  JWT_ROLES_CLAIM,
} from "@caucus/security/defaults";

export const JWT_SCHEMA = {
  jwtKeysFile: {
    type: "path",
    placeholder: "FILE",
    defaultText: "no JWT is accepted",
    appliesTo: "member",
    requires: ["jwtIssuer", "jwtAudience"],
    doc: "The keys of your identity provider: a JWK set, or public keys as PEM.",
  },
  jwtIssuer: {
    type: "text",
    requires: ["jwtKeysFile"],
    doc: "The required value of the iss claim.",
  },
  jwtAudience: {
    type: "text",
    requires: ["jwtKeysFile"],
    doc: "The value that the aud claim must have or contain. Use a different audience for each cluster.",
  },
  jwtAlgorithms: {
    type: "choice-list",
    choices: JWT_ALGORITHMS,
    default: JWT_PUBLIC_ALGORITHMS,
    doc: "The accepted signature algorithms. HS256 needs a JWK set that has only shared keys.",
  },
  jwtRolesClaim: {
    type: "text",
    default: JWT_ROLES_CLAIM,
    doc: "The claim with the names of roles, or a path to it such as realm_access.roles.",
  },
  jwtRolesAsWords: {
    type: "flag",
    doc: "Splits a string in the roles claim at its spaces, as for scope and scp. Use this only if the issuer's role names never contain spaces.",
  },
  ...flagsOfTable(JWT_OPTIONS),
} as const satisfies AnySchema;

export type JwtFlags = FlagsOf<typeof JWT_SCHEMA>;

export function jwtSettings(flags: JwtFlags): JwtOptions | undefined {
  const { jwtAudience: audience, jwtIssuer: issuer, jwtKeysFile: keysFile } = flags;
  if (keysFile === undefined || issuer === undefined || audience === undefined) return undefined;
  const { jwtAlgorithms: algorithms, jwtRolesClaim: rolesClaim } = flags;
  return {
    ...valuesOfTable(JWT_OPTIONS, flags),
    keysFile,
    issuer,
    audience,
    algorithms,
    rolesClaim,
    rolesAsWords: flags.jwtRolesAsWords,
  };
}
