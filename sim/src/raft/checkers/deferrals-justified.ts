/** A build that defers every command would never give a wrong answer, so each deferral needs a reason. */
import {
  type Command,
  type KeyEntry,
  type KeyRange,
  listRecords,
  type OpenDeletion,
  prefixEnd,
  rangeOf,
  readLease,
  readLock,
  readQuotas,
  readSpaceUse,
  requiredPermissions,
  type StateReader,
} from "@caucus/kv";
import { keyText } from "../../kernel/state-image.ts";
import type { Report } from "../../kernel/violation.ts";
import { deferralOf, isAhead, type SlicedStep } from "../slices/sliced-state.ts";

/** More keys than any simulation has. */
const KEYS_MAX = 1_000;

/** Why a command must wait for the open deletion. */
export type Reason = "key" | "lease" | "lock" | "quota" | "compaction" | "second deletion";

/**
 * K191, K194, K195: a command waits only if it depends on what the open deletion has yet to pass. Under a limit of disk
 * space, a deletion begins only if it was counted, and fits twice.
 */
export function deferralsJustified(report: Report): (step: SlicedStep) => void {
  return (step) => {
    const objection = objectionTo(step);
    if (objection !== undefined) report(`${step.command.kind} at entry ${step.index} ${objection}`);
  };
}

function objectionTo(step: SlicedStep): string | undefined {
  const { after, before, sliced, slicing, stamps } = step;
  const deferral = deferralOf(sliced.result);
  const { copyingBytesMax } = stamps;
  const countedBytes = slicing?.countedBytes;
  if (deferral?.cause === "touches") {
    if (!touches(before, deferral.keys)) return "is to wait for keys that no deletion has to pass";
    return reasonOf(step)
      ? undefined
      : `is deferred, but independent of revision ${before?.revision}`;
  }
  if (deferral?.cause === "uncounted") {
    const isNeeded = copyingBytesMax !== undefined && countedBytes === undefined && isLarge(step);
    return isNeeded ? undefined : "is to be counted for no reason";
  }
  if (before !== undefined || after === undefined) return undefined;
  if (!isLarge(step)) return "is sliced, but small";
  if (copyingBytesMax === undefined) return undefined;
  // The deletion has spent its count, and as much must be left.
  const leftBytes = copyingBytesMax - readSpaceUse(sliced.state).spentBytes;
  const fits = countedBytes !== undefined && countedBytes <= leftBytes;
  return fits
    ? undefined
    : `is sliced with a count of ${countedBytes} bytes, and ${leftBytes} left`;
}

/** Call this for a deferred command, which has left the state as it was. Judges by the keys that it names. */
export function reasonOf(step: SlicedStep): Reason | undefined {
  const { before, command, sliced, stamps } = step;
  const { state } = sliced;
  if (before === undefined) return undefined;
  const inner = command.kind === "fenced" ? command.command : command;
  if (command.kind === "fenced") {
    const { holder } = readLock(state, command.lock);
    const isDeleted = holder !== undefined && isAhead(before, keyText(holder.key));
    // The deleted holder itself is refused at once.
    if (isDeleted) return holder.record.createRevision === command.token ? undefined : "lock";
  }
  const named = rangesOf(inner);
  if (named.some((range) => touches(before, range))) return "lock" in inner ? "lock" : "key";
  if (dependsOnLease(state, before, inner)) return "lease";
  if (inner.kind === "compact") return inner.revision >= before.revision ? "compaction" : undefined;
  if (inner.kind === "set-quota") return touches(before, under(inner.prefix)) ? "quota" : undefined;
  if (isLarge(step)) return "second deletion";
  const written = rangesOf(inner, "write").length + Number(inner.kind === "acquire-lock");
  const isAtQuota = readQuotas(state).some(
    ({ keys, keysMax, prefix }) =>
      written > 0 && keys + written > keysMax && touches(before, under(prefix)),
  );
  if (isAtQuota) return "quota";
  // K151: a deletion that does not fit on the disks would compact the history.
  return stamps.compactingBytesMax !== undefined && rangesOf(inner, "delete").length > 0
    ? "compaction"
    : undefined;
}

/** A lease that ends takes its keys along, and a disposable one ends with its key. */
function dependsOnLease(state: StateReader, { rest }: OpenDeletion, command: Command): boolean {
  const losing = new Set(entriesIn(state, rest).map(({ record }) => record.lease));
  if (command.kind === "end-lease") return losing.has(command.lease);
  if (command.kind === "expire-leases")
    return command.leases.some(({ lease }) => losing.has(lease));
  return requiredPermissions(command).some(
    (each) =>
      each.kind === "lease" &&
      losing.has(each.lease) &&
      readLease(state, each.lease)?.isDisposable === true,
  );
}

/** Whether the entry allows slices, and a range that it deletes has too many keys for one step. */
function isLarge({ command, sliced, slicing }: SlicedStep): boolean {
  return rangesOf(command, "delete").some(
    (range) => slicing !== undefined && entriesIn(sliced.state, range).length > slicing.keysMax,
  );
}

function rangesOf(command: Command, verb?: "write" | "delete"): readonly KeyRange[] {
  return requiredPermissions(command).flatMap((each) =>
    each.kind === "keys" && (verb ?? each.verb) === each.verb ? [rangeOf(each.keys)] : [],
  );
}

function touches(deletion: OpenDeletion | undefined, { from, to }: KeyRange): boolean {
  return isAhead(deletion, keyText(from), to === undefined ? "\u0100" : keyText(to));
}

function under(prefix: Uint8Array): KeyRange {
  return { from: prefix, to: prefixEnd(prefix) };
}

function entriesIn(state: StateReader, range: KeyRange): readonly KeyEntry[] {
  return listRecords(state, { ...range, limit: KEYS_MAX }).entries;
}
