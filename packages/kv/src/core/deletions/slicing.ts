/** Decides whether a range may be deleted in slices. */
import type { Command, LeaderStamps, SessionTag } from "../../model/command.ts";
import type { ConsulOperation } from "../../model/consul-command.ts";
import type { Slicing } from "../../model/deletion.ts";
import { type KeyRange, prefixEnd } from "../../model/key-range.ts";
import type { KeyOperation } from "../../model/txn.ts";
import type { AllowedSlicing, PendingState } from "../pending-state.ts";
import { readSpaceUse } from "../space/space-use.ts";

/** Other writes take space too while the slices run, and no slice can be refused. */
const SPACE_MARGIN = 2;

/** The range that a branch deletes, if it does nothing else. */
export function loneRangeOf(branch: readonly KeyOperation[]): KeyRange | undefined {
  const only = branch.length === 1 ? branch[0] : undefined;
  const isLone = only?.kind === "delete" && !only.returnPrevious;
  return isLone && "from" in only.keys ? only.keys : undefined;
}

/** The same for a transaction of Consul. */
export function loneTreeOf(operations: readonly ConsulOperation[]): KeyRange | undefined {
  const only = operations.length === 1 ? operations[0] : undefined;
  return only?.verb === "delete-tree" ? { from: only.key, to: prefixEnd(only.key) } : undefined;
}

/** Whether `Slicing` can make a difference to the command. */
export function mayBeSliced(command: Command): boolean {
  switch (command.kind) {
    case "fenced":
      return mayBeSliced(command.command);
    case "transact":
      return (loneRangeOf(command.success) ?? loneRangeOf(command.failure)) !== undefined;
    case "consul-txn":
      return loneTreeOf(command.operations) !== undefined;
    default:
      return command.kind === "delete-range";
  }
}

/** K195: where the leader has stamped a limit of disk space, only a deletion that easily fits is sliced. */
export function allowSlicing(
  state: PendingState,
  { countedBytes, keysMax }: Slicing,
  stamps: LeaderStamps,
  tag: SessionTag | undefined,
): AllowedSlicing | undefined {
  const { copyingBytesMax } = stamps;
  const isLimited = copyingBytesMax !== undefined;
  const leftBytes = isLimited ? copyingBytesMax - readSpaceUse(state).spentBytes : Infinity;
  if (countedBytes !== undefined && SPACE_MARGIN * countedBytes > leftBytes) return undefined;
  const mustCount = isLimited && countedBytes === undefined;
  const reservedBytes = isLimited ? (countedBytes ?? 0) : 0;
  const { sequence = 0, session = 0 } = tag ?? {};
  return { keysMax, mustCount, reservedBytes, session, sequence };
}
