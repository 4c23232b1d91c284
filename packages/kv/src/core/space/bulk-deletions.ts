/** The commands that can delete many keys. docs/design/storage.md lists all whose effects exceed their size. */
import type { Steps } from "@caucus/base";
import type { Command } from "../../model/command.ts";
import { leaseOfSession } from "../../model/consul-command.ts";
import { dataKey, userKey } from "../../model/key-layout.ts";
import type { KeySelection } from "../../model/key-range.ts";
import {
  heldBytes,
  type PointReader,
  type StateReader,
  type StateRecord,
} from "../../model/state-store.ts";
import type { KeyOperation } from "../../model/txn.ts";
import { decodeStoredRecord } from "../../wire/record-codec.ts";
import { keysOfLease } from "../auth/leased-keys.ts";
import { keysOf } from "../consul/execute-consul-txn.ts";
import { readConsulHead } from "../consul/session-records.ts";
import { findRows } from "../keys/find-keys.ts";
import { readLease } from "../leases/lease-records.ts";
import { ENTRY_COMMANDS } from "../registry/entry-command.ts";
import { INSTANCE_COMMANDS } from "../registry/instance-commands.ts";
import { NODE_COMMANDS } from "../registry/node-commands.ts";
import { type SpaceMeter, UNMETERED_KEYS } from "./space-meter.ts";

type Target = KeySelection | { readonly lease: bigint };

/** A change of the registry ends the sessions of Consul that depend on a lost check or node. */
export function mayEndSessions({ kind }: Command): boolean {
  return kind in NODE_COMMANDS || kind in INSTANCE_COMMANDS || kind in ENTRY_COMMANDS;
}

/** Whether the command may delete or release more keys than are always allowed. */
export function isBulkDeletion(state: PointReader, command: Command): boolean {
  if (mayEndSessions(command)) return readConsulHead(state).heldKeys > UNMETERED_KEYS;
  let keys = 0;
  for (const target of targetsOf(command)) {
    if ("from" in target) return true;
    keys += "key" in target ? 1 : (readLease(state, target.lease)?.keys ?? 0);
    if (keys > UNMETERED_KEYS) return true;
  }
  return false;
}

/**
 * Counts what any branch of the command would delete, without executing it, until the meter is
 * exceeded. The state may change between the steps.
 */
export function* estimateDeletion(
  state: StateReader,
  command: Command,
  meter: SpaceMeter,
): Steps<void> {
  for (const target of targetsOf(command)) {
    for (const { key, value } of rowsOf(state, target)) {
      const { consul, lease } = decodeStoredRecord(value);
      meter.count(userKey(key), lease !== 0n || Boolean(consul?.holder), value.length);
      if (meter.isExceeded) return;
      yield heldBytes(key, value);
    }
  }
}

function* rowsOf(state: StateReader, target: Target): Generator<StateRecord, undefined> {
  if ("from" in target) return yield* findRows(state, target);
  for (const name of "key" in target ? [target.key] : keysOfLease(state, target.lease)) {
    const key = dataKey(name);
    const value = state.get(key);
    if (value !== undefined) yield { key, value };
  }
  return undefined;
}

function targetsOf(command: Command | KeyOperation): readonly Target[] {
  switch (command.kind) {
    case "delete":
      return ["keys" in command ? command.keys : command];
    case "delete-range":
    case "end-lease":
      return [command];
    case "expire-leases":
      return command.leases;
    case "destroy-consul-session":
      return [{ lease: leaseOfSession(command.id) }];
    case "consul-txn":
      return command.operations.filter(({ verb }) => verb.startsWith("delete")).map(keysOf);
    case "transact":
      return [...command.success, ...command.failure].flatMap(targetsOf);
    case "transaction":
      return [...command.then, ...command.otherwise].flatMap(targetsOf);
    case "batch":
      return command.operations.flatMap(targetsOf);
    case "fenced":
      return targetsOf(command.command);
    default:
      return [];
  }
}
