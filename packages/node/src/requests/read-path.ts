/** The course of every read: permission, validation, barrier, turn, deletion, query with its memory, and the permission again. */

import { CaucusError, type WorkClass } from "@caucus/base";
import {
  COMMAND_BYTES_MAX,
  type Deferral,
  DeletionInTheWay,
  type KeyRange,
  type RequiredPermission,
  type StateReader,
} from "@caucus/kv";
import { contextOf, type RequestContext } from "../api/request-context.ts";
import type { ReadOptions } from "../api/request-options.ts";
import { GUARD, GUARD_BEFORE, type Guard } from "../replica/state-reads.ts";
import type { NodeContext } from "../runtime/node-context.ts";
import { type Authorizer, checkAnewBy } from "./authorizer.ts";
import { type DeletionWaits, waitedTooLong } from "./deletion-waits.ts";
import type { ReadBarrier } from "./read-barrier.ts";
import { deadlineOf, resultDeadlineOf } from "./request-deadline.ts";

export const ALL_KEYS: KeyRange = { from: new Uint8Array(0), to: undefined };

/** How often a read that waits for a deletion looks whether a leader, or its client, is still there, in ms. */
const LOOK_EVERY_MS = 200;

export interface ReadPathParts
  extends Pick<NodeContext, "clock" | "deadlines" | "signal" | "state"> {
  readonly slices: Pick<NodeContext["slices"], "call" | "callFor" | "owe" | "runFor">;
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
  /** Whether it waits for an open deletion for as long as the caller of that would. */
  readonly isPatient?: boolean;
  /**
   * Reads `state`, which is then as new as the options ask. N350: if it touches what an open deletion has yet to pass,
   * it is ended, and called again later.
   */
  readonly query: (state: StateReader, scope: QueryScope) => Result | Promise<Result>;
}

export interface QueryScope {
  readonly context: RequestContext;
  readonly deadlineMs: number;
  readonly guard: Guard;
  /** H29: call it with all that the query holds. If there is no memory, it ends the query, which is called again later. */
  readonly reserve: (bytes: number) => void;
}

/** A query holds nothing while it waits for memory, or those that do could wait for each other. */
class Shortage extends Error {
  readonly held: Promise<void>;

  constructor(held: Promise<void>) {
    super("the read has to wait for memory");
    this.held = held;
  }
}

export async function read<Result>(
  parts: ReadPathParts,
  authorizer: Authorizer | undefined,
  options: ReadOptions,
  { isPatient = false, needsNoQuorum, query, required, validate, workClass }: Read<Result>,
): Promise<Result> {
  const { barrier, clock, deadlines, slices } = parts;
  const context = contextOf(options);

  if (authorizer?.denial(required) !== undefined) {
    const checkedByMs = deadlineOf(clock, context, clock.monotonicMs(), options.timeoutMs);
    await checkAnewBy(deadlines, checkedByMs, authorizer, required);
  }
  validate?.();
  let reservedBytes = 0;
  const reserve = (bytes: number): void => {
    if (bytes <= reservedBytes) return;
    // It reserves ahead, so that a query which grows is not ended at each step.
    reservedBytes = bytes > COMMAND_BYTES_MAX ? 2 * bytes : Math.min(4 * bytes, COMMAND_BYTES_MAX);
    const held = context.hold?.(reservedBytes);
    if (held !== undefined) throw new Shortage(held);
  };

  // Unlike a write, a late read does no harm, so its time starts only now, and again once it has memory.
  let deadlineMs = deadlineOf(clock, context, clock.monotonicMs(), options.timeoutMs);
  const asked = authorizer && !needsNoQuorum ? authorizer.withRecentPermissions(options) : options;
  const attempt = (isPassed: boolean, guard: Guard): Promise<Result> =>
    new Promise<Result>((resolve, reject) => {
      const answer = (): void => {
        try {
          if (workClass === "long") context.check();
          // The node may have stopped while the read waited for its turn.
          parts.require();
          resolve(query(guard(parts.state), { context, deadlineMs, guard, reserve }));
        } catch (thrown) {
          reject(thrown);
        }
      };
      // Many reads can pass the barrier at once, so each then waits for its turn.
      const begin = (error?: CaucusError): void =>
        error === undefined ? slices.runFor(context, workClass, answer) : reject(error);
      if (isPassed) begin();
      else barrier.pass(asked, context, deadlineMs, begin);
    });
  let result: Result;
  for (let isPassed = false, guard = GUARD; ;) {
    try {
      result = await attempt(isPassed, guard);
      break;
    } catch (thrown) {
      // A later turn of the query has wrapped its error already.
      const error = CaucusError.from(thrown);
      isPassed = !(error.cause instanceof Shortage);
      if (error.cause instanceof Shortage) {
        await error.cause.held;
        deadlineMs = deadlineOf(clock, context, clock.monotonicMs(), options.timeoutMs);
        continue;
      }
      if (!(error.cause instanceof DeletionInTheWay)) throw error;
      const mayGoBack = guard === GUARD && allowsOldState(options);
      // A read that waits has no response yet, and leaves that memory to others.
      if (reservedBytes > 0) context.giveBack?.();
      reservedBytes = 0;
      const wait = { deadlineMs, isPatient, mayGoBack };
      guard = await awaitDeletion(parts, error.cause.deferral, options, wait);
    }
  }

  // The barrier may have brought this node up to date, so this check is the one that counts.
  authorizer?.check(required);
  authorizer?.used?.({ demands: required, isWrite: false });
  return result;
}

interface DeletionWait {
  readonly deadlineMs: number;
  readonly isPatient: boolean;
  readonly mayGoBack: boolean;
}

function allowsOldState({ consistency, maxStaleMs, revision }: ReadOptions): boolean {
  return consistency === "local" && maxStaleMs === undefined && revision === undefined;
}

/**
 * Resolves once the deletion has passed the keys, with the guard of the next attempt. N353: without a leader it can't,
 * so a read that may go back then sees the state before it.
 * @throws CaucusError `timeout`, `overloaded` or `unavailable`
 */
async function awaitDeletion(
  { clock, deletionWaits, knowsLeader, require }: ReadPathParts,
  deferral: Deferral,
  options: ReadOptions,
  { deadlineMs, isPatient, mayGoBack }: DeletionWait,
): Promise<Guard> {
  const endMs = isPatient ? resultDeadlineOf(clock, options, deadlineMs) : deadlineMs;
  for (;;) {
    require();
    if (mayGoBack && !knowsLeader()) return GUARD_BEFORE;
    const nowMs = clock.monotonicMs();
    if (nowMs >= endMs) throw waitedTooLong(deferral);
    if (isPatient) options.context?.check();
    const untilMs = mayGoBack || isPatient ? Math.min(endMs, nowMs + LOOK_EVERY_MS) : endMs;
    if (await deletionWaits.wait(deferral, 0, untilMs)) return GUARD;
  }
}
