/** The bytes of tokens, roles and users, quotas and holdings (see docs/wire/kv.md). */

import { DecodeError } from "@caucus/base";
import {
  AUTH_TABLES,
  type AuditHeadRecord,
  type AuthRecord,
  type AuthTable,
  type Holdings,
  type Quota,
  type SettingRecord,
  type StoredPassword,
  type TokenRecord,
  type UserRecord,
} from "../model/auth-command.ts";
import {
  ACL_LEVELS,
  ACL_LIMITS,
  ACL_RESOURCES,
  type AclAlias,
  type AclRecord,
  type AclRule,
} from "../model/consul-acl.ts";
import {
  ALL_VERBS,
  type KeyGrant,
  LIMITS,
  limitsBy,
  RIGHTS,
  type RoleRecord,
  USER_PREFIXES,
  USER_ROLES_MAX,
  type UserLimits,
} from "../model/rights.ts";
import {
  atMost,
  BOOLEAN,
  bytesField,
  type Field,
  listOf,
  oneOf,
  optional,
  type RecordCodec,
  readListCount,
  recordCodec,
  struct,
  textField,
  VARINT,
} from "./field-codec.ts";
import { NAME, ROLE_NAMES } from "./principal-codec.ts";

const GRANT = struct<KeyGrant>({
  verbs: setOf(ALL_VERBS),
  from: bytesField(),
  to: optional(bytesField()),
});
const USER_LIMITS: Field<UserLimits> = {
  write(writer, limits) {
    for (const name of LIMITS) writer.varint(limits[name]);
  },
  read: (reader) => limitsBy(() => reader.varint()),
};

const USER_HEAD = struct<Omit<UserRecord, "password">>(
  { name: NAME, roles: listOf(NAME, atMost(USER_ROLES_MAX, "roles", 1)), isDisabled: BOOLEAN },
  "user",
);
const PASSWORD = optional(struct<StoredPassword>({ id: NAME, hash: NAME }));
/** No name began with `user:` below state level 10, so the name tells whether a password follows. */
const USER: Field<UserRecord> = {
  write(writer, user) {
    USER_HEAD.write(writer, user);
    if (user.name.startsWith(USER_PREFIXES.password)) PASSWORD.write(writer, user.password);
  },
  read(reader) {
    const user = USER_HEAD.read(reader);
    if (!user.name.startsWith(USER_PREFIXES.password)) return user;
    return { ...user, password: PASSWORD.read(reader) };
  },
};

const TABLES: Readonly<Record<AuthTable, Field<AuthRecord>>> = {
  token: struct<TokenRecord>(
    {
      name: NAME,
      label: NAME,
      hash: NAME,
      roles: ROLE_NAMES,
      isInvitation: BOOLEAN,
      createdAtMs: VARINT,
      expiresAtMs: VARINT,
      usedAtMs: VARINT,
    },
    "token",
  ),
  role: struct<RoleRecord>(
    {
      name: NAME,
      grants: listOf(GRANT, readListCount),
      rights: setOf(RIGHTS),
      limits: USER_LIMITS,
    },
    "role",
  ),
  user: USER,
  "audit-head": struct<AuditHeadRecord>(
    { name: NAME, prunedThrough: VARINT, sequence: VARINT, hash: NAME },
    "audit-head",
  ),
  setting: struct<SettingRecord>({ name: NAME as Field<SettingRecord["name"]> }, "setting"),
  acl: struct<AclRecord>(
    {
      name: NAME,
      alias: NAME,
      parent: NAME,
      links: listOf(NAME, readListCount),
      rules: bytesField(),
      digest: NAME,
      expiresAtMs: VARINT,
      createIndex: VARINT,
      modifyIndex: VARINT,
      document: bytesField(),
    },
    "acl",
  ),
  "acl-alias": struct<AclAlias>({ name: NAME, target: NAME }, "acl-alias"),
};

export const AUTH_TABLE: Field<AuthTable> = oneOf("table", AUTH_TABLES);

export const AUTH_FIELDS: Field<AuthRecord> = {
  write(writer, record) {
    AUTH_TABLE.write(writer, record.kind);
    TABLES[record.kind].write(writer, record);
  },
  read: (reader) => TABLES[AUTH_TABLE.read(reader)].read(reader),
};

const QUOTA = struct<Quota>({
  prefix: bytesField(),
  bytesMax: VARINT,
  keysMax: VARINT,
  bytes: VARINT,
  keys: VARINT,
  uncountedFrom: optional(bytesField()),
});

export const AUTH_RECORD: RecordCodec<AuthRecord> = recordCodec('state record "auth"', AUTH_FIELDS);
export const ACL_RULES: RecordCodec<readonly AclRule[]> = recordCodec(
  "rules of an ACL record",
  listOf(
    struct<AclRule>({
      resource: oneOf("resource", ACL_RESOURCES),
      name: textField(),
      isPrefix: BOOLEAN,
      level: oneOf("level", ACL_LEVELS),
    }),
    atMost(ACL_LIMITS.rules, "rules", 1),
  ),
);
export const QUOTAS_RECORD: RecordCodec<readonly Quota[]> = recordCodec(
  'state record "quotas"',
  listOf(QUOTA, readListCount),
);
export const HOLDINGS_RECORD: RecordCodec<Holdings> = recordCodec(
  'state record "holdings"',
  struct<Holdings>({ leases: VARINT, sessions: VARINT }),
);

/** One bit for each of `all`. */
function setOf<Name>(all: readonly Name[]): Field<readonly Name[]> {
  return {
    write: (writer, some) =>
      writer.varint(some.reduce((bits, name) => bits | (1 << all.indexOf(name)), 0)),
    read(reader) {
      const bits = reader.varint();
      if (bits >= 1 << all.length) throw new DecodeError(`the set ${bits} has an unknown member`);
      return all.filter((_name, place) => (bits & (1 << place)) !== 0);
    },
  };
}
