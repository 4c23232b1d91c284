/**
 * Brings encoded writes into the leader's log: proposes them to the local Raft, or sends them to the leader.
 *
 * N5: a write is sent again only after a definite "not appended"; any other result is final.
 * N6: a failed write reports `not_applied` only if no log can hold it, otherwise `unknown`.
 * K36: a forwarded write is proposed only if this node can apply it.
 */

import { assertNever, CaucusError, type ErrorCode, MEMORY } from "@caucus/base";
import {
  type CommandResult,
  encodedCommandProblem,
  type LeaderStamps,
  wrapCommand,
} from "@caucus/kv";
import type { LogIndex, Member, RaftDriver, Term } from "@caucus/raft";
import type { ForwardedReply, ForwardedWrite, WriteRefusal } from "@caucus/rpc";
import { type LeaderRouting, WAITING_MAX } from "../replica/leader-routing.ts";
import type { NodeContext, ServiceRefusal } from "../runtime/node-context.ts";
import { type ForwardParts, forwardWrite } from "./forward-write.ts";
import {
  LARGE_BYTES_MIN,
  LargeWrites,
  type QueuedWrite,
  type QueueRefusal,
} from "./large-writes.ts";
import { FURTHER_ATTEMPT_MS_MIN, waitForRetry } from "./request-deadline.ts";
import {
  type Attempt,
  attemptOf,
  encodeReply,
  type LeaderReply,
  replyOfProposal,
  type WriteOutcome,
} from "./write-reply.ts";

/** Its `data` is encoded by kv's `encodeCommand`. */
interface Proposal extends QueuedWrite {
  /** Encoded by kv's `encodePrincipal`; `AS_MEMBER` for the node's own commands. */
  readonly principal?: Uint8Array | undefined;
  /** Whether another member has sent it here, and waits for its commit. */
  readonly isFromFollower?: boolean;
  readonly appended?: ((index: LogIndex, term: Term) => void) | undefined;
}

export interface WriteRequest extends Proposal {
  readonly forward: boolean;
}

export interface WriteRouterParts
  extends ForwardParts,
    Pick<NodeContext, "deadlines" | "stalls" | "stateLevel"> {
  readonly driver: Pick<RaftDriver<CommandResult>, "propose">;
  /** Counts and logs something that another member should not have sent. */
  readonly refused: (why: string) => void;
  /** N150: why the disks can't take this command; nearly always undefined. */
  readonly diskRefusalOf: (data: Uint8Array) => WriteRefusal | undefined;
  /** K153: resolves to the refusal of a deletion, if any. Nearly always there is nothing to wait for. */
  readonly checkDeletion?: (
    data: Uint8Array,
    principal?: Uint8Array,
  ) => Promise<LeaderReply | undefined> | undefined;
  /** Whether applying this command would hold up later ones for long. Default: never. */
  readonly takesLong?: (data: Uint8Array) => boolean;
  /** The leader's timestamps for an entry that is being appended now. */
  readonly stamps: () => LeaderStamps;
  readonly routing: LeaderRouting;
  /** Why the node accepts no requests; nearly always undefined. */
  readonly whyRefused: () => ServiceRefusal | undefined;
}

const NO_LEADER = "no leader is known";
/** The same in the past tense, for messages that are shown later. */
const WAS_NO_LEADER = "no leader was known";

export class WriteRouter {
  readonly #parts: WriteRouterParts;
  readonly #large: LargeWrites;

  constructor(parts: WriteRouterParts) {
    this.#parts = parts;
    this.#large = new LargeWrites(parts.clock, parts.deadlines, parts.routing);
  }

