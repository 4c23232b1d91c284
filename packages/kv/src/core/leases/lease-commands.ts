/** The commands on leases, and the put of a key that belongs to one. */

import { type ByteReader, type ByteWriter, DecodeError } from "@caucus/base";
import {
  CHECKPOINT_LEASES_MAX,
  EXPIRED_LEASES_MAX,
  type GrantLease,
  LEASE_TTL_MAX_MS,
  LEASE_TTL_MIN_MS,
  type LeaseCommand,
  type LeasedPut,
} from "../../model/lease-command.ts";
import { STATE_LEVEL } from "../../model/state-level.ts";
import { guardedBy } from "../../model/txn.ts";
import {
  readKey,
  readOptional,
  readValue,
  writeKeyValue,
  writeOptional,
} from "../../wire/field-codec.ts";
import { readKeyConditions, writeKeyConditions } from "../../wire/txn-codec.ts";
import { onKeys, onLeasedKey, TO_BE_MEMBER, TO_HAVE_LEASES } from "../auth/required-permission.ts";
import { type CommandFamily, done } from "../command-type.ts";
import { executeTxn } from "../txn/execute-txn.ts";
import { txnProblem } from "../txn/validate-txn.ts";
import { leaseIdProblem, putProblem } from "../validate-fields.ts";
import { checkpoint, endLease, executeGrant, expireLeases, putLeased } from "./execute-leases.ts";

export const LEASE_COMMANDS: CommandFamily<LeaseCommand> = {
  "grant-lease": {
    number: 16,
    level: STATE_LEVEL.history,
    write(writer, { lease, ttlMs }) {
      writer.u64BigInt(lease);
      writer.varint(ttlMs);
    },
    read: (reader) => ({ kind: "grant-lease", lease: reader.u64BigInt(), ttlMs: reader.varint() }),
    problem: grantProblem,
    permissions: () => [TO_HAVE_LEASES],
    needsDiskSpace: true,
    execute: executeGrant,
  },
  "end-lease": {
    number: 17,
    level: STATE_LEVEL.history,
    write(writer, { expiredGrant, lease }) {
      writer.u64BigInt(lease);
      writeOptional(writer, expiredGrant);
    },
    read: (reader) => ({
      kind: "end-lease",
      lease: reader.u64BigInt(),
      expiredGrant: readOptional(reader),
    }),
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
    write(writer, { leases }) {
      writer.varint(leases.length);
      for (const { grant, lease } of leases) {
        writer.u64BigInt(lease);
        writer.varint(grant);
      }
    },
    read(reader) {
      const length = readCount(reader, 9, EXPIRED_LEASES_MAX);
      const readLease = () => ({ lease: reader.u64BigInt(), grant: reader.varint() });
      return { kind: "expire-leases", leases: Array.from({ length }, readLease) };
    },
    problem: ({ leases }) => countProblem(leases.length, EXPIRED_LEASES_MAX),
    permissions: () => [TO_BE_MEMBER],
    needsDiskSpace: false,
    execute: expireLeases,
  },
  "checkpoint-leases": {
    number: 18,
    level: STATE_LEVEL.history,
    isStandalone: true,
    write(writer, { leases }) {
      writer.varint(leases.length);
      for (const { grant, lease, remainingMs } of leases) {
        writer.u64BigInt(lease);
        writer.varint(grant);
        writer.varint(remainingMs);
      }
    },
    read: (reader) => ({
      kind: "checkpoint-leases",
      leases: Array.from({ length: readCount(reader, 10, CHECKPOINT_LEASES_MAX) }, () => ({
        lease: reader.u64BigInt(),
        grant: reader.varint(),
        remainingMs: reader.varint(),
      })),
    }),
    problem: ({ leases }) => countProblem(leases.length, CHECKPOINT_LEASES_MAX),
    permissions: () => [TO_BE_MEMBER],
    needsDiskSpace: false,
    execute: (state, counters, command) => done(counters, checkpoint(state, command)),
  },
  "leased-put": {
    number: 19,
    level: STATE_LEVEL.history,
    write: writeLeasedPut,
    read: (reader) => readLeasedPut(reader, () => []),
    variant: {
      isFor: ({ conditions }) => conditions.length > 0,
      number: 28,
      level: STATE_LEVEL.locks,
      write: writeLeasedPut,
      read: (reader) => readLeasedPut(reader, readSomeConditions),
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
    execute(state, counters, command) {
      if (command.conditions.length === 0) return putLeased(state, counters, command);
      // K54: the check comes before anything is granted.
      const checked = executeTxn(state, counters, guardedBy(command));
      const holds = checked.result.kind === "transact" && checked.result.succeeded;
      return holds ? putLeased(state, counters, command) : checked;
    },
  },
};

function writeLeasedPut(writer: ByteWriter, command: LeasedPut): void {
  writeKeyValue(writer, command);
  writer.u64BigInt(command.lease);
  writeOptional(writer, command.ttlMs);
  if (command.conditions.length > 0) writeKeyConditions(writer, command.conditions);
}

function readLeasedPut(reader: ByteReader, readRest: typeof readSomeConditions): LeasedPut {
  return {
    kind: "leased-put",
    key: readKey(reader),
    value: readValue(reader),
    lease: reader.u64BigInt(),
    ttlMs: readOptional(reader),
    conditions: readRest(reader),
  };
}

/** Without any, the command would pass for one of format 4, which older builds can't read. */
function readSomeConditions(reader: ByteReader): LeasedPut["conditions"] {
  const conditions = readKeyConditions(reader);
  if (conditions.length === 0) throw new DecodeError("there must be at least 1 condition, not 0");
  return conditions;
}

function readCount(reader: ByteReader, leaseBytesMin: number, max: number): number {
  const count = reader.count(leaseBytesMin);
  if (count > max) throw new DecodeError(`there must be at most ${max} leases, not ${count}`);
  return count;
}

function grantProblem({ lease, ttlMs }: Omit<GrantLease, "kind">): string | undefined {
  return leaseIdProblem(lease, 0n) ?? ttlProblem(ttlMs);
}

function ttlProblem(ttlMs: number): string | undefined {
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
