/**
 * Membership changes that an operator requests by label, on the leader. This class resolves labels
 * to keys. A node that is not yet a member is asked for its key.
 *
 * N12: a label whose key is unknown is refused.
 * N13: a waiting node is added only after it has promised itself to this cluster, so that no other
 * cluster can add it at the same time.
 * N34: voters change only while majorities of both the old and the new voters are responding,
 * unless the change is forced.
 */

import { CaucusError, type ErrorReason } from "@caucus/base";
import { readPlacements } from "@caucus/kv";
import {
  type ClusterId,
  type Configuration,
  isJoint,
  isVoter,
  type Member,
  type MemberKey,
  type MembershipChange,
  memberOf,
  type TransferOutcome,
} from "@caucus/raft";
import type { BootstrapPromise, Identity } from "@caucus/rpc";
import type {
  LearnerRequest,
  MembershipRequest,
  MembershipResult,
  RemovalRequest,
} from "../../api/cluster-administration.ts";
import { changeError, replyError, transferError } from "../../api/refusals.ts";
import type { RaftMember } from "../../replica/raft-member.ts";
import type { MemberContext } from "../../upkeep/member-job.ts";
import { recordPlacement } from "../../upkeep/placements.ts";
import { memberForLabel } from "../member-for-label.ts";
import type { JoinLimits } from "./autopilot-options.ts";
import { objectionToVoters } from "./autopilot-state.ts";
import { objectionToBuild } from "./join-rules.ts";
import type { LeaderObserver } from "./leader-observer.ts";
import { addLearner, commitChange, describeMember } from "./membership-changes.ts";
import type { PolicyStore } from "./policy-store.ts";

/** How long a request to add a learner waits for the learner to catch up, in ms. */
export const CATCH_UP_TIMEOUT_MS = 30_000;

const CALL_TIMEOUT_MS = 2_000;
/** For how long a silent address is asked again, in ms. It may be far away, or its DNS slow. */
const FIRST_CONTACT_MS = 8_000;
/** A call that fails sooner than this, in ms, was refused, and has not run out of time. */
const REFUSED_MS = 900;
const CATCH_UP_POLL_MS = 20;

export interface OperatorChangesParts extends MemberContext {
  readonly observer: Pick<LeaderObserver, "observe">;
  readonly limits: JoinLimits;
  readonly policy: Pick<PolicyStore, "pausing">;
  /** The state level that every new member must know. */
  readonly neededLevel: () => number;
  /** Address of a label: as recorded with `set-node`, in the configuration, or shown by gossip. */
  readonly addressOf: (label: number) => string | undefined;
}

export class OperatorChanges {
  readonly #parts: OperatorChangesParts;

  constructor(parts: OperatorChangesParts) {
    this.#parts = parts;
  }

  async addLearner(request: LearnerRequest): Promise<MembershipResult> {
    await this.#untilSettled();
    const known = this.#status().configuration.members.find(({ label }) => label === request.label);
    const member = await this.#resolve(request.label, request.address ?? known?.rpcAddress);
    const { configuration, configurationIndex, appliedTerm } = this.#status();
    const result =
      memberOf(configuration, member.key) === undefined
        ? await this.#takeIn(member)
        : { index: configurationIndex, term: appliedTerm, configuration };
    if (request.wait !== false) await this.#caughtUp(member);
    return result;
  }

