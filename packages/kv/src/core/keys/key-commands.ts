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
    permissions: permissionsFor,
    needsDiskSpace: hasPut,
    execute: executeTxn,
  },
};

/** Both branches count, at any depth. */
function permissionsFor(operation: KeyOperation): RequiredPermission[] {
  switch (operation.kind) {
    case "get":
      return [onKeys("read", operation.keys)];
    case "put": {
      const { lease = 0n, returnPrevious } = operation;
      const read = returnPrevious ? [onKeys("read", operation)] : [];
      if (lease === 0n) return [onKeys("write", operation), ...read];
      return [...onLeasedKey(operation), { kind: "lease", lease }, ...read];
    }
    case "delete": {
      const { keys, returnPrevious } = operation;
      return [onKeys("delete", keys), ...(returnPrevious ? [onKeys("read", keys)] : [])];
    }
    case "transact": {
      const { conditions, failure, success } = operation;
      const seen = conditions.map(({ keys }) => onKeys("read", keys));
      return [...seen, ...[...success, ...failure].flatMap(permissionsFor)];
    }
    default:
      return assertNever(operation);
  }
}

function hasPut(operation: KeyOperation): boolean {
  if (operation.kind !== "transact") return operation.kind === "put";
  return operation.success.some(hasPut) || operation.failure.some(hasPut);
}
