/** The commands on rights and quotas. None of them makes a revision. */

import type { Steps } from "@caucus/base";
import {
  AUTH_RECORDS_MAX,
  type AuthCommand,
  type AuthRecord,
  type AuthTable,
  type ChangeAuthRecords,
  OLD_AUTH_RECORDS_MAX,
  type UserRecord,
} from "../../model/auth-command.ts";
import { OPERATIONS_MAX } from "../../model/command.ts";
import { ACL_LIMITS } from "../../model/consul-acl.ts";
import { authKey } from "../../model/key-layout.ts";
import type { RoleRecord } from "../../model/rights.ts";
import { STATE_LEVEL } from "../../model/state-level.ts";
import type { StateCounters } from "../../model/state-records.ts";
import { AUTH_FIELDS, AUTH_RECORD, AUTH_TABLE } from "../../wire/auth-codec.ts";
import {
  bytesField,
  type Field,
  listOf,
  oneOf,
  optional,
  readListCount,
  struct,
  VARINT,
} from "../../wire/field-codec.ts";
import { NAME } from "../../wire/principal-codec.ts";
import { aclConflict, aclToStore, deleteAlias } from "../acl/acl-changes.ts";
import { type CommandFamily, done, type Executed, refused } from "../command-type.ts";
import { PendingState } from "../pending-state.ts";
import { firstOf, numberProblem } from "../validate-fields.ts";
import { readAuthRecord, readRole } from "./auth-records.ts";
import { dropMissingRoles } from "./missing-roles.ts";
import { setQuota } from "./quota-records.ts";
import { type RequiredPermission, TO_HAVE_SECRET, toHave } from "./required-permission.ts";
import { lengthProblem, nameProblem, recordProblem } from "./validate-auth.ts";

const NAMED_LIMIT = VARINT as Field<number | undefined>;

export const AUTH_COMMANDS: CommandFamily<AuthCommand> = {
  "put-auth-record": {
    number: 29,
    level: STATE_LEVEL.rights,
    fields: { record: AUTH_FIELDS },
    problem: ({ record }) => nameProblem(record.kind, record.name) ?? recordProblem(record),
    permissions: ({ record }) => [
      record.kind === "token" && record.isInvitation ? TO_HAVE_SECRET : toChange(record.kind),
    ],
    needsDiskSpace: false,
    execute: (state, counters, { record }) => putRecord(state, counters, record),
  },
  "delete-auth-record": {
    number: 30,
    level: STATE_LEVEL.rights,
    fields: { table: AUTH_TABLE, name: NAME },
    problem: ({ name, table }) => nameProblem(table, name),
    permissions: ({ table }) => [toChange(table)],
    needsDiskSpace: false,
    *execute(state, counters, deletion) {
      const executed = deleteRecord(state, counters, deletion);
      yield* afterDeletions(state, counters, [deletion]);
      return executed;
    },
  },
  "change-auth-records": {
    number: 55,
    level: STATE_LEVEL.passwords,
    isStandalone: true,
    fields: {
      ifVersion: VARINT,
      puts: listOf(AUTH_FIELDS as Field<RoleRecord | UserRecord>, readListCount),
      deletions: listOf(
        struct<ChangeAuthRecords["deletions"][number]>({
          table: oneOf("table", ["role", "user"] as const, 1),
          name: NAME,
        }),
        readListCount,
      ),
    },
    problem: changeProblem,
    permissions: () => [toHave("auth:manage")],
    needsDiskSpace: false,
    execute: changeRecords,
  },
  "touch-token": {
    number: 31,
    level: STATE_LEVEL.rights,
    fields: { id: NAME, usedAtMs: VARINT },
    problem: ({ id, usedAtMs }) =>
      nameProblem("token", id) ?? numberProblem("usedAtMs", usedAtMs, 0),
    permissions: () => [TO_HAVE_SECRET],
    needsDiskSpace: false,
    execute(state, counters, { id, usedAtMs }) {
      const token = readAuthRecord(state, "token", id);
      if (token === undefined) return done(counters, 0);
      state.put(authKey("token", id), AUTH_RECORD.encode({ ...token, usedAtMs }));
      return done(counters, 1);
    },
  },
  "require-auth": {
    number: 32,
    level: STATE_LEVEL.rights,
    fields: {},
    problem: () => undefined,
    permissions: () => [TO_HAVE_SECRET],
    needsDiskSpace: false,
    execute(_state, counters) {
      const { auth } = counters;
      if (auth.isRequired) return done(counters, 0);
      return done({ ...counters, auth: { ...auth, isRequired: true } }, 1);
    },
  },
  "set-quota": {
    number: 33,
    level: STATE_LEVEL.rights,
    fields: { prefix: bytesField(), bytesMax: NAMED_LIMIT, keysMax: NAMED_LIMIT },
    variant: {
      isFor: ({ bytesMax, keysMax }) => bytesMax === undefined || keysMax === undefined,
      number: 65,
      level: STATE_LEVEL.keptLimits,
      fields: { prefix: bytesField(), bytesMax: optional(VARINT), keysMax: optional(VARINT) },
    },
    problem: ({ bytesMax, keysMax, prefix }) =>
      lengthProblem("prefix", prefix) ??
      numberProblem("bytesMax", bytesMax ?? 0, 0) ??
      numberProblem("keysMax", keysMax ?? 0, 0),
    permissions: () => [toHave("cluster:operate")],
    needsDiskSpace: false,
    execute: setQuota,
  },
};

