/** Compares the state that deletes in slices with the one that deletes at once. */
import { inspect } from "node:util";
import {
  type CommandResult,
  decodeStamp,
  encodeResult,
  isSwept,
  listLeaseKeys,
  listLeases,
  readCounters,
  readEvents,
  resultOfDeletion,
  type StateReader,
  type StateRecord,
} from "@caucus/kv";
import { keyText } from "../../kernel/state-image.ts";
import type { Report } from "../../kernel/violation.ts";
import { deferralOf, type SlicedStep } from "../slices/sliced-state.ts";

/** The records that depend on how a revision was cut into parts, or on how far the history has been swept. */
const OWN_RECORDS = /^([belv]|m(counters|deletions)$)/;

/** More leases, or keys, than any simulation has. */
const ROWS_MAX = 1_000;

/**
 * K190, K192, K193: each command gets the answer that it would get if ranges were deleted at once. Once a deletion has
 * ended, its result is kept, and the keys, history, events, leases, locks, quotas and sessions are the same too.
 */
export function likeAtOnce(report: Report): (step: SlicedStep) => void {
  /** What the command that has begun the open deletion must get. */
  let awaited: CommandResult | undefined;
  return ({ after, atOnce, before, command, index, sliced }) => {
    const what = `${command.kind} at entry ${index}`;
    const compare = (found: CommandResult | undefined, wanted: CommandResult | undefined): void => {
      if (!isSameResult(found, wanted))
        report(`${what} gave ${textOf(found)}, not ${textOf(wanted)}`);
    };
    const deferral = deferralOf(sliced.result);
    if (after !== undefined && after.revision !== before?.revision) awaited = atOnce.result;
    if (deferral?.cause === "begun") {
      if (deferral.revision === after?.revision) compare(awaited, atOnce.result);
      else report(`${what} is to wait for revision ${deferral.revision}, which is not open`);
    } else if (command.kind === "continue-deletion") {
      if (sliced.result?.kind !== "done") report(`${what} gave ${textOf(sliced.result)}`);
    } else if (deferral === undefined && command.kind !== "sweep-history") {
      compare(sliced.result, atOnce.result);
    }
    const { compactedRevision } = readCounters(sliced.state).history;
    if (after !== undefined && compactedRevision >= after.revision)
      report(`${what} compacts to ${compactedRevision}, but revision ${after.revision} is open`);
    if (before === undefined || before.revision === after?.revision) return;
    compare(resultOfDeletion(sliced.state, before.revision), awaited);
    const [found, wanted] = [linesOf(sliced.state), linesOf(atOnce.state)];
    const at = [...found, ""].findIndex((line, place) => line !== (wanted[place] ?? ""));
    if (at !== -1) report(`after ${what}, the state has ${found[at]}, not ${wanted[at]}`);
    if (![sliced, atOnce].every(({ state }) => isSwept(readCounters(state).history))) return;
    const [sums, rightSums] = [sumsOf(sliced.state), sumsOf(atOnce.state)];
    if (sums !== rightSums) report(`after ${what}, the history has ${sums}, not ${rightSums}`);
  };
}

export function isSameResult(a: CommandResult | undefined, b: CommandResult | undefined): boolean {
  return (
    a !== undefined && b !== undefined && Buffer.compare(encodeResult(a), encodeResult(b)) === 0
  );
}

/** One line of text. */
export function textOf(value: unknown): string {
  return inspect(value, { breakLength: Number.POSITIVE_INFINITY, compact: true, depth: 5 });
}

/** All that must not depend on slices. */
function linesOf(state: StateReader): readonly string[] {
  const { history, ...counters } = readCounters(state);
  const oldest = history.compactedRevision;
  // The key of a replaced record ends with the revision that has replaced it.
  const isKept = ({ key }: StateRecord): boolean =>
    !OWN_RECORDS.test(keyText(key)) ||
    (keyText(key).startsWith("v") && Buffer.from(key.subarray(-6)).readUIntBE(0, 6) > oldest);
  const records = rowsOf(state, "\0", "\x7f")
    .filter(isKept)
    .map(({ key, value }) => JSON.stringify([keyText(key), keyText(value)]));
  // A lease need not name its only key, but must not name another one.
  const leases = listLeases(state, 0n, ROWS_MAX).map(({ onlyKey, ...lease }) => {
    const keys = listLeaseKeys(state, lease.lease, new Uint8Array(0), ROWS_MAX).map(keyText);
    return `${textOf(lease)} with ${onlyKey ? keyText(onlyKey) : keys}`;
  });
  const stamps = rowsOf(state, "e", "f").map(({ value }) => decodeStamp(value));
  const events = readEvents(state, { revision: 0, part: 0 }, Infinity).flatMap((part, at) => {
    const head = `${part.revision} ${part.elapsedMs} ${JSON.stringify(stamps[at])}`;
    const texts = part.events.map(({ key, ...rest }) => `${keyText(key)} ${JSON.stringify(rest)}`);
    return part.revision < oldest ? [] : texts.map((text) => `the event ${head} ${text}`);
  });
  return [`${JSON.stringify(counters)} compacted to ${oldest}`, ...records, ...leases, ...events];
}

/** Each part of the events has a head, so their own size depends on the slices. */
function sumsOf(state: StateReader): string {
  const { bytes, revisions } = readCounters(state).history;
  const eventBytes = rowsOf(state, "e", "f").reduce((sum, { value }) => sum + value.length, 0);
  return `${revisions} revisions and ${bytes - eventBytes} bytes of replaced records`;
}

function rowsOf(state: StateReader, from: string, to: string): readonly StateRecord[] {
  return state.scan({ from: Buffer.from(from), to: Buffer.from(to), limit: Infinity });
}
