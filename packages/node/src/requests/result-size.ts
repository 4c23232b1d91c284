import {
  COMMAND_BYTES_MAX,
  type Command,
  type CommandResult,
  findPage,
  type KeyOperation,
  type KeySelection,
  partsWithin,
  prefixEnd,
  type RestrictedTxn,
  type StateReader,
  valueBytesOf,
} from "@caucus/kv";
import { LIST_LIMIT_MAX } from "../replica/state-reads.ts";

/** After this many ranges, or a full page, looking costs more than reserving the most. */
const RANGES_MAX = 4;

/** What a decoded record takes besides its key and value. */
export const ENTRY_BYTES = 400;

interface Returned {
  readonly keys: KeySelection;
  readonly limit?: number;
  readonly keysOnly?: boolean;
  readonly revision?: number | undefined;
}

/**
 * About how many bytes of records the result of a command would have if it were applied now. Both
 * branches of a transaction count.
 */
export function expectedResultBytes(state: StateReader, command: Command): number {
  let [bytes, ranges] = [0, 0];
  for (const { keys, keysOnly = false, limit = 0, revision } of returnedBy(command)) {
    if (revision !== undefined && !keysOnly) return COMMAND_BYTES_MAX;
    if ("key" in keys) bytes += keysOnly ? 0 : valueBytesOf(state, keys.key);
    else {
      const most = Math.min(limit || LIST_LIMIT_MAX, LIST_LIMIT_MAX);
      if (++ranges > RANGES_MAX) return COMMAND_BYTES_MAX;
      // This reads no large value.
      const { found, next } = findPage(state, {
        from: keys.from,
        to: keys.to,
        limit: most,
        keysOnly,
      });
      if (next && found.length !== limit) return COMMAND_BYTES_MAX;
      for (const { key, stored } of found)
        bytes += ENTRY_BYTES + key.length + (keysOnly ? 0 : stored.valueBytes);
    }
    if (bytes >= COMMAND_BYTES_MAX) return COMMAND_BYTES_MAX;
  }
  return bytes;
}

/** The same for the result that the command has had, which writes in between can have made far larger. */
export function resultBytesOf(command: Command, result: CommandResult): number {
  return returnedBy(command).length === 0 ? 0 : bytesWithin(result);
}

function bytesWithin(value: unknown): number {
  if (value instanceof Uint8Array) return value.length;
  if (typeof value !== "object" || value === null) return 0;
  return Object.values(value).reduce((sum: number, part) => sum + bytesWithin(part), 0);
}

function returnedBy(command: Command): readonly Returned[] {
  if (command.kind === "transact") return returnedByOperation(command);
  if (command.kind === "get-and-set" || command.kind === "compare-and-set")
    return [{ keys: command }];
  if (command.kind === "transaction" && command.returnPrevious)
    return [...command.then, ...command.otherwise].map((keys) => ({ keys }));
  if (command.kind !== "consul-txn") return [];
  const { operations, readable } = command as RestrictedTxn;
  return operations
    .filter(({ verb }) => verb.startsWith("get"))
    .flatMap(({ key, verb }): readonly KeySelection[] =>
      verb === "get-tree"
        ? partsWithin(readable, { from: key, to: prefixEnd(key) }).slice(0, RANGES_MAX + 1)
        : [{ key }],
    )
    .map((keys) => ({ keys }));
}

function returnedByOperation(operation: KeyOperation): readonly Returned[] {
  if (operation.kind === "transact")
    return [...operation.success, ...operation.failure].flatMap(returnedByOperation);
  if (operation.kind === "get") {
    const { keys, limit, returns, revision } = operation;
    return returns === "count" ? [] : [{ keys, limit, revision, keysOnly: returns === "keys" }];
  }
  if (!operation.returnPrevious) return [];
  return [{ keys: operation.kind === "put" ? operation : operation.keys }];
}
