import {
  listNodes,
  readHandOver,
  readLevelReports,
  readPlacements,
  readStateLevel,
  STATE_LEVEL,
} from "@caucus/kv";
import { type ClusterId, type MemberKey, memberOf } from "@caucus/raft";
import type {
  DiscoveredNode,
  Explanation,
  MembershipView,
} from "../../api/cluster-administration.ts";
import type { MemberContext } from "../../upkeep/member-job.ts";
import { recordPlacement } from "../../upkeep/placements.ts";
import { holdWarning } from "../../upkeep/state-level/level-hold.ts";
import { explainLevel } from "../../upkeep/state-level/level-rules.ts";
import type { AutopilotLimits } from "./autopilot-options.ts";
import type { AutopilotState } from "./autopilot-state.ts";
import { explain } from "./explanation.ts";
import { JoinHandler } from "./join-handler.ts";
import { JoinHistory } from "./join-history.ts";
import { LeaderObserver } from "./leader-observer.ts";
import { commitDecision, DecisionLog } from "./membership-changes.ts";
import { OperatorChanges } from "./operator-changes.ts";
import { PolicyStore } from "./policy-store.ts";
import { decideDeadLearner, decideVoters, explainKept, explainLearner } from "./promoter.ts";
import { Spread } from "./zone-rules.ts";

/** Maximum number of discovered nodes in a view. */
const DISCOVERED_MAX = 64;
const LOOK_EVERY_MS = 200;
const PAUSE_AFTER_FAILURE_MS = 1_000;

export interface AutopilotParts extends MemberContext {
  /** The state level that a new member must know. */
  readonly neededLevel: () => number;
  readonly limits: AutopilotLimits;
  /** Sentences about full disks, for the member that asks. */
  readonly diskLines: (asker: MemberKey) => readonly string[];
}

/** N44: tells the operator of the winning cluster about a node whose own cluster has yielded. */
const HAS_YIELDED =
  "it was in a second cluster, which was dissolved; its /readyz explains how to bring it back";

/** Whether no waiting period runs: there is no learner, and every voter answers. */
function isCalm({ configuration, peers }: AutopilotState): boolean {
  return (
    configuration.learners.length === 0 && peers.every(({ silentMs }) => silentMs < LOOK_EVERY_MS)
  );
}

/** The zones of the members that may vote. */
function zonesOf({ configuration, placements }: AutopilotState): ReadonlySet<string> {
  const named = configuration.members.flatMap(({ key }) => placements.get(key) ?? []);
  return new Set(named.filter(({ isStandby }) => !isStandby).map(({ zone }) => zone));
}

/** Groups the parts that decide which nodes belong to this node's cluster. */
export class Autopilot {
  readonly joinHandler: JoinHandler;
  readonly operator: OperatorChanges;
  readonly policy: PolicyStore;
  warning: string | undefined;
  readonly #parts: AutopilotParts;
  readonly #history: JoinHistory;
  readonly #decisions: DecisionLog;
  readonly #observer: LeaderObserver;

  constructor(parts: AutopilotParts) {
    const { clock, logger, raft, self, state } = parts;
    this.#parts = parts;
    const history = new JoinHistory(clock);
    const decisions = new DecisionLog(clock, logger);
    const policy = new PolicyStore(parts);
    const observer = new LeaderObserver({
      ...parts,
      history,
      self: self.key,
      absenceMs: parts.limits.deadVoterAfterMs / 2,
      policy: () => policy.current,
      placements: () => readPlacements(state),
    });
    this.#history = history;
    this.#decisions = decisions;
    this.#observer = observer;
    this.policy = policy;
    this.joinHandler = new JoinHandler({ ...parts, decisions, history, observer });
    this.operator = new OperatorChanges({
      ...parts,
      observer,
      policy,
      addressOf: (label) =>
        listNodes(state).find((node) => node.label === label)?.address ??
        raft.configuration().members.find((member) => member.label === label)?.rpcAddress ??
        this.#discovered().find((node) => node.label === label)?.rpcAddress,
    });
  }

