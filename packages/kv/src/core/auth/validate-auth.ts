/** Each function returns what is wrong with its argument, or undefined if nothing is. */

import { assertNever, encodeUtf8 } from "@caucus/base";
import {
  type AuthRecord,
  type AuthTable,
  ETCD_USERS,
  type UserRecord,
} from "../../model/auth-command.ts";
import { compareBytes } from "../../model/key-range.ts";
import {
  builtInRole,
  GRANTS_MAX,
  isServiceVerb,
  isUserName,
  type KeyGrant,
  LIMITS,
  NAME_BYTES_MAX,
  ROLES_MAX,
  USER_PREFIXES,
  USER_ROLES_MAX,
} from "../../model/rights.ts";
import { aclNameProblem, aclProblem } from "../acl/acl-changes.ts";
import { firstOf, numberProblem } from "../validate-fields.ts";

type Problem = string | undefined;

/** Maximum length of the bounds of a grant, and of the prefix of a quota, in bytes. */
const BOUND_BYTES_MAX = 512;
/** Of the bounds of all grants of a role. A record must fit into a chunk of a snapshot. */
const GRANTS_BYTES_MAX: number = 1_024 * 1_024;
const ROLE_NAME_BYTES_MAX = 256;

/** Whether the text can be the label of a token, a role in a JWT, or any role below state level 11. */
export function isPlainName(text: string): boolean {
  return /^[A-Za-z0-9][\w.@-]{0,63}$/.test(text);
}

export function nameProblem(table: AuthTable, name: string): Problem {
  if (table === "token") {
    // The message leaves the value out, because it may well be the token itself.
    return /^[0-9a-f]{16}$/.test(name) ? undefined : "id must be 16 hexadecimal digits";
  }
  if (table === "user") {
    if (isUserName(name)) return undefined;
    return `name must be user:NAME, token:NAME, jwt:SUBJECT or cert:NAME, with at most ${NAME_BYTES_MAX} bytes, not ${quoted(name)}`;
  }
  if (table === "role" && builtInRole(name) !== undefined) {
    return `the role "${name}" is built in and can't be changed`;
  }
  if (table === "acl") return aclNameProblem(name);
  if (table === "acl-alias") return "an alias changes only with its record";
  if (table === "setting")
    return name === ETCD_USERS ? undefined : `name must be ${ETCD_USERS}, not ${quoted(name)}`;
  return (table === "role" ? roleNameProblem : plainNameProblem)("name", name);
}

export function roleNameProblem(field: string, name: string): Problem {
  if (/^[^\p{Cc}\p{Cs}]+$/u.test(name) && encodeUtf8(name).length <= ROLE_NAME_BYTES_MAX)
    return undefined;
  return `${field} must have 1 to ${ROLE_NAME_BYTES_MAX} bytes and no control character, not ${quoted(name)}`;
}

function plainNameProblem(field: string, name: string): Problem {
  if (isPlainName(name)) return undefined;
  return `${field} must be 1 to 64 letters, digits and _ . @ -, beginning with a letter or digit, not ${quoted(name)}`;
}

export function recordProblem(record: AuthRecord): Problem {
  switch (record.kind) {
    case "token":
      return firstOf([
        plainNameProblem("name", record.label),
        hashProblem(record.hash),
        rolesProblem(record.roles, ROLES_MAX),
        ...(["createdAtMs", "expiresAtMs", "usedAtMs"] as const).map((field) =>
          numberProblem(field, record[field], 0),
        ),
      ]);
    case "role":
      return firstOf([
        countProblem("grants", record.grants, GRANTS_MAX),
        ...record.grants.map(grantProblem),
        grantsProblem(record.grants),
        ...LIMITS.map((name) => numberProblem(name, record.limits[name], 0)),
      ]);
    case "user":
      return rolesProblem(record.roles, USER_ROLES_MAX) ?? passwordProblem(record);
    case "audit-head":
      return (
        numberProblem("sequence", record.sequence, 0) ??
        numberProblem("prunedThrough", record.prunedThrough, 0) ??
        hashProblem(record.hash)
      );
    case "acl":
      return aclProblem(record);
    case "acl-alias":
    case "setting":
      return undefined;
    default:
      return assertNever(record);
  }
}

function grantProblem({ from, to, verbs }: KeyGrant, place: number): Problem {
  const field = `grants[${place}]`;
  if (verbs.length === 0) return `${field} must allow at least one verb`;
  if (verbs.some(isServiceVerb) && from.some((byte) => byte >= 0x41 && byte <= 0x5a)) {
    return `${field} must name services in lower case`;
  }
  if (to !== undefined && compareBytes(from, to) >= 0) return `${field}.to must be above its from`;
  return (
    lengthProblem(`the keys of ${field}`, from) ?? lengthProblem(`the keys of ${field}`, to ?? from)
  );
}

function grantsProblem(grants: readonly KeyGrant[]): Problem {
  const bytes = grants.reduce((sum, { from, to }) => sum + from.length + (to?.length ?? 0), 0);
  if (bytes <= GRANTS_BYTES_MAX) return undefined;
  return `the keys of all grants must have at most ${GRANTS_BYTES_MAX} bytes, not ${bytes}`;
}

function rolesProblem(roles: readonly string[], max: number): Problem {
  const ofNames = roles.map((name, place) => roleNameProblem(`roles[${place}]`, name));
  return countProblem("roles", roles, max) ?? firstOf(ofNames);
}

function passwordProblem({ name, password }: UserRecord): Problem {
  if (password === undefined) return undefined;
  if (!name.startsWith(USER_PREFIXES.password)) return "only user:NAME can have a password";
  const isValid = [password.id, password.hash].every((text) => /^[!-~]{1,256}$/.test(text));
  return isValid ? undefined : "the id and hash of a password must be 1 to 256 characters of ASCII";
}

function hashProblem(hash: string): Problem {
  return /^[0-9a-f]{64}$/.test(hash) ? undefined : "hash must be 64 hexadecimal digits";
}

function countProblem(field: string, { length }: readonly unknown[], max: number): Problem {
  return length <= max ? undefined : `${field} must have at most ${max} items, not ${length}`;
}

export function lengthProblem(field: string, { length }: Uint8Array): Problem {
  if (length <= BOUND_BYTES_MAX) return undefined;
  return `${field} must have at most ${BOUND_BYTES_MAX} bytes, not ${length}`;
}

/** Short enough to leave out the secret part of a token that was given by mistake. */
function quoted(text: string): string {
  return JSON.stringify(text.length > 24 ? `${text.slice(0, 24)}...` : text);
}
