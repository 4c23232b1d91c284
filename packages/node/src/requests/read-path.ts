/** The course of every read: permission, validation, memory, barrier, turn, deletion, query, and the permission again. */

import { CaucusError } from "@caucus/base";
import { type KeyRange, type RequiredPermission, rangeOf, type StateReader } from "@caucus/kv";
import { checkPassed, type Deferral, DeletionInTheWay, openDeletion } from "@caucus/kv/internal";
import type { ReadOptions } from "../api/kv-service.ts";
import { contextOf, type RequestContext } from "../api/request-context.ts";
import type { NodeContext } from "../runtime/node-context.ts";
import type { WorkClass } from "../runtime/time-slices.ts";
import { type Authorizer, checkAnewBy } from "./authorizer.ts";
import { type DeletionWaits, waitedTooLong } from "./deletion-waits.ts";
import type { ReadBarrier } from "./read-barrier.ts";
import { deadlineOf, resultDeadlineOf } from "./request-deadline.ts";

export const ALL_KEYS: KeyRange = { from: new Uint8Array(0), to: undefined };

/** How often a read that waits for a deletion looks whether a leader, or its client, is still there, in ms. */
const LOOK_EVERY_MS = 200;

export interface ReadPathParts
  extends Pick<NodeContext, "clock" | "deadlines" | "signal" | "state"> {
  /** The published `TimeSlices` lacks `runFor`, so `Pick` can't name it. */
  readonly slices: Pick<NodeContext["slices"], "call" | "owe"> & {
    runFor(owner: RequestContext, of: WorkClass, work: () => void): void;
  };
  readonly barrier: Pick<ReadBarrier, "pass">;
  readonly deletionWaits: Pick<DeletionWaits, "wait">;
  readonly knowsLeader: () => boolean;
  /** Throws if the node can't serve requests now. */
  readonly require: (outcome?: "not_applied") => unknown;
}

export interface Read<Result> {
  readonly required: readonly RequiredPermission[];
  /** Whether a local read may go on however old the client's permissions are on this node. */
  readonly needsNoQuorum?: boolean;
  readonly workClass: WorkClass;
  /** @throws CaucusError `invalid_argument` */
  readonly validate?: () => void;
  /** The expected size of the result, if its memory is reserved beforehand. */
  readonly bytes?: () => number;
  /** Whether `query` itself looks for an open deletion, because it reads far fewer keys than `required` names. */
  readonly checksDeletion?: boolean;
  /** Whether `query` honours the `revision` of the options, and `isBefore`. */
  readonly hasPast?: boolean;
  /** Reads the local state, which is then as new as the options ask. With `isBefore`, it reads `stateBefore`. */
  readonly query: (
    context: RequestContext,
    deadlineMs: number,
    isBefore: boolean,
  ) => Result | Promise<Result>;
}

export async function read<Result>(
  parts: ReadPathParts,
  authorizer: Authorizer | undefined,
  options: ReadOptions,
  {
    bytes,
    checksDeletion,
    hasPast,
    needsNoQuorum,
    query,
    required,
    validate,
    workClass,
  }: Read<Result>,
): Promise<Result> {
  const { barrier, clock, deadlines, signal, slices } = parts;
  const context = contextOf(options);

  if (authorizer?.denial(required) !== undefined) {
    const checkedByMs = deadlineOf(clock, context, clock.monotonicMs(), options.timeoutMs);
    await checkAnewBy(deadlines, checkedByMs, authorizer, required);
  }
  validate?.();
  const heldBytes = bytes && context.hold && !signal.aborted ? bytes() : 0;
  const memory = bytes && !signal.aborted ? context.hold?.(heldBytes) : undefined;
  if (memory !== undefined) await memory;

  // Unlike a write, a late read does no harm, so its time starts only now.
  const deadlineMs = deadlineOf(clock, context, clock.monotonicMs(), options.timeoutMs);
  const asked = authorizer && !needsNoQuorum ? authorizer.withRecentPermissions(options) : options;
  const attempt = (isPassed: boolean, isBefore: boolean): Promise<Result> =>
    new Promise<Result>((resolve, reject) => {
      const answer = (): void => {
        try {
          if (workClass === "long") context.check();
          // The node may have stopped while the read waited for its turn.
          parts.require();
          if (!isBefore && !checksDeletion)
            checkKeysPassed(parts.state, required, options, hasPast);
          resolve(query(context, deadlineMs, isBefore));
        } catch (thrown) {
          reject(thrown instanceof DeletionInTheWay ? thrown : CaucusError.from(thrown));
        }
      };
      // Many reads can pass the barrier at once, so each then waits for its turn.
      const begin = (error?: CaucusError): void =>
        error === undefined ? slices.runFor(context, workClass, answer) : reject(error);
      if (isPassed) begin();
      else barrier.pass(asked, context, deadlineMs, begin);
    });
  let result: Result;
  for (let isRepeated = false, isBefore = false; ; isRepeated = true) {
    try {
      result = await attempt(isRepeated, isBefore);
      break;
    } catch (thrown) {
      if (!(thrown instanceof DeletionInTheWay)) throw thrown;
      const mayGoBack = hasPast === true && !isBefore && allowsOldState(options);
      const wait = { bytes: heldBytes, deadlineMs, mayGoBack };
      isBefore = await awaitDeletion(parts, thrown.deferral, options, wait);
    }
  }

  // The barrier may have brought this node up to date, so this check is the one that counts.
  authorizer?.check(required);
  authorizer?.used?.({ demands: required, isWrite: false });
  return result;
}

/**
 * N350: the permissions of a read name the keys that it touches. Transactions, and the keys of leases, are checked
 * as they are read.
 * @throws DeletionInTheWay
 */
function checkKeysPassed(
  state: StateReader,
  required: readonly RequiredPermission[],
  options: ReadOptions,
  hasPast = false,
): void {
  if (openDeletion(state) === undefined) return;
  const revision = hasPast ? options.revision : undefined;
  if (options.needsAllKeys === true) checkPassed(state, ALL_KEYS, revision);
  for (const each of required)
    if (each.kind === "keys") checkPassed(state, rangeOf(each.keys), revision);
}

function allowsOldState({ consistency, maxStaleMs, revision }: ReadOptions): boolean {
  return consistency === "local" && maxStaleMs === undefined && revision === undefined;
}

/**
 * Resolves with false once the deletion has passed the keys. N353: without a leader it can't, so a read that may go
 * back gets true then.
 * @throws CaucusError `timeout`, `overloaded` or `unavailable`
 */
async function awaitDeletion(
  { clock, deletionWaits, knowsLeader, require }: ReadPathParts,
  deferral: Deferral,
  options: ReadOptions,
  { bytes, deadlineMs, mayGoBack }: { bytes: number; deadlineMs: number; mayGoBack: boolean },
): Promise<boolean> {
  // A backup would otherwise fail beside every deletion that takes more than a few seconds.
  const isLong = options.needsAllKeys === true;
  const endMs = isLong ? resultDeadlineOf(clock, options, deadlineMs) : deadlineMs;
  for (;;) {
    require();
    if (mayGoBack && !knowsLeader()) return true;
    const nowMs = clock.monotonicMs();
    if (nowMs >= endMs) throw waitedTooLong(deferral);
    if (isLong) options.context?.check();
    const untilMs = mayGoBack || isLong ? Math.min(endMs, nowMs + LOOK_EVERY_MS) : endMs;
    if (await deletionWaits.wait(deferral, bytes, untilMs)) return false;
  }
}