  async changeMembership(request: MembershipRequest): Promise<MembershipResult> {
    if (request.voters.length === 0) {
      throw new CaucusError("invalid_argument", "voters must have at least one label");
    }
    await this.#untilSettled();
    const { configuration, configurationIndex } = this.#status();
    const labels = [...new Set(request.voters)];
    const members = labels.map((label) => memberForLabel(configuration, label));
    const voters = members.map((member) => member.key);
    for (const member of members) {
      if (
        !isVoter(configuration, member.key) &&
        readPlacements(this.#parts.state).get(member.key)?.isStandby
      )
        throw conflict(
          "refused_by_node",
          `node ${member.label} is a standby, which never votes; restart it without --standby first`,
        );
      if (request.force !== true && !isVoter(configuration, member.key))
        await this.#inTouch(member);
    }
    const dropped = configuration.voters.filter((key) => !voters.includes(key));
    const learners = [
      ...configuration.learners.filter((key) => !voters.includes(key)),
      ...(request.retainDropped === true ? dropped : []),
    ];
    const named = new Set([...voters, ...learners]);
    const change = {
      voters,
      learners,
      members: configuration.members.filter((member) => named.has(member.key)),
      expectedConfigurationIndex: request.expectedConfigurationIndex ?? configurationIndex,
    };
    return this.#changeVoters(change, changedLabels(configuration, voters, learners), request);
  }

  /** The leader can remove itself: it leads until the change is committed. */
  async removeMember(request: RemovalRequest): Promise<MembershipResult> {
    await this.#untilSettled();
    const { configuration, configurationIndex } = this.#status();
    const { key, label } = memberForLabel(configuration, request.label);
    const voters = configuration.voters.filter((voter) => voter !== key);
    if (voters.length === 0) {
      const message = `node ${label} is the only voter and can't be removed; add another one first`;
      throw conflict("last_voter", message);
    }
    const change = {
      voters,
      learners: configuration.learners.filter((learner) => learner !== key),
      members: configuration.members.filter((member) => member.key !== key),
      expectedConfigurationIndex: request.expectedConfigurationIndex ?? configurationIndex,
    };
    return this.#changeVoters(change, [label], request);
  }

  async transferLeadership(label: number | undefined): Promise<void> {
    const { configuration } = this.#status();
    const target =
      label === undefined ? undefined : memberForLabel(configuration, label, isVoter).key;
    // This node is already the leader, as requested.
    if (target === this.#parts.self.key) return;
    const outcome = await new Promise<TransferOutcome>((resolve) => {
      this.#parts.raft.driver.transferLeadership(target, resolve);
    });
    if (outcome.kind !== "transferred") throw transferError(outcome);
  }

  /**
   * Waits until the membership can change. A new leader must first commit an entry of its own term,
   * and a change in progress, perhaps by autopilot, must end. Both normally take only a moment.
   */
  async #untilSettled(): Promise<void> {
    await this.#until(CALL_TIMEOUT_MS, () => {
      const { configuration, isConfigurationCommitted, hasCommittedInTerm } = this.#status();
      return hasCommittedInTerm && isConfigurationCommitted && !isJoint(configuration);
    });
  }

  /**
   * Polls until `isSo` returns true; resolves to false on timeout.
   * @throws CaucusError `unavailable` at once when the node stops
   */
  async #until(timeoutMs: number, isSo: () => boolean): Promise<boolean> {
    const { clock, signal, sleep } = this.#parts;
    const deadlineMs = clock.monotonicMs() + timeoutMs;
    while (!isSo()) {
      if (signal.aborted) throw new CaucusError("unavailable", "the node is stopping");
      if (clock.monotonicMs() >= deadlineMs) return false;
      await sleep(CATCH_UP_POLL_MS);
    }
    return true;
  }

  /** Changes the voters. N28: from now on, autopilot leaves the labels in `paused` alone. */
  async #changeVoters(
    change: MembershipChange,
    paused: readonly number[],
    { force = false }: { readonly force?: boolean },
  ): Promise<MembershipResult> {
    if (!force) await this.#majoritiesAnswer(change.voters);
    return this.#parts.policy.pausing(paused, async () => {
      // A voter may have failed in the meantime.
      if (!force) await this.#majoritiesAnswer(change.voters);
      return this.#change(change);
    });
  }

  /**
   * N34: waits until majorities of both the old and the new voters are responding. Only contact
   * since this call counts, because a voter may just have died.
   * @throws CaucusError `unsafe_change`, or `no_leader` if this node no longer leads
   */
  async #majoritiesAnswer(voters: readonly MemberKey[]): Promise<void> {
    const { clock, observer, limits } = this.#parts;
    const askedMs = clock.monotonicMs();
    let objection: string | undefined;
    const isSafe = await this.#until(limits.reachableMs, () => {
      const state = observer.observe();
      if (state === undefined) throw replyError({ kind: "not-leader" });
      objection = sameKeys(state.configuration.voters, voters)
        ? undefined
        : objectionToVoters(state, voters, clock.monotonicMs() - askedMs);
      return objection === undefined;
    });
    if (isSafe) return;
    throw unsafe(
      "no_majority",
      `after this change, nothing could be committed: ${objection}; start the silent nodes first, or force the change`,
    );
  }

  /** Commits one change. @throws CaucusError with `outcome` */
  async #change(change: MembershipChange): Promise<MembershipResult> {
    const outcome = await commitChange(this.#parts, change);
    if (outcome.kind !== "changed") throw changeError(outcome);
    const { index, term, configuration } = outcome;
    return { index, term, configuration };
  }

  /**
   * Finds out which node answers at the address.
   * @throws CaucusError if that node can't be added as `label`
   */
  async #resolve(label: number, given: string | undefined): Promise<Member> {
    const address = given ?? this.#parts.addressOf(label);
    if (address === undefined) {
      throw new CaucusError(
        "invalid_argument",
        `the address of node ${label} is unknown; specify it, or record it first`,
      );
    }
    const identity = await this.#identify(label, address);
    if (identity.member.label !== label) {
      const { label: found } = identity.member;
      throw conflict("other_node", `${address} is node ${found}, not node ${label}`);
    }
    const { cluster } = this.#parts.raft;
    if (identity.cluster !== undefined && identity.cluster !== cluster) {
      throw wrongCluster(`node ${label} at ${address}`, identity.cluster, cluster);
    }
    const tooOld = this.#parts.releases.objectionTo(identity);
    if (tooOld !== undefined)
      throw conflict("state_level", `node ${label} was not added: ${tooOld}`);
    const objection = objectionToBuild(identity.stateLevel, this.#parts.neededLevel());
    if (objection !== undefined) {
      throw conflict(
        "state_level",
        `node ${label} was not added: ${objection}, and without --hold-state-level`,
      );
    }
    const failure =
      identity.placement &&
      (await recordPlacement(this.#parts, identity.member.key, identity.placement));
    if (failure !== undefined)
      throw new CaucusError("unavailable", failure, { outcome: "not_applied" });
    return identity.member;
  }

  /**
   * If the node does not answer, the error is a `conflict` with outcome `not_applied`: the cluster
   * has not been asked for anything yet. It is not `unavailable`, because no retry, here or on
   * another node, can succeed until that node is running.
   */
  async #identify(label: number, address: string): Promise<Identity> {
    const { calls, clock } = this.#parts;
    const endMs = clock.monotonicMs() + FIRST_CONTACT_MS;
    for (;;) {
      const askedMs = clock.monotonicMs();
      try {
        return await calls.identify(address, CALL_TIMEOUT_MS);
      } catch (thrown) {
        const nowMs = clock.monotonicMs();
        if (nowMs - askedMs >= REFUSED_MS && nowMs < endMs) continue;
        const { message } = CaucusError.from(thrown);
        throw conflict("unreachable", `node ${label} was not added: ${message}`);
      }
    }
  }

  async #takeIn(member: Member): Promise<MembershipResult> {
    const { configuration, configurationIndex } = this.#status();
    const holder = configuration.members.find(({ label }) => label === member.label);
    if (holder !== undefined) {
      const message = `label ${member.label} is in use by ${describeMember(holder)}`;
      throw conflict("label_in_use", message);
    }
    const { calls, policy, raft, self } = this.#parts;
    const { rpcAddress } = member;
    const promise: BootstrapPromise = {
      asker: self.key,
      cluster: raft.cluster,
      members: [...configuration.members, member],
    };
    let isChanging = false;
    try {
      const reply = await calls.prepareBootstrap(rpcAddress, promise, CALL_TIMEOUT_MS);
      if (reply.kind === "refused") throw conflict("refused_by_node", reply.message);
      if (reply.kind === "member" && reply.cluster !== raft.cluster) {
        throw wrongCluster(describeMember(member), reply.cluster, raft.cluster);
      }
      // Pause the label. Otherwise autopilot would make the node a voter, which is for the operator
      // to decide.
      const result = await policy.pausing([member.label], () => {
        isChanging = true;
        return this.#change(addLearner(configuration, configurationIndex, member));
      });
      await calls.commitBootstrap(rpcAddress, self.key, raft.cluster, CALL_TIMEOUT_MS);
      return result;
    } catch (error) {
      const failed = CaucusError.from(error);
      // The node may have given its promise even if no answer arrived. Withdraw it, unless the node
      // may already be a member.
      if (!isChanging || failed.outcome === "not_applied") {
        await calls
          .abortBootstrap(rpcAddress, self.key, raft.cluster, CALL_TIMEOUT_MS)
          .catch(() => {});
      }
      throw failed;
    }
  }

  /**
   * N40: waits until a learner is responding and has caught up, before it may become a voter. A
   * learner that does not yet know that it is a member could not help to commit the change that
   * makes it a voter, and the cluster would lose its leader.
   * @throws CaucusError `unsafe_change`
   */
  async #inTouch({ key, label }: Member): Promise<void> {
    const isInTouch = await this.#until(CALL_TIMEOUT_MS, () => {
      const peer = this.#status().peers.find((other) => other.key === key);
      if (peer?.hasAnswered !== true || peer.lastContactMs >= CALL_TIMEOUT_MS) return false;
      return peer.progress === "replicate";
    });
    if (isInTouch) return;
    throw unsafe(
      "not_caught_up",
      `node ${label} is a learner that does not answer or has not caught up, so it can't become a voter yet; the change can be forced`,
    );
  }

  async #caughtUp(member: Member): Promise<void> {
    const target = this.#status().commitIndex;
    const isCaughtUp = await this.#until(CATCH_UP_TIMEOUT_MS, () => {
      const status = this.#status();
      if (status.role !== "leader") {
        throw new CaucusError(
          "no_leader",
          `the leader changed while node ${member.label} was catching up`,
        );
      }
      const peer = status.peers.find((other) => other.key === member.key);
      return peer !== undefined && peer.matchIndex >= target;
    });
    if (isCaughtUp) return;
    throw new CaucusError(
      "timeout",
      `${describeMember(member)} is a learner, but has not caught up within ${CATCH_UP_TIMEOUT_MS} ms`,
    );
  }

  #status(): ReturnType<RaftMember["status"]> {
    return this.#parts.raft.status();
  }
}

/** Labels of the members that a change adds, promotes, demotes or drops. */
function changedLabels(
  before: Configuration,
  voters: readonly MemberKey[],
  learners: readonly MemberKey[],
): readonly number[] {
  const changed = before.members.filter(
    ({ key }) =>
      before.voters.includes(key) !== voters.includes(key) ||
      before.learners.includes(key) !== learners.includes(key),
  );
  return changed.map(({ label }) => label);
}

function sameKeys(some: readonly MemberKey[], others: readonly MemberKey[]): boolean {
  return some.length === others.length && some.every((key) => others.includes(key));
}

function conflict(reason: ErrorReason, message: string): CaucusError {
  return new CaucusError("conflict", message, { outcome: "not_applied", reason });
}

function unsafe(reason: ErrorReason, message: string): CaucusError {
  return new CaucusError("unsafe_change", message, { outcome: "not_applied", reason });
}

function wrongCluster(node: string, cluster: ClusterId, own: ClusterId): CaucusError {
  const message = `${node} belongs to cluster ${cluster}, not ${own}`;
  return new CaucusError("wrong_cluster", message, { outcome: "not_applied" });
}
