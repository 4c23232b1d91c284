/** The course of every write: validation, permission, limits, its submission to the log, and the result. */

import { CaucusError, type ErrorCode } from "@caucus/base";
import {
  type Command,
  encodeCommand,
  encodePrincipal,
  encodeSliced,
  newerContentOf,
  requiredPermissions,
} from "@caucus/kv";
import type { KeyValues } from "../api/key-values.ts";
import { contextOf, UNFINISHED } from "../api/request-context.ts";
import type { NodeContext } from "../runtime/node-context.ts";
import { type Authorizer, checkAnewBy } from "./authorizer.ts";
import { checkedCommand, overheadBytes } from "./commands.ts";
import { concludeDeferred, type DeferredWriteParts, slicingOf } from "./deferred-writes.ts";
import type { OldValues } from "./old-values.ts";
import { byDeadline, deadlineOf, resultDeadlineOf } from "./request-deadline.ts";
import { expectedResultBytes, resultBytesOf } from "./result-size.ts";
import type { WriteOutcome } from "./write-reply.ts";
import type { WriteRouter } from "./write-router.ts";

export interface WriterParts extends Pick<NodeContext, "deadlines">, DeferredWriteParts {
  readonly stalls: Pick<NodeContext["stalls"], "arrivedMs">;
  /** Throws if the node can't serve requests now. */
  readonly require: (outcome?: "not_applied") => {
    readonly writes: Pick<WriteRouter, "submit">;
    /** Names the nodes that keep the state level from rising. */
    readonly autopilot: { upgrade(): readonly string[] };
  };
  /** Adds to a `disk_full` error what fills the disks. Never rejects. */
  readonly explainFullDisk?: (error: CaucusError) => Promise<CaucusError>;
}

/** Every member checks a write's permission again when it applies the entry, and may refuse with these. */
const REFUSED_IN_APPLY: ReadonlySet<ErrorCode> = new Set([
  "unauthenticated",
  "permission_denied",
  "quota_exceeded",
]);

/** Returns the function that makes the writes of one client. */
export function writerOf(
  parts: WriterParts,
  authorizer?: Authorizer,
  oldValues?: OldValues,
): KeyValues["write"] {
  return async (command, options = {}) => {
    const { clock, deadlines, stalls, state } = parts;
    const { forward = true, session, timeoutMs } = options;
    const context = contextOf(options);

    const checked = checkedCommand(command, options);
    // N51: the time counts from when the request can have arrived, since a late write can do harm.
    const deadlineMs = deadlineOf(clock, context, stalls.arrivedMs() - context.turnMs, timeoutMs);
    const required = authorizer ? requiredPermissions(checked, session) : [];
    if (authorizer?.denial(required) !== undefined)
      await checkAnewBy(deadlines, deadlineMs, authorizer, required);
    oldValues?.checkCommand(checked);
    const data = encodeCommand(checked, session);
    authorizer?.countWrite(() => data.length - overheadBytes(options));

    let written: Awaited<ReturnType<KeyValues["write"]>>;
    try {
      let member = parts.require("not_applied");
      const resultBytes = context.hold ? expectedResultBytes(state, command) : 0;
      const memory = context.hold?.(resultBytes);
      if (memory !== undefined) {
        await byDeadline(deadlines, deadlineMs, memory, noMemoryError);
        member = parts.require("not_applied");
      }

      const who = authorizer ? authorizer.principal : options.principal;
      const principal = who && encodePrincipal(who);
      const submit = (untilMs: number, countedBytes?: number): Promise<WriteOutcome> => {
        const slicing = slicingOf(state, checked, countedBytes);
        const sent = slicing ? encodeSliced(checked, session, slicing) : data;
        const request = { context, data: sent, deadlineMs: untilMs, forward, principal };
        return new Promise((done) => member.writes.submit(request, done));
      };
      context.logIndex = UNFINISHED;
      let outcome = await submit(deadlineMs);
      if (outcome.kind === "deferred") {
        const resultDeadlineMs = resultDeadlineOf(clock, options, deadlineMs);
        const bytes = data.length + resultBytes;
        const write = { bytes, context, deadlineMs, resultDeadlineMs, submit };
        outcome = await concludeDeferred(parts, write, outcome);
      }
      if (outcome.kind === "failed") {
        const { error } = outcome;
        if (error.code === "disk_full") throw (await parts.explainFullDisk?.(error)) ?? error;
        throw explained(error, command, member.autopilot);
      }

      const { index, result, term } = outcome;
      context.logIndex = index;
      authorizer?.used?.({ demands: required, isWrite: true, revision: result.revision });
      written = { index, result, term };
    } catch (thrown) {
      const error = CaucusError.from(thrown);
      if (REFUSED_IN_APPLY.has(error.code)) authorizer?.refused(error);
      else authorizer?.used?.({ demands: required, isWrite: true, error });
      throw thrown;
    }
    if (context.tryKeep?.(resultBytesOf(command, written.result)) === false)
      throw droppedResultError();
    return written;
  };
}

function droppedResultError(): CaucusError {
  const message =
    "the write was executed, but this node has no memory for its result, which other writes have just made larger";
  return new CaucusError("unavailable", message, { outcome: "unknown" });
}

function noMemoryError(): CaucusError {
  const limit = "there was no memory for the answer to this write within its timeout";
  return CaucusError.overloaded(limit, { outcome: "not_applied" });
}

/** Adds what needs a higher state level, and which nodes keep that from rising. */
function explained(
  error: CaucusError,
  command: Command,
  autopilot: { upgrade(): readonly string[] },
): CaucusError {
  if (error.reason !== "state_level") return error;
  const newer = newerContentOf(command);
  const cause = newer ? [`${newer.what} needs state level ${newer.level}`] : [];
  const message = [error.message, ...cause, ...autopilot.upgrade()].join("; ");
  return new CaucusError(error.code, message, { ...error });
}
