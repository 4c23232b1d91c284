/** The commands on leases, and the put of a key that belongs to one. */

import { type ByteReader, DecodeError, type Steps } from "@caucus/base";
import {
  CHECKPOINT_LEASES_MAX,
  EXPIRED_LEASES_MAX,
  type GrantedLease,
  type GrantLease,
  LEASE_TTL_MAX_MS,
  LEASE_TTL_MIN_MS,
  type LeaseCheckpoint,
  type LeaseCommand,
  type LeasedPut,
} from "../../model/lease-command.ts";
import { STATE_LEVEL } from "../../model/state-level.ts";
import type { StateCounters } from "../../model/state-records.ts";
import { guardedBy } from "../../model/txn.ts";
import {
  atMost,
  implied,
  KEY,
  listOf,
  optional,
  struct,
  U64,
  VALUE,
  VARINT,
} from "../../wire/field-codec.ts";
import { KEY_CONDITIONS } from "../../wire/txn-codec.ts";
import { onKeys, onLeasedKey, TO_BE_MEMBER, TO_HAVE_LEASES } from "../auth/required-permission.ts";
import { type CommandFamily, done, type Executed } from "../command-type.ts";
import type { PendingState } from "../pending-state.ts";
import { executeTxn } from "../txn/execute-txn.ts";
import { txnProblem } from "../txn/validate-txn.ts";
import { leaseIdProblem, putProblem } from "../validate-fields.ts";
import { checkpoint, endLease, executeGrant, expireLeases, putLeased } from "./execute-leases.ts";

const EXPIRED = struct<GrantedLease>({ lease: U64, grant: VARINT });
const CHECKPOINT = struct<LeaseCheckpoint>({ lease: U64, grant: VARINT, remainingMs: VARINT });
const LEASED_PUT = { key: KEY, value: VALUE, lease: U64, ttlMs: optional(VARINT) };

export const LEASE_COMMANDS: CommandFamily<LeaseCommand> = {
  "grant-lease": {
    number: 16,
    level: STATE_LEVEL.history,
    fields: { lease: U64, ttlMs: VARINT },
    problem: grantProblem,
    permissions: () => [TO_HAVE_LEASES],
    needsDiskSpace: true,
    execute: executeGrant,
  },
  "end-lease": {
    number: 17,
    level: STATE_LEVEL.history,
    fields: { lease: U64, expiredGrant: optional(VARINT) },
    problem: ({ lease }) => leaseIdProblem(lease, 1n),
    permissions: ({ expiredGrant, lease }) => [
      expiredGrant === undefined ? { kind: "lease", lease } : TO_BE_MEMBER,
    ],
    needsDiskSpace: false,
    execute: endLease,
  },
  "expire-leases": {
    number: 35,
    level: STATE_LEVEL.batchedExpiry,
    isStandalone: true,
    fields: { leases: listOf(EXPIRED, atMost(EXPIRED_LEASES_MAX, "leases", 9)) },
    problem: ({ leases }) => countProblem(leases.length, EXPIRED_LEASES_MAX),
    permissions: () => [TO_BE_MEMBER],
    needsDiskSpace: false,
    execute: expireLeases,
  },
  "checkpoint-leases": {
    number: 18,
    level: STATE_LEVEL.history,
    isStandalone: true,
    isUnguarded: true,
    fields: { leases: listOf(CHECKPOINT, atMost(CHECKPOINT_LEASES_MAX, "leases", 10)) },
    problem: ({ leases }) => countProblem(leases.length, CHECKPOINT_LEASES_MAX),
    permissions: () => [TO_BE_MEMBER],
    needsDiskSpace: false,
    execute: (state, counters, command) => done(counters, checkpoint(state, command)),
  },
  "leased-put": {
    number: 19,
    level: STATE_LEVEL.history,
    fields: { ...LEASED_PUT, conditions: implied([]) },
    variant: {
      isFor: ({ conditions }) => conditions.length > 0,
      number: 28,
      level: STATE_LEVEL.locks,
      fields: {
        ...LEASED_PUT,
        conditions: { write: KEY_CONDITIONS.write, read: readSomeConditions },
      },
    },
    problem(command, level) {
      const { lease, ttlMs } = command;
      return (
        putProblem(command, level) ??
        (ttlMs === undefined ? leaseIdProblem(lease, 1n) : grantProblem({ lease, ttlMs })) ??
        txnProblem(guardedBy(command))
      );
    },
    permissions(command) {
      const { conditions, lease, ttlMs } = command;
      const seen = conditions.length === 0 ? [] : [...conditions, { keys: command }];
      const holding = ttlMs === undefined ? ({ kind: "lease", lease } as const) : TO_HAVE_LEASES;
      return [...onLeasedKey(command), holding, ...seen.map(({ keys }) => onKeys("read", keys))];
    },
    needsDiskSpace: true,
    execute: (state, counters, command) =>
      (command.conditions.length === 0 ? putLeased : putGuarded)(state, counters, command),
  },
};

/** K54: the check comes before anything is granted. */
function* putGuarded(
  state: PendingState,
  counters: StateCounters,
  command: LeasedPut,
): Steps<Executed> {
  const checked = yield* executeTxn(state, counters, guardedBy(command));
  const holds = checked.result.kind === "transact" && checked.result.succeeded;
  return holds ? putLeased(state, counters, command) : checked;
}

/** Without any, the command would pass for one of format 4, which older builds can't read. */
function readSomeConditions(reader: ByteReader): LeasedPut["conditions"] {
  const conditions = KEY_CONDITIONS.read(reader);
  if (conditions.length === 0) throw new DecodeError("there must be at least 1 condition, not 0");
  return conditions;
}

function grantProblem({ lease, ttlMs }: Omit<GrantLease, "kind">): string | undefined {
  return leaseIdProblem(lease, 0n) ?? ttlProblem(ttlMs);
}

export function ttlProblem(ttlMs: number): string | undefined {
  if (Number.isSafeInteger(ttlMs) && ttlMs >= LEASE_TTL_MIN_MS && ttlMs <= LEASE_TTL_MAX_MS) {
    return undefined;
  }
  return `ttlMs must be an integer from ${LEASE_TTL_MIN_MS} to ${LEASE_TTL_MAX_MS}, not ${ttlMs}`;
}

function countProblem(count: number, max: number): string | undefined {
  return count >= 1 && count <= max
    ? undefined
    : `leases must have 1 to ${max} items, not ${count}`;
}
