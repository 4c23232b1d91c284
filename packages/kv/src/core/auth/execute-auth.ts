import { assertNever } from "@caucus/base";
import {
  AUTH_RECORDS_MAX,
  type AuthCommand,
  type AuthRecord,
  type AuthTable,
} from "../../model/auth-command.ts";
import { authKey } from "../../model/key-layout.ts";
import type { StateCounters } from "../../model/state-records.ts";
import { encodeAuthRecord } from "../../wire/auth-codec.ts";
import { done, type Executed, refused } from "../keys/execute-keys.ts";
import type { PendingState } from "../pending-state.ts";
import { readAuthRecord, readRole } from "./auth-records.ts";
import { setQuota } from "./quota-records.ts";

/** Executes a command on rights or quotas. None of them makes a revision. */
export function executeAuthCommand(
  state: PendingState,
  counters: StateCounters,
  command: AuthCommand,
): Executed {
  switch (command.kind) {
    case "put-auth-record":
      return putRecord(state, counters, command.record);
    case "delete-auth-record": {
      const key = authKey(command.table, command.name);
      if (state.get(key) === undefined) return done(counters, 0);
      state.delete(key);
      return done(afterChange(counters, command.table, -1), 1);
    }
    case "touch-token": {
      const { id, usedAtMs } = command;
      const token = readAuthRecord(state, "token", id);
      if (token === undefined) return done(counters, 0);
      state.put(authKey("token", id), encodeAuthRecord({ ...token, usedAtMs }));
      return done(counters, 1);
    }
    case "require-auth": {
      const { auth } = counters;
      if (auth.isRequired) return done(counters, 0);
      return done({ ...counters, auth: { ...auth, isRequired: true } }, 1);
    }
    case "set-quota":
      return setQuota(state, counters, command);
    default:
      return assertNever(command);
  }
}

function putRecord(state: PendingState, counters: StateCounters, record: AuthRecord): Executed {
  const named = "roles" in record ? record.roles : [];
  const missing = named.find((name) => readRole(state, name) === undefined);
  if (missing !== undefined) {
    return refused(counters, "invalid", `roles must exist, but there is no role "${missing}"`);
  }
  const key = authKey(record.kind, record.name);
  const after = afterChange(counters, record.kind, state.get(key) === undefined ? 1 : 0);
  if (after.auth.records > AUTH_RECORDS_MAX) {
    const message = `${AUTH_RECORDS_MAX} tokens, roles and users exist, which is the limit`;
    return refused(counters, "quota", message);
  }
  state.put(key, encodeAuthRecord(record));
  return done(after, 1);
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