  /** Calls `done` exactly once, with the final outcome. */
  submit(request: WriteRequest, done: (outcome: WriteOutcome) => void): void {
    this.#attempt(request, (attempt) => {
      if (attempt.kind === "not-appended") this.#retry(request, attempt.error, done);
      else done(attempt);
    });
  }

  /**
   * Handles a write that another member forwarded: proposes it here or refuses it, but never
   * forwards it again.
   */
  acceptForwarded(write: ForwardedWrite, reply: (reply: ForwardedReply) => void): void {
    const { refused, routing, stalls, stateLevel } = this.#parts;
    if (routing.route.kind !== "self") {
      reply({ kind: "not-leader" });
      return;
    }
    const problem = encodedCommandProblem(write.data, stateLevel);
    if (problem !== undefined) {
      refused(`an invalid forwarded write: ${problem}`);
      reply({ kind: "refused", reason: "not-understood" });
      return;
    }
    const { appended, data, principal, timeoutMs } = write;
    const deadlineMs = stalls.arrivedMs() + timeoutMs;
    const request = { appended, data, principal, deadlineMs, isFromFollower: true };
    this.#propose(request, (answer) => reply(encodeReply(answer)));
  }

  #attempt(request: WriteRequest, done: (attempt: Attempt) => void): void {
    const { route } = this.#parts.routing;
    switch (route.kind) {
      case "self":
        this.#propose(request, (reply) => done(attemptOf(reply, undefined)));
        return;
      case "none":
        // Waiting for a leader only helps a write that may be forwarded.
        if (request.forward)
          done({ kind: "not-appended", error: notApplied("no_leader", WAS_NO_LEADER) });
        else done(failed(notApplied("not_leader", `this node is not the leader; ${NO_LEADER}`)));
        return;
      case "other": {
        if (request.forward) {
          if (request.data.length < LARGE_BYTES_MIN)
            forwardWrite(this.#parts, request, route.leader, done);
          else this.#forwardInTurn(request, route.leader, done);
          return;
        }
        const { label } = route.leader;
        const message = `this node is not the leader; the leader is node ${label}`;
        done(failed(notApplied("not_leader", message, label)));
        return;
      }
      default:
        assertNever(route);
    }
  }

  #propose(request: Proposal, done: (reply: LeaderReply) => void): void {
    const isLong = this.#parts.takesLong?.(request.data);
    if (request.data.length < LARGE_BYTES_MIN && !isLong) {
      this.#checkAndPropose(request, done);
      return;
    }
    const run = (release: () => void): void =>
      this.#checkAndPropose(request, (reply) => {
        release();
        done(reply);
      });
    const lane = request.isFromFollower ? "log" : "own";
    this.#large.admit(lane, request, run, (why) => done(this.#replyTo(why)));
  }

  #checkAndPropose(request: Proposal, done: (reply: LeaderReply) => void): void {
    const checking = this.#parts.checkDeletion?.(request.data, request.principal);
    if (checking === undefined) this.#proposeNow(request, done);
    else
      void checking.then((refusal) => (refusal ? done(refusal) : this.#proposeNow(request, done)));
  }

  #forwardInTurn(request: WriteRequest, leader: Member, done: (attempt: Attempt) => void): void {
    const run = (release: () => void): void => {
      const end = (attempt: Attempt): void => {
        release();
        done(attempt);
      };
      const { route } = this.#parts.routing;
      if (route.kind === "other" && route.leader.key === leader.key)
        forwardWrite(this.#parts, request, leader, end);
      else end(attemptOf({ kind: "not-leader" }, leader.label));
    };
    this.#large.admit("outgoing", request, run, (why) =>
      done(attemptOf(this.#replyTo(why), undefined)),
    );
  }

  #replyTo(why: QueueRefusal): LeaderReply {
    if (why === "unwanted") return { kind: "refused", reason: "late" };
    if (why === "full") {
      const limit = `${MEMORY.writeQueue} bytes of large writes are already waiting`;
      return { kind: "overloaded", limit };
    }
    const { routing, whyRefused } = this.#parts;
    if (whyRefused() !== undefined) return { kind: "refused", reason: "stopping" };
    // A queue also stands still during an election. Then the write waits on, for the next leader.
    if (routing.route.kind === "none") return { kind: "not-leader" };
    const limit = "the write has waited behind other large ones for half of its time";
    return { kind: "overloaded", limit };
  }

  /** N51: a write is never proposed after its deadline. */
  #proposeNow(
    { appended, data, deadlineMs, isFromFollower = false, principal }: Proposal,
    done: (reply: LeaderReply) => void,
  ): void {
    const { clock, driver, stamps } = this.#parts;
    if (clock.monotonicMs() >= deadlineMs) {
      done({ kind: "refused", reason: "late" });
      return;
    }
    const reason = this.#parts.diskRefusalOf(data);
    if (reason !== undefined) {
      done({ kind: "refused", reason });
      return;
    }
    const envelope = wrapCommand(data, stamps(), principal);
    driver.propose(
      envelope,
      deadlineMs,
      (outcome) => done(replyOfProposal(outcome)),
      isFromFollower,
      appended,
    );
  }

  #retry(request: WriteRequest, last: CaucusError, done: (outcome: WriteOutcome) => void): void {
    const { clock, deadlines, routing, whyRefused } = this.#parts;
    const lastMs = request.deadlineMs - FURTHER_ATTEMPT_MS_MIN;
    waitForRetry(routing, deadlines, clock, lastMs, (end) => {
      switch (end) {
        case "retry": {
          // The node may be stopping. Waiting writes are then refused, like new ones.
          const refusal = whyRefused();
          if (refusal === undefined) this.submit(request, done);
          else done(failed(notApplied(refusal.code, refusal.message)));
          return;
        }
        case "deadline":
          done(failed(deadlinePassed(routing.route.kind === "none", last)));
          return;
        case "overloaded":
          done(overloaded(`${WAITING_MAX} requests are already waiting for a leader`));
          return;
        default:
          assertNever(end);
      }
    });
  }
}

/**
 * The error for a write that has no time left for another attempt. The second argument says why the
 * last attempt appended nothing; the leader may have been lost since then.
 */
function deadlinePassed(isLeaderless: boolean, { message }: CaucusError): CaucusError {
  const end = "there is no time left for another attempt";
  if (!isLeaderless) return notApplied("timeout", `${message}; ${end}`);
  const before = message === WAS_NO_LEADER ? "" : `; before that: ${message}`;
  return notApplied("no_leader", `${NO_LEADER}; ${end}${before}`);
}

function notApplied(code: ErrorCode, message: string, leader?: number): CaucusError {
  return new CaucusError(code, message, { outcome: "not_applied", leader });
}

function overloaded(limit: string): WriteOutcome {
  return failed(CaucusError.overloaded(limit, { outcome: "not_applied" }));
}

function failed(error: CaucusError): WriteOutcome {
  return { kind: "failed", error };
}
