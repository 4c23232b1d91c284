/**
 * K81: what each command demands of its principal. Both branches of a transaction count, at any
 * depth, so a refusal never depends on the keys and tells nothing about them.
 */
import { assertNever } from "@caucus/base";
import { type AuthCommand, type Holdings, isAuthCommand } from "../../model/auth-command.ts";
import type { Command, Operation, SessionTag } from "../../model/command.ts";
import type { KeySelection } from "../../model/key-range.ts";
import { type FencingToken, isLockCommand, type LockCommand } from "../../model/lock-command.ts";
import type { Right, Verb } from "../../model/role.ts";
import type { KeyCondition, KeyOperation } from "../../model/transact.ts";
import { claimRange } from "../locks/lock-queue.ts";

export type Demand =
  | { readonly kind: "keys"; readonly verb: Verb; readonly keys: KeySelection }
  | { readonly kind: "right"; readonly right: Right }
  /** To be its owner. What does not exist has none, and fails later for that reason. */
  | { readonly kind: "lease"; readonly lease: bigint }
  | { readonly kind: "session"; readonly session: number }
  | ({ readonly kind: "holder" } & FencingToken)
  /** To have a use for another one. */
  | { readonly kind: "another"; readonly of: keyof Holdings }
  /** To be a member or root. */
  | { readonly kind: "secret" }
  /** The same once authentication is required; until then, members may be unable to prove it. */
  | { readonly kind: "member" };

export function onKeys(verb: Verb, keys: KeySelection): Demand {
  return { kind: "keys", verb, keys };
}

export function toHave(right: Right): Demand {
  return { kind: "right", right };
}

/** To hold a lock or wait for it. Whoever does either learns who else does. */
export function toLock(lock: Uint8Array): Demand[] {
  const claims = claimRange(lock);
  return [onKeys("lock", claims), onKeys("read", claims)];
}

export function demandsOf(command: Command, tag?: SessionTag): readonly Demand[] {
  const demands = ofCommand(command);
  return tag === undefined ? demands : [...demands, { kind: "session", session: tag.session }];
}

function ofCommand(command: Command): Demand[] {
  if (isLockCommand(command)) return ofLockCommand(command);
  if (isAuthCommand(command)) return [ofAuthCommand(command)];
  switch (command.kind) {
    case "put":
    case "delete":
      return [ofChange(command)];
    case "get-and-set":
    case "compare-and-set":
      return [onKeys("write", command), onKeys("read", command)];
    case "delete-range":
      return [onKeys("delete", command)];
    case "batch":
      return command.operations.map(ofChange);
    case "transaction": {
      const changes = [...command.then, ...command.otherwise];
      const seen = [...command.conditions, ...(command.returnPrevious ? changes : [])];
      return [...changes.map(ofChange), ...seen.map((keys) => onKeys("read", keys))];
    }
    case "transact":
      return ofOperation(command);
    case "leased-put": {
      const { conditions, lease, ttlMs } = command;
      const seen = conditions.length === 0 ? [] : [...conditions, { keys: command }];
      const holding: Demand = ttlMs === undefined ? { kind: "lease", lease } : TO_HAVE_LEASES;
      return [...ofLeasedKey(command), holding, ...seen.map(ofCondition)];
    }
    case "grant-lease":
      return [TO_HAVE_LEASES];
    case "end-lease":
      return [
        command.expiredGrant === undefined ? { kind: "lease", lease: command.lease } : MEMBER,
      ];
    case "fenced":
      return [...ofCommand(command.command), onKeys("read", claimRange(command.lock))];
    case "open-session":
      return [{ kind: "another", of: "sessions" }];
    case "close-session":
      return [{ kind: "session", session: command.session }];
    case "set-node":
    case "set-membership-policy":
    case "set-retention":
    case "compact":
      return [toHave("cluster:operate")];
    case "expire-leases":
    case "checkpoint-leases":
    case "set-backup-status":
    case "sweep-history":
    case "report-state-level":
    case "raise-state-level":
      return [MEMBER];
    default:
      return assertNever(command);
  }
}

const MEMBER: Demand = { kind: "member" };
const SECRET: Demand = { kind: "secret" };
export const TO_HAVE_LEASES: Demand = { kind: "another", of: "leases" };

function ofChange(operation: Operation): Demand {
  return onKeys(operation.kind === "put" ? "write" : "delete", operation);
}

function ofCondition({ keys }: Pick<KeyCondition, "keys">): Demand {
  return onKeys("read", keys);
}

/** The end of the lease will delete the key. */
function ofLeasedKey(key: KeySelection): Demand[] {
  return [onKeys("write", key), onKeys("delete", key)];
}

function ofOperation(operation: KeyOperation): Demand[] {
  switch (operation.kind) {
    case "get":
      return [onKeys("read", operation.keys)];
    case "put": {
      const { lease = 0n, returnPrevious } = operation;
      const read = returnPrevious ? [onKeys("read", operation)] : [];
      if (lease === 0n) return [onKeys("write", operation), ...read];
      return [...ofLeasedKey(operation), { kind: "lease", lease }, ...read];
    }
    case "delete": {
      const { keys, returnPrevious } = operation;
      return [onKeys("delete", keys), ...(returnPrevious ? [onKeys("read", keys)] : [])];
    }
    case "transact": {
      const { conditions, failure, success } = operation;
      return [...conditions.map(ofCondition), ...[...success, ...failure].flatMap(ofOperation)];
    }
    default:
      return assertNever(operation);
  }
}

function ofLockCommand(command: LockCommand): Demand[] {
  const owner: Demand =
    command.kind === "proclaim"
      ? { kind: "holder", lock: command.lock, token: command.token }
      : { kind: "lease", lease: command.lease };
  return [...toLock(command.lock), owner];
}

function ofAuthCommand(command: AuthCommand): Demand {
  switch (command.kind) {
    case "put-auth-record": {
      const { record } = command;
      const isInvitation = record.kind === "token" && record.isInvitation;
      return isInvitation || record.kind === "audit-head" ? SECRET : toHave("auth:manage");
    }
    case "delete-auth-record":
      return command.table === "audit-head" ? SECRET : toHave("auth:manage");
    case "touch-token":
    case "require-auth":
      return SECRET;
    case "set-quota":
      return toHave("cluster:operate");
    default:
      return assertNever(command);
  }
}
