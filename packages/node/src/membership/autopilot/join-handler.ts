import { assertNever } from "@caucus/base";
import { zoneProblem } from "@caucus/kv";
import { type Member, type MemberKey, memberOf } from "@caucus/raft";
import type { JoinReply, JoinRequest } from "@caucus/rpc";
import { changeError } from "../../api/refusals.ts";
import type { MemberContext } from "../../upkeep/member-job.ts";
import { recordPlacement } from "../../upkeep/placements.ts";
import type { JoinLimits } from "./autopilot-options.ts";
import type { AutopilotState } from "./autopilot-state.ts";
import type { JoinHistory } from "./join-history.ts";
import { acknowledgedIndex, decideJoin } from "./join-rules.ts";
import type { LeaderObserver } from "./leader-observer.ts";
import {
  commitDecision,
  type DecidedChange,
  type DecisionLog,
  describeMember,
} from "./membership-changes.ts";

const IDENTIFY_TIMEOUT_MS = 1_000;

export interface JoinHandlerParts extends MemberContext {
  readonly observer: Pick<LeaderObserver, "observe">;
  readonly history: JoinHistory;
  readonly decisions: DecisionLog;
  readonly limits: JoinLimits;
}

/**
 * Handles requests to join. If this node leads, it decides about them and carries out the decision.
 */
export class JoinHandler {
  readonly #parts: JoinHandlerParts;
  #isBusy = false;

  constructor(parts: JoinHandlerParts) {
    this.#parts = parts;
  }

  async join(request: JoinRequest): Promise<JoinReply> {
    const { history, observer, raft } = this.#parts;
    const isFromHere = request.cluster === raft.cluster;
    // N57: only a leader refuses, or one upgraded member would stop an old majority.
    if (isFromHere && raft.status().role === "leader") {
      const objection = this.#parts.releases.objectionTo(request);
      if (objection !== undefined) return { kind: "refused", message: objection };
      // A node that sends a request wants to vote. Record this before calling `observe`, which
      // uses it to list the candidates.
      history.recordRequest(request);
    }
    const state = observer.observe();
    if (state === undefined) return { kind: "not-leader", leader: raft.leader() };
    // One at a time: of two changes to the same configuration, only one can succeed.
    if (this.#isBusy) return { kind: "wait", message: "another node is being added" };
    this.#isBusy = true;
    try {
      const reply = await this.#carryOut(state, request);
      if ("message" in reply) history.recordAnswer(request.member.key, reply.message);
      return reply;
    } finally {
      this.#isBusy = false;
    }
  }

  async #carryOut(state: AutopilotState, request: JoinRequest): Promise<JoinReply> {
    const { history, observer, limits } = this.#parts;
    const { key } = request.member;
    const decision = decideJoin(state, request, history.suspectIndex(key), limits);
    if (memberOf(state.configuration, key) !== undefined) {
      history.recordLog(request, acknowledgedIndex(state, key));
    }
    if (decision.kind !== "reply" && request.placement && !memberOf(state.configuration, key)) {
      const problem = zoneProblem(request.placement.zone);
      if (problem !== undefined) return { kind: "refused", message: problem };
      // N272: before it is a learner, so that no leader can promote it without knowing what it is.
      const failure = await recordPlacement(this.#parts, key, request.placement);
      if (failure !== undefined) return { kind: "wait", message: failure };
    }
    switch (decision.kind) {
      case "reply":
        return decision.reply;
      case "change":
        if (await this.#isDenied(memberOf(state.configuration, key), request.member)) {
          return { kind: "wait", message: "the member still answers at its old address" };
        }
        return this.#change(decision);
      case "ask-holders": {
        const found = await this.#whoAnswers(decision.holders);
        const living = decision.holders.find((holder, place) => found[place] === holder.key);
        if (living !== undefined) {
          const message = `label ${living.label} is in use by ${describeMember(living)}, which is alive`;
          return { kind: "refused", message };
        }
        const isDisplaced = found.every((other) => other === key);
        if (
          decision.timeout === "needed" ||
          (decision.timeout === "if-displaced" && !isDisplaced)
        ) {
          return { kind: "wait", message: decision.wait };
        }
        // While the holders were being asked, the membership may have changed.
        if (observer.observe()?.configurationIndex !== state.configurationIndex) {
          return { kind: "wait", message: "the members have changed in the meantime" };
        }
        const names = decision.holders.map(describeMember).join(" and ");
        return this.#change({
          change: decision.takeOver,
          summary: `${describeMember(request.member)} becomes a learner`,
          reason: `it stands by to replace the silent ${names}`,
        });
      }
      default:
        return assertNever(decision);
    }
  }

  /**
   * N71: whether the member contradicts a request to change its address, because it still answers
   * at the recorded address and does not claim the new one.
   */
  async #isDenied(recorded: Member | undefined, asked: Member): Promise<boolean> {
    if (recorded === undefined) return false;
    const { calls } = this.#parts;
    const answer = await calls
      .identify(recorded.rpcAddress, IDENTIFY_TIMEOUT_MS)
      .catch(() => undefined);
    if (answer?.member.key !== recorded.key) return false;
    const { apiAddress, rpcAddress } = answer.member;
    return rpcAddress !== asked.rpcAddress || apiAddress !== asked.apiAddress;
  }

  /** For each member, the key of the node that answers at its address; undefined if none does. */
  #whoAnswers(members: readonly Member[]): Promise<readonly (MemberKey | undefined)[]> {
    const { calls, raft } = this.#parts;
    return Promise.all(
      members.map(async (member) => {
        const asked = calls.identify(raft.addressOf(member), IDENTIFY_TIMEOUT_MS);
        return (await asked.catch(() => undefined))?.member.key;
      }),
    );
  }

  async #change(decided: DecidedChange): Promise<JoinReply> {
    const outcome = await commitDecision(this.#parts, decided);
    if (outcome.kind === "changed") return { kind: "member" };
    if (outcome.kind === "invalid") return { kind: "refused", message: outcome.message };
    return { kind: "wait", message: changeError(outcome).message };
  }
}