function toChange(table: AuthTable): RequiredPermission {
  return table === "audit-head" ? TO_HAVE_SECRET : toHave("auth:manage");
}

function changeProblem({ deletions, ifVersion, puts }: ChangeAuthRecords): string | undefined {
  if (puts.length + deletions.length > OPERATIONS_MAX)
    return `at most ${OPERATIONS_MAX} records can be changed at once, not ${puts.length + deletions.length}`;
  if (puts.some(({ kind }) => kind !== "role" && kind !== "user"))
    return "puts must be roles and users";
  return firstOf([
    numberProblem("ifVersion", ifVersion, 0),
    ...puts.map((record) => nameProblem(record.kind, record.name) ?? recordProblem(record)),
    ...deletions.map(({ name, table }) => nameProblem(table, name)),
  ]);
}

/** K135: on a copy, because any put can be refused. */
function* changeRecords(
  state: PendingState,
  before: StateCounters,
  { deletions, ifVersion, puts }: ChangeAuthRecords,
): Steps<Executed> {
  if (before.auth.version !== ifVersion) return done(before, 0);
  const copy = new PendingState(state);
  let counters = before;
  for (const record of puts) {
    const kept = readAuthRecord(copy, "user", record.name)?.roles;
    const executed = putRecord(copy, counters, record, kept);
    if (executed.result.kind === "refused") return { result: executed.result, counters: before };
    counters = executed.counters;
  }
  for (const deletion of deletions) counters = deleteRecord(copy, counters, deletion).counters;
  yield* afterDeletions(copy, counters, deletions);
  yield* state.takeOver(copy);
  return done(counters, 1);
}

function* afterDeletions(
  state: PendingState,
  { level }: StateCounters,
  deletions: readonly { readonly table: AuthTable }[],
): Steps<void> {
  if (level >= STATE_LEVEL.lastingDenials && deletions.some(({ table }) => table === "role"))
    yield* dropMissingRoles(state);
}

function deleteRecord(
  state: PendingState,
  counters: StateCounters,
  { name, table }: { readonly table: AuthTable; readonly name: string },
): Executed {
  const key = authKey(table, name);
  if (state.get(key) === undefined) return done(counters, 0);
  if (table === "acl") deleteAlias(state, name);
  state.delete(key);
  return done(afterChange(counters, table, -1), 1);
}

/** The roles in `kept` need not exist: below level 15, a user goes on naming a role that was deleted. */
function putRecord(
  state: PendingState,
  counters: StateCounters,
  record: AuthRecord,
  kept: readonly string[] = [],
): Executed {
  const named = "roles" in record ? record.roles : [];
  const missing = named.find((name) => !kept.includes(name) && readRole(state, name) === undefined);
  if (missing !== undefined) {
    return refused(counters, "invalid", `roles must exist, but there is no role "${missing}"`);
  }
  const conflict = record.kind === "acl" ? aclConflict(state, record) : undefined;
  if (conflict !== undefined) return refused(counters, "invalid", conflict);
  const key = authKey(record.kind, record.name);
  const after = afterChange(counters, record.kind, state.get(key) === undefined ? 1 : 0);
  const max = recordsMax(record.kind, counters.level);
  if (after.auth.records > Math.max(max, counters.auth.records)) {
    const message = `${max} tokens, roles and users exist, which is the limit`;
    return refused(counters, "quota", message);
  }
  const stored = record.kind === "acl" ? aclToStore(state, record, after.auth.version) : record;
  state.put(key, AUTH_RECORD.encode(stored));
  return done(after, 1);
}

/** Whoever can log in can make tokens of Consul, which must leave room for those of an admin. */
export function recordsMax(table: AuthTable, level: number): number {
  if (level < STATE_LEVEL.acls) return OLD_AUTH_RECORDS_MAX;
  return table === "acl" ? ACL_LIMITS.records : AUTH_RECORDS_MAX;
}

/** No decision depends on the heads of audit logs, and there is only one for each member. */
function afterChange(counters: StateCounters, table: AuthTable, added: number): StateCounters {
  if (table === "audit-head") return counters;
  const { auth } = counters;
  return {
    ...counters,
    auth: { ...auth, version: auth.version + 1, records: auth.records + added },
  };
}
