/**
 * Applies one committed command. The result depends only on the state and the entry's bytes, so all
 * replicas stay identical. Every check that can refuse a command runs before its first change.
 */

import { DecodeError, finishSteps, type Steps } from "@caucus/base";
import type { LeaderStamps } from "../model/command.ts";
import type { CommandResult } from "../model/result.ts";
import type { Principal } from "../model/rights.ts";
import { KNOWN_STATE_LEVEL, STATE_LEVEL } from "../model/state-level.ts";
import type { StateCounters } from "../model/state-records.ts";
import { openEnvelope } from "../wire/envelope-codec.ts";
import { NewerFormatError } from "../wire/field-codec.ts";
import { decodePrincipal } from "../wire/principal-codec.ts";
import { fingerprint } from "../wire/session-codec.ts";
import { authorize } from "./auth/authorize.ts";
import { permissionsOf } from "./auth/permissions.ts";
import { commandBody, decodeCommand, levelOfCommand, type TaggedCommand } from "./command-codec.ts";
import type { Executed, Execution } from "./command-type.ts";
import { isGuarded, requiredPermissions, validateCommand, validateSessionTag } from "./commands.ts";
import { executeGuarded } from "./deletions/deletion-guard.ts";
import { allowSlicing } from "./deletions/slicing.ts";
import { dropDates } from "./history/revision-dates.ts";
import { describeUnknownLevel, whatHoldsLevel } from "./level-commands.ts";
import { levelOfPrincipal } from "./newer-content.ts";
import type { PendingState } from "./pending-state.ts";
import { advanceTime } from "./replicated-time.ts";
import { admit, remember, sweepSessions } from "./sessions.ts";
import { executeWithinSpace } from "./space/within-space.ts";

/**
 * `stop`: a newer version wrote the entry or the state, or the state is damaged. Continuing would
 * make this replica diverge, so the node must stop and must not write the pending state.
 */
export type ApplyOutcome =
  | { readonly kind: "applied"; readonly result: CommandResult }
  | { readonly kind: "stop"; readonly message: string };

/**
 * Applies the data of one command entry to `state`. `knownLevel` is the newest state level that
 * this node supports. Never throws DecodeError.
 */
export function applyEnvelope(
  state: PendingState,
  bytes: Uint8Array,
  knownLevel: number = KNOWN_STATE_LEVEL,
): ApplyOutcome {
  const begun = beginApply(state, bytes, knownLevel);
  return "kind" in begun ? begun : finishSteps(begun);
}

/**
 * K116: like {@link applyEnvelope}, but a command that can reach many keys returns steps. Until the last
 * one, nobody else may use `state` or change the reader below it.
 */
export function beginApply(
  state: PendingState,
  bytes: Uint8Array,
  knownLevel: number,
): ApplyOutcome | Steps<ApplyOutcome> {
  try {
    const before = state.counters;
    const decoded = decodeCommitted(bytes, before.level);
    return decoded.kind === "entry" ? applyDecoded(state, before, decoded, knownLevel) : decoded;
  } catch (error) {
    return stopIfDamaged(error);
  }
}

function* concludeInSteps(
  steps: Steps<Executed>,
  conclude: (executed: Executed) => ApplyOutcome,
): Steps<ApplyOutcome> {
  try {
    return conclude(yield* steps);
  } catch (error) {
    return stopIfDamaged(error);
  }
}

function stopIfDamaged(error: unknown): ApplyOutcome {
  if (!(error instanceof DecodeError)) throw error;
  return { kind: "stop", message: `a state record can't be decoded: ${error.message}` };
}

interface DecodedEntry {
  readonly kind: "entry";
  readonly stamps: LeaderStamps;
  readonly principal: Principal | undefined;
  readonly tagged: TaggedCommand;
  /** The encoded command. */
  readonly bytes: Uint8Array;
}

/**
 * K8: every replica refuses bytes that no version can decode, and changes nothing. K30: every
 * replica also refuses a command that needs a higher level than the state has, even if its build
 * knows that level.
 */
