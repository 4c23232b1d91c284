/**
 * The reference deletes every range at once. This is its twin, which applies the same entries as they are, in
 * slices. The reference takes only one thing from it: which commands were deferred, and so have not happened.
 */
import {
  AS_MEMBER,
  applyEnvelope,
  type Command,
  type CommandResult,
  type Deferral,
  decodeCommand,
  encodeCommand,
  type LeaderStamps,
  type OpenDeletion,
  openDeletion,
  openEnvelope,
  PendingState,
  type Slicing,
  spendSpace,
  wrapCommand,
} from "@caucus/kv";
import type { Entry, LogIndex } from "@caucus/raft";
import { keyText, type StateImage } from "../../kernel/state-image.ts";
import { REAL_THRESHOLDS, withThresholds } from "../../kernel/thresholds.ts";

/** What one entry has done, with slices and without. */
export interface SlicedStep {
  readonly index: LogIndex;
  readonly command: Command;
  readonly slicing: Slicing | undefined;
  readonly stamps: LeaderStamps;
  /** The deletion that was open before the entry, and the one that is open after it. */
  readonly before: OpenDeletion | undefined;
  readonly after: OpenDeletion | undefined;
  readonly sliced: Side;
  readonly atOnce: Side;
}

export interface Side {
  /** Undefined if the entry would stop a node. */
  readonly result: CommandResult | undefined;
  /** The state after the entry, until the next one is applied. */
  readonly state: StateImage;
}

/** With no deletion open, this changes nothing, but lets the time of its entry pass. */
const NOTHING: Uint8Array = encodeCommand({ kind: "continue-deletion", keysMax: 1 });

export class SlicedState {
  readonly #atOnce: StateImage;
  /** Undefined until an entry allows slices. */
  #sliced: StateImage | undefined;

  constructor(atOnce: StateImage) {
    this.#atOnce = atOnce;
  }

  /** Applies a command to both states. Returns undefined while there is only one. */
  apply({ data, index }: Entry): SlicedStep | undefined {
    const { command: bytes, principal, stamps } = openEnvelope(data);
    const { command, session, slicing } = decodeCommand(bytes);
    if (slicing !== undefined) this.#sliced ??= this.#atOnce.clone();
    if (this.#sliced === undefined) return void applyTo(this.#atOnce, data);
    const before = openDeletion(this.#sliced);
    const sliced = applyTo(this.#sliced, data);
    const cause = deferralOf(sliced.result)?.cause;
    // K193: a deletion that has begun is never refused, and takes no account of the stamp.
    const { dateMs, elapsedMs, leaderTimeMs } = stamps;
    const times = { dateMs, elapsedMs, leaderTimeMs };
    const plain =
      cause === undefined || cause === "begun"
        ? wrapCommand(encodeCommand(command, session), cause ? times : stamps, principal)
        : wrapCommand(NOTHING, times, AS_MEMBER);
    const isChanged = cause !== undefined || slicing !== undefined;
    // Below state level 14, the entry is refused for its format.
    const atOnce = applyTo(this.#atOnce, isChanged && !isTooNew(sliced) ? plain : data);
    const after = openDeletion(this.#sliced);
    if (before === undefined && after !== undefined && stamps.copyingBytesMax !== undefined) {
      // K195: later entries under a stamp have that much less.
      const spending = new PendingState(this.#atOnce);
      spendSpace(spending, slicing?.countedBytes ?? 0);
      this.#atOnce.write(spending.changes());
    }
    return { index, command, slicing, stamps, before, after, sliced, atOnce };
  }
}

function applyTo(state: StateImage, data: Uint8Array): Side {
  const pending = new PendingState(state);
  // Under low thresholds, the reference would share the bugs of the algorithms that it judges.
  const outcome = withThresholds(REAL_THRESHOLDS, () => applyEnvelope(pending, data));
  state.write(pending.changes());
  return { result: outcome.kind === "applied" ? outcome.result : undefined, state };
}

function isTooNew({ result }: Side): boolean {
  return result?.kind === "refused" && result.reason === "state-level";
}

export function deferralOf(result: CommandResult | undefined): Deferral | undefined {
  return result?.kind === "deferred" ? result.deferral : undefined;
}

/** Whether the deletion has yet to pass a key of [from, to). Without `to`, only the key `from` is meant. */
export function isAhead(
  deletion: OpenDeletion | undefined,
  from: string,
  to = `${from}\0`,
): boolean {
  if (deletion === undefined) return false;
  const { rest } = deletion;
  return to > keyText(rest.from) && (rest.to === undefined || from < keyText(rest.to));
}
