/** Keeps programs of Caucus 0.1.0 and 0.2.0 working. */

import type { RequiredPermission } from "./core/auth/required-permission.ts";
import { decodeCommand, type TaggedCommand } from "./core/command-codec.ts";
import { needsDiskSpace } from "./core/commands.ts";
import { type KeyPage, type ListQuery, listRecords as list } from "./core/keys/query.ts";
import type { Command, LegacyTxn } from "./model/command.ts";
import { compareBytes, keyAfter, prefixEnd } from "./model/key-range.ts";
import type { StateCounters } from "./model/state-records.ts";
import type { StateReader } from "./model/state-store.ts";
import type { KeyOperation, Txn } from "./model/txn.ts";
import { type OpenedEnvelope, openEnvelope, wrapCommand as wrap } from "./wire/envelope-codec.ts";

export {
  /** @deprecated Use `readStoredConfiguration`. */
  readStoredConfiguration as readConfiguration,
  /** @deprecated Use `writeStoredConfiguration`. */
  writeStoredConfiguration as writeConfiguration,
} from "./core/state-meta.ts";
export {
  /** @deprecated Use `NODE_ADDRESS_BYTES_MAX`. */
  NODE_ADDRESS_BYTES_MAX as ADDRESS_BYTES_MAX,
} from "./model/command.ts";

type Stamps = OpenedEnvelope["stamps"];

/** @deprecated Use `StateCounters`. */
export type Counters = StateCounters;

/** @deprecated Use `openEnvelope`, then `decodeCommand`. */
export function decodeEnvelope(bytes: Uint8Array): Stamps & TaggedCommand {
  const { command, stamps } = openEnvelope(bytes);
  return { ...stamps, ...decodeCommand(command) };
}

/** Makes the log entry for an encoded command. A number in place of the stamps is deprecated. */
export function wrapCommand(
  command: Uint8Array,
  stamps: Partial<Stamps> | number,
  principal?: Uint8Array,
): Uint8Array {
  return wrap(command, typeof stamps === "number" ? { leaderTimeMs: stamps } : stamps, principal);
}

/** @deprecated Use `ListQuery`, with `from` and `to`. */
interface PrefixQuery {
  readonly prefix: Uint8Array;
  readonly after?: Uint8Array | undefined;
  readonly limit: number;
}

/** Returns a page of keys. `more` is deprecated: use `next`. */
export function listRecords(
  reader: StateReader,
  query: ListQuery | PrefixQuery,
): KeyPage & { readonly more?: boolean } {
  if ("from" in query) return list(reader, query);
  const { after, limit, prefix } = query;
  const from = after !== undefined && compareBytes(after, prefix) >= 0 ? keyAfter(after) : prefix;
  const page = list(reader, { from, to: prefixEnd(prefix), limit });
  return { ...page, more: page.next !== undefined };
}

/** @deprecated Use `LegacyTxn`. */
export type Transaction = LegacyTxn;
/** @deprecated Use `Txn`. */
export type Transact = Txn;
/** @deprecated Use `RequiredPermission`. */
export type Demand = RequiredPermission;

export {
  /** @deprecated Use `encodedCommandProblem`. */
  encodedCommandProblem as objectionToCommand,
} from "./core/command-codec.ts";
export {
  /** @deprecated Use `requiredPermissions`. */
  requiredPermissions as demandsOf,
} from "./core/commands.ts";

/** @deprecated Use `needsDiskSpace`. */
export function needsRoom(command: Command | KeyOperation): boolean {
  return command.kind !== "get" && needsDiskSpace(command as Command);
}