function decodeCommitted(bytes: Uint8Array, level: number): DecodedEntry | ApplyOutcome {
  try {
    const { command, principal: named, stamps } = openEnvelope(bytes);
    const needed = levelOfCommand(command);
    if (needed > level) {
      return refused(
        "state-level",
        `the command needs state level ${needed}, but the cluster is at level ${level}`,
      );
    }
    const principal =
      level < STATE_LEVEL.rights || named === undefined ? undefined : decodePrincipal(named);
    if (principal !== undefined && level < levelOfPrincipal(principal))
      throw new DecodeError("a principal is of a later state level");
    return { kind: "entry", stamps, principal, tagged: decodeCommand(command), bytes: command };
  } catch (error) {
    if (error instanceof NewerFormatError) return { kind: "stop", message: error.message };
    if (error instanceof DecodeError) {
      return refused("invalid", `the command can't be decoded: ${error.message}`);
    }
    throw error;
  }
}

function applyDecoded(
  state: PendingState,
  before: StateCounters,
  { bytes, principal, stamps, tagged }: DecodedEntry,
  knownLevel: number,
): ApplyOutcome | Steps<ApplyOutcome> {
  const { command, session: tag, slicing } = tagged;
  const counters = sweepSessions(state, advanceTime(before, stamps));
  if (counters.dateMs < before.dateMs) dropDates(state, counters);
  const problem =
    validateCommand(command, before.level) ??
    (tag === undefined ? undefined : validateSessionTag(tag, command));
  if (problem !== undefined) {
    finish(state, before, counters);
    return refused("invalid", problem);
  }
  // This comes before the session is asked, whose answers are only for those who may still ask.
  const required = requiredPermissions(command, tag);
  const view = { state, auth: counters.auth, dateMs: counters.dateMs };
  const denial = authorize(view, principal, required);
  if (denial !== undefined) {
    finish(state, before, counters);
    return { kind: "applied", result: denial };
  }
  if (command.kind === "raise-state-level" && command.level > knownLevel) {
    // If a member does not know the new level yet, every build refuses the command below instead.
    if (whatHoldsLevel(state, counters, command) === undefined) {
      return { kind: "stop", message: describeUnknownLevel(command.level, knownLevel) };
    }
  }
  const isCompared = tag !== undefined && counters.level >= STATE_LEVEL.history;
  const request = isCompared ? fingerprint(commandBody(bytes)) : 0;
  const decision = tag && admit(state, counters, tag, request);
  if (decision?.kind === "answer") {
    finish(state, before, counters);
    return { kind: "applied", result: decision.result };
  }
  const conclude = ({ counters: after, result }: Executed): ApplyOutcome => {
    // K192: a request that has changed nothing will come again.
    const isOpen = result.kind === "deferred" && result.deferral.cause !== "begun";
    if (tag && decision && !isOpen) remember(state, tag, decision.session, request, result);
    finish(state, before, after);
    return { kind: "applied", result };
  };
  state.user = (principal && permissionsOf(view, principal)?.user) ?? "";
  state.slicing = slicing && allowSlicing(state, slicing, stamps, tag);
  const execute = (on: PendingState): Execution =>
    executeWithinSpace(on, counters, { command, principal, required }, stamps);
  const execution =
    counters.deletion !== undefined && isGuarded(command)
      ? executeGuarded(state, counters, required, execute)
      : execute(state);
  return "result" in execution ? conclude(execution) : concludeInSteps(execution, conclude);
}

function refused(reason: "invalid" | "state-level", message: string): ApplyOutcome {
  return { kind: "applied", result: { kind: "refused", reason, message } };
}

function finish(state: PendingState, before: StateCounters, after: StateCounters): void {
  if (haveChanged(before, after)) state.counters = after;
}

/** At level 1 and 2, recording a new node also raises the revision. */
function haveChanged(before: StateCounters, after: StateCounters): boolean {
  return (
    after.revision !== before.revision ||
    after.level !== before.level ||
    after.elapsedMs !== before.elapsedMs ||
    after.dateMs !== before.dateMs ||
    after.sessions !== before.sessions ||
    after.sweepAtMs !== before.sweepAtMs ||
    after.nodes !== before.nodes ||
    after.lastSession !== before.lastSession ||
    after.history !== before.history ||
    after.leases !== before.leases ||
    after.auth !== before.auth ||
    after.deletion !== before.deletion
  );
}