  /** While this node leads, decides regularly about voters and dead learners, and makes the changes. */
  async run(): Promise<void> {
    const { clock, limits, placement, raft, rest, self, signal, sleep } = this.#parts;
    for (let recordedAt = 0; !signal.aborted; ) {
      const { appliedIndex, lag } = raft.status();
      if (lag.isCaughtUp && appliedIndex !== recordedAt) {
        const recording = recordPlacement(this.#parts, self.key, placement);
        if (recording) await recording;
        else recordedAt = appliedIndex;
      }
      if (signal.aborted) return;
      const state = this.#observer.observe();
      this.warning = this.#warningOf(state);
      const found = state && (decideVoters(state, limits) ?? decideDeadLearner(state, limits));
      if (found === undefined) {
        await (state === undefined || isCalm(state) ? rest : sleep)(LOOK_EVERY_MS);
        continue;
      }
      const { kind } = await commitDecision({ clock, raft, decisions: this.#decisions }, found);
      await sleep(kind === "changed" ? LOOK_EVERY_MS : PAUSE_AFTER_FAILURE_MS);
    }
  }

  /** Call this when the role, the leader or the configuration may have changed. */
  changed(): void {
    this.#observer.observe();
  }

  /** Changes with the policy, the decisions and the state levels. */
  changeMark(): string {
    const { state } = this.#parts;
    const levels = [readStateLevel(state), ...readLevelReports(state)];
    return [this.#decisions.count, ...Object.values(this.policy.current), levels].join(" ");
  }

  view(): MembershipView {
    return {
      policy: this.policy.current,
      handsOver: readHandOver(this.#parts.state),
      decisions: this.#decisions.decisions,
      discovered: this.#waiting(),
    };
  }

  /**
   * Explains the state of the cluster in sentences, as this node sees it. `about`: the member that
   * asked for the explanation; `departure` says what would happen if that member stopped.
   * `isLeaderSilent`: the leader was asked and did not respond.
   */
  explain(about: MemberKey, isLeaderSilent: boolean): Explanation {
    const { limits, raft } = this.#parts;
    const waiting = this.#waiting().map(
      ({ label, rpcAddress, waitsFor }) =>
        `node ${label} at ${rpcAddress} is not a member: ${waitsFor}`,
    );
    const seen = this.#observer.observe();
    const explained = explain({
      raft: raft.status(),
      leader: raft.leader(),
      isLeaderSilent,
      about,
      answers: (key) => this.#answers(key),
      silentMs: (key) => seen?.peers.find((peer) => peer.key === key)?.silentMs,
      nonVoters: [...this.#explainLearners(), ...waiting],
      policy: this.policy.current,
      deadVoterAfterMs: limits.deadVoterAfterMs,
      isStandby: (key) => readPlacements(this.#parts.state).get(key)?.isStandby === true,
      otherClusters: this.#otherClusters(),
    });
    const leader = [...explained.leader, ...this.#zoneLines(seen), ...this.#parts.diskLines(about)];
    return { ...explained, leader, upgrade: this.upgrade() };
  }

  /** Explains which state level the cluster has, and which members keep it from rising. */
  upgrade(): readonly string[] {
    const { raft, state } = this.#parts;
    const level = readStateLevel(state);
    const configuration = raft.configuration();
    const lines = explainLevel({ configuration, level, reports: readLevelReports(state) });
    return lines.concat(holdWarning(this.#parts) ?? []);
  }

  /** Only the leader knows which voters answer. Empty in a cluster without zones. */
  #zoneLines(state: AutopilotState | undefined): readonly string[] {
    if (state === undefined || zonesOf(state).size === 0) return [];
    return [new Spread(state, this.#parts.limits.reachableMs).verdict()];
  }

  /** A cluster whose possible voters are all in one zone is meant to depend on it, and is not warned. */
  #warningOf(seen: AutopilotState | undefined): string | undefined {
    const { limits, placement, raft, self, state } = this.#parts;
    if (placement !== undefined && readStateLevel(state) < STATE_LEVEL.zones)
      return `--zone and --standby count only from state level ${STATE_LEVEL.zones}; see caucus cluster upgrade status`;
    if (placement?.isStandby && raft.configuration().voters.includes(self.key))
      return "this standby still votes, until others can do without it; after a recovery, start it without --standby";
    if (seen === undefined || zonesOf(seen).size < 2) return undefined;
    const critical = new Spread(seen, limits.reachableMs).criticalZones();
    return [...critical, ...explainKept(seen, limits)].join("; ") || undefined;
  }

  /** Why each learner does not vote; empty if this node does not lead. */
  #explainLearners(): readonly string[] {
    const state = this.#observer.observe();
    if (state === undefined) return [];
    const { learners, members } = state.configuration;
    return members
      .filter(({ key }) => learners.includes(key))
      .map((member) => explainLearner(state, this.#parts.limits, member));
  }

  /** Other clusters that live nodes in the same gossip claim to belong to. */
  #otherClusters(): readonly ClusterId[] {
    const { gossip, raft } = this.#parts;
    const told = gossip().flatMap(({ cluster, isLive }) => (isLive && cluster ? [cluster] : []));
    return [...new Set(told)].filter((cluster) => cluster !== raft.cluster);
  }

  /**
   * Whether a member is responding. The leader knows this from Raft, other nodes from gossip.
   * Undefined if gossip does not know the member.
   */
  #answers(key: MemberKey): boolean | undefined {
    const { gossip, limits, raft, self } = this.#parts;
    if (key === self.key) return true;
    const peer = raft.status().peers.find((other) => other.key === key);
    if (peer !== undefined) return peer.lastContactMs < limits.reachableMs;
    return gossip().find((node) => node.key === key)?.isLive;
  }

  #waiting(): readonly DiscoveredNode[] {
    if (this.#parts.raft.status().role !== "leader") return [];
    return this.#discovered().slice(0, DISCOVERED_MAX);
  }

  /**
   * Live nodes that have a label but are not members. Nodes that claim to belong to
   * another cluster are left out.
   */
  #discovered(): readonly DiscoveredNode[] {
    const { gossip, raft } = this.#parts;
    const configuration = raft.configuration();
    return gossip().flatMap(({ cluster, key, label, isLive, rpcAddress, yieldsTo }) => {
      if (!isLive || key === undefined || label === undefined || rpcAddress === undefined)
        return [];
      if (memberOf(configuration, key) !== undefined) return [];
      if (cluster !== undefined && cluster !== raft.cluster) return [];
      const waitsFor = yieldsTo === undefined ? this.#whyNoMember(key) : HAS_YIELDED;
      return [{ label, key, rpcAddress, waitsFor }];
    });
  }

  #whyNoMember(key: MemberKey): string {
    if (this.#parts.raft.configuration().removed.includes(key)) {
      return "its key was removed from the cluster and can't return";
    }
    return (
      this.#history.lastAnswer(key) ??
      "it has not asked this leader to join yet; its /readyz says why"
    );
  }
}
