/** Reads the bodies of policies, roles and tokens. */
import { hash, randomUUID } from "node:crypto";
import { type AclRecord, ANONYMOUS_TOKEN } from "@caucus/kv";
import { invalid, quote } from "@caucus/server/http";
import type { Fields } from "../writes/fields.ts";
import {
  type AclKind,
  type AclScene,
  type Draft,
  documentOf,
  idIn,
  idOf,
  isHere,
  nameIn,
  UUID,
  unlessEmpty,
} from "./acl-kind.ts";
import { holdingsIn } from "./identities.ts";
import { readPolicy } from "./policy-rules.ts";

/** What Consul shows in place of a secret that the client may not see. Clients send it back. */
export const HIDDEN = "<hidden>";
export const ROLE_NAME: RegExp = /^[\w-]{1,256}$/;

const RESERVED_ID = /^0{8}(-0{4}){3}-0{10}/;
const POLICY_NAME = {
  type: "policy",
  pattern: /^(?!builtin\/)(?=.{1,128}$)[\w-]+\/?[\w-]*$/,
  allowed: "1 to 128 letters, digits, - and _, with at most one /, and not begin with builtin/",
} as const;

export const POLICIES: AclKind = {
  type: "policy",
  idField: "ID",
  read(fields, scene, before) {
    const [id, Name] = [idIn(fields, scene, before), nameIn(fields, POLICY_NAME, scene, before)];
    const [Rules, datacenters] = [fields.text("Rules"), fields.texts("Datacenters")];
    const { rules, warnings } = readPolicy(Rules, scene.isImport);
    fields.passOver("Warnings");
    const document = {
      Name,
      Description: fields.text("Description"),
      Rules,
      Datacenters: unlessEmpty(datacenters),
      Warnings: unlessEmpty(warnings),
    };
    return { id, alias: Name, rules: isHere(datacenters, scene) ? rules : [], document };
  },
};

export const ROLES: AclKind = {
  type: "role",
  idField: "ID",
  read(fields, scene, before) {
    const naming = {
      type: "role",
      pattern: ROLE_NAME,
      allowed: "1 to 256 letters, digits, - and _",
    } as const;
    const [id, Name] = [idIn(fields, scene, before), nameIn(fields, naming, scene, before)];
    const { document, links, rules } = holdingsIn(fields, scene, false);
    return {
      id,
      alias: Name,
      links,
      rules,
      document: { Name, Description: fields.text("Description"), ...document },
    };
  },
};

export const TOKENS: AclKind = {
  type: "token",
  idField: "AccessorID",
  read(fields, scene, before) {
    fields.refuse("Rules", "legacy tokens are not supported; give the token a policy");
    const { document: held, links, rules } = holdingsIn(fields, scene, true);
    const fixed = before === undefined ? newToken(fields, scene) : keptToken(fields, before);
    const [Name, Description] = [fields.text("Name") || undefined, fields.text("Description")];
    const document = { Name, Description, ...held, ...fixed.document };
    fields.passOver("CreateTime Legacy");
    return { ...fixed, links, rules, document };
  },
};

/** All that no update can change. No message quotes the secret. */
function newToken(fields: Fields, scene: AclScene): Draft {
  const [id, secret] = [
    fields.text("AccessorID") || randomUUID(),
    fields.text("SecretID") || randomUUID(),
  ];
  const alias = hash("sha256", secret);
  const AuthMethod = fields.text("AuthMethod") || undefined;
  if (!scene.isImport) {
    for (const [field, given] of [
      ["AccessorID", id],
      ["SecretID", secret],
    ] as const) {
      if (!UUID.test(given) || RESERVED_ID.test(given))
        throw invalid(`${field} must be a UUID that does not begin with 30 zeros`);
      // Accessor ids are no secrets, so none may be the secret of a token.
      if (
        id === secret ||
        scene.byId("token", given) ||
        scene.byAlias("token", hash("sha256", given))
      )
        throw invalid(`${field} is already in use`);
    }
    if (AuthMethod !== undefined) throw invalid("AuthMethod must be empty: only a login sets it");
  }
  // The clock is read once, so that the two dates are exactly the TTL apart, as in Consul.
  const { nowMs } = scene;
  const expiresAtMs = expiryIn(fields, nowMs);
  const document = {
    Local: fields.boolean("Local"),
    AuthMethod,
    ExpirationTime: expiresAtMs === 0 ? undefined : new Date(expiresAtMs).toISOString(),
    CreateTime: (scene.isImport && fields.text("CreateTime")) || new Date(nowMs).toISOString(),
  };
  const parent = AuthMethod && scene.byId("method", AuthMethod)?.name;
  return { id, alias, parent, expiresAtMs, document, secret };
}

function keptToken(fields: Fields, before: AclRecord): Draft {
  const { alias, expiresAtMs, name, parent } = before;
  const { AuthMethod, CreateTime, ExpirationTime, Local = false } = documentOf(before);
  const secret = fields.text("SecretID");
  const isOwnSecret =
    name === ANONYMOUS_TOKEN ? secret === idOf(alias) : hash("sha256", secret) === idOf(alias);
  const changes = {
    AccessorID: !["", idOf(name)].includes(fields.text("AccessorID").toLowerCase()),
    SecretID: secret !== "" && secret !== HIDDEN && !isOwnSecret,
    Local: fields.boolean("Local") !== Local,
    AuthMethod: !["", AuthMethod].includes(fields.text("AuthMethod")),
    ExpirationTime:
      ![0, expiresAtMs].includes(dateIn(fields)) || fields.durationMs("ExpirationTTL") > 0,
  };
  for (const [field, isChanged] of Object.entries(changes))
    if (isChanged) throw invalid(`the ${field} of a token can't be changed`);
  return {
    id: idOf(name),
    alias: idOf(alias),
    parent,
    expiresAtMs,
    document: { Local, AuthMethod, ExpirationTime, CreateTime },
  };
}

function expiryIn(fields: Fields, nowMs: number): number {
  const [ttlMs, atMs] = [fields.durationMs("ExpirationTTL"), dateIn(fields)];
  if (ttlMs > 0 && atMs > 0) throw invalid("ExpirationTTL can't be combined with ExpirationTime");
  if (atMs > 0 && atMs <= nowMs) throw invalid("ExpirationTime must be in the future");
  if (ttlMs > 2 ** 63 / 1e6) throw invalid("ExpirationTTL must be less than 2^63 ns");
  return ttlMs > 0 ? nowMs + ttlMs : atMs;
}

/** 0 if it is missing, or Go's first date. */
function dateIn(fields: Fields): number {
  const text = fields.text("ExpirationTime");
  if (text === "" || text.startsWith("0001-01-01T")) return 0;
  const atMs = /^\d{4}-\d\d-\d\dT.*(Z|[+-]\d\d:\d\d)$/.test(text) ? Date.parse(text) : Number.NaN;
  if (!Number.isNaN(atMs)) return Math.max(1, atMs);
  throw invalid(`ExpirationTime must be a date such as 2030-01-31T12:00:00Z, not ${quote(text)}`);
}
