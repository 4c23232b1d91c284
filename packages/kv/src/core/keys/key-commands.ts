/** The commands that change users' keys, each as one revision at most. */

import { assertNever } from "@caucus/base";
import type { Delete, Put } from "../../model/command.ts";
import { STATE_LEVEL } from "../../model/state-level.ts";
import type { KeyOperation, Txn } from "../../model/txn.ts";
import { KEY, VALUE } from "../../wire/field-codec.ts";
import { BRANCH, KEY_CONDITIONS } from "../../wire/txn-codec.ts";
import { onKeys, onLeasedKey, type RequiredPermission } from "../auth/required-permission.ts";
import { type CommandFamily, done } from "../command-type.ts";
import { executeTxn } from "../txn/execute-txn.ts";
import { txnProblem } from "../txn/validate-txn.ts";
import { keyProblem, putProblem } from "../validate-fields.ts";
import { KeyChanges } from "./key-changes.ts";

export const KEY_COMMANDS: CommandFamily<Put | Delete | Txn> = {
  put: {
    number: 1,
    level: STATE_LEVEL.first,
    fields: { key: KEY, value: VALUE },
    problem: putProblem,
    permissions: (command) => [onKeys("write", command)],
    needsDiskSpace: true,
    execute(state, counters, { key, value }) {
      const changes = new KeyChanges(state, counters);
      changes.put(key, value);
      return done(changes.finish(), 1);
    },
  },
  delete: {
    number: 2,
    level: STATE_LEVEL.first,
    fields: { key: KEY },
    problem: ({ key }) => keyProblem("key", key),
    permissions: (command) => [onKeys("delete", command)],
    needsDiskSpace: false,
    execute(state, counters, { key }) {
      const changes = new KeyChanges(state, counters);
      const count = changes.delete(key) ? 1 : 0;
      return done(changes.finish(), count);
    },
  },
  transact: {
    number: 20,
    level: STATE_LEVEL.history,
    fields: { conditions: KEY_CONDITIONS, success: BRANCH, failure: BRANCH },
    problem: txnProblem,
    permissions: (command) => addPermissions([], command),
    needsDiskSpace: hasPut,
    execute: executeTxn,
  },
};

/** Both branches count, at any depth. Adds to `all`, and returns it. */
function addPermissions(all: RequiredPermission[], operation: KeyOperation): RequiredPermission[] {
  switch (operation.kind) {
    case "get":
      all.push(onKeys("read", operation.keys));
      break;
    case "put": {
      const { lease = 0n, returnPrevious } = operation;
      if (lease === 0n) all.push(onKeys("write", operation));
      else all.push(...onLeasedKey(operation), { kind: "lease", lease });
      if (returnPrevious) all.push(onKeys("read", operation));
      break;
    }
    case "delete":
      all.push(onKeys("delete", operation.keys));
      if (operation.returnPrevious) all.push(onKeys("read", operation.keys));
      break;
    case "transact":
      for (const { keys } of operation.conditions) all.push(onKeys("read", keys));
      for (const each of operation.success) addPermissions(all, each);
      for (const each of operation.failure) addPermissions(all, each);
      break;
    default:
      assertNever(operation);
  }
  return all;
}

function hasPut(operation: KeyOperation): boolean {
  if (operation.kind !== "transact") return operation.kind === "put";
  return operation.success.some(hasPut) || operation.failure.some(hasPut);
}
