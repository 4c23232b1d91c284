/** The MemberApi of one node: its store without any checks, and what operators ask of it. */

import { CaucusError } from "@caucus/base";
import {
  listNodes,
  type MembershipPolicy,
  readMembershipPolicy,
  readThrottles,
  type Throttle,
} from "@caucus/kv";
import type { LogIndex } from "@caucus/raft";
import type { AdminReply, AdminRequest } from "@caucus/rpc";
import type {
  Explanation,
  KnownNode,
  LearnerRequest,
  MembershipRequest,
  MembershipResult,
  MembershipView,
  PolicyRequest,
  RemovalRequest,
} from "../api/cluster-administration.ts";
import type { TrafficQuery } from "../api/load-reports.ts";
import type { MemberApi } from "../api/member-api.ts";
import type { MemberSurvey } from "../api/member-report.ts";
import type { NodeStatus, Readiness } from "../api/node-inspection.ts";
import { explainFrom } from "../membership/explain-from.ts";
import { surveyMembers } from "../membership/member-reports.ts";
import { nodeReadiness, nodeStatus, type StatusView } from "../replica/node-status.ts";
import { read } from "../requests/read-path.ts";
import { refuseLate, requestDeadline } from "../requests/request-deadline.ts";
import { Store } from "../requests/store.ts";
import { stretchedMs } from "../runtime/deadlines.ts";
import type { Administration } from "./administration.ts";
import type { MemberParts } from "./member-parts.ts";

/** Shorter than the time that load balancers usually give a health check. */
const LEADERSHIP_TIMEOUT_MS = 1_000;

/** How long purging the log waits until the state of its entries is durable, in ms. */
const PURGE_WAIT_MS = 1_000;

/** Inheriting spares a layer that would only pass calls on. */
export class MemberService extends Store implements MemberApi {
  readonly administration: Administration;
  readonly #parts: MemberParts;

  constructor(parts: MemberParts) {
    super(parts);
    this.#parts = parts;
    this.administration = parts.administration;
  }

  get cluster(): string | undefined {
    const { promises, shutdown } = this.#parts;
    return shutdown.yielding === undefined ? promises.cluster : undefined;
  }

  get isPoisoned(): boolean {
    return this.#parts.lifecycle.state === "poisoned";
  }

  get isRemoved(): boolean {
    return this.#parts.lifecycle.active?.joinLoop.isRemoved === true;
  }

  knownNodes(): readonly KnownNode[] {
    return listNodes(this.#parts.state);
  }

  async initialize(options: { readonly force?: boolean } = {}): Promise<void> {
    refuseLate(this.#parts.clock, requestDeadline(this.#parts.stalls.arrivedMs()));
    return this.#parts.bootstrap.createAlone(options.force ?? false);
  }

  addLearner(request: LearnerRequest): Promise<MembershipResult> {
    return this.administration.onLeader("add-learner", request);
  }

  changeMembership(request: MembershipRequest): Promise<MembershipResult> {
    return this.administration.onLeader("change-membership", request);
  }

  removeMember(request: RemovalRequest): Promise<MembershipResult> {
    return this.administration.onLeader("remove-member", request);
  }

  async transferLeadership(label: number | undefined): Promise<void> {
    await this.administration.onLeader("transfer-leadership", { label });
  }

  setMembershipPolicy(request: PolicyRequest): Promise<MembershipPolicy> {
    return this.administration.onLeader("set-membership-policy", request);
  }

  async purgeLog(upTo?: LogIndex): Promise<LogIndex> {
    if (upTo !== undefined && (!Number.isSafeInteger(upTo) || upTo < 1)) {
      const message = `upTo must be a positive integer, not ${upTo}`;
      throw new CaucusError("invalid_argument", message);
    }
    const { clock, deadlines } = this.#parts;
    const { driver } = this.#parts.require().raft;
    const wanted = Math.min(upTo ?? Number.POSITIVE_INFINITY, driver.view().appliedIndex);
    const endMs = clock.monotonicMs() + PURGE_WAIT_MS;
    for (;;) {
      const [index, nowMs] = [driver.compact(wanted), clock.monotonicMs()];
      if (index >= wanted || nowMs >= endMs) return index;
      await new Promise<void>((resolve) => deadlines.add(nowMs + 1, resolve));
      this.#parts.require();
    }
  }

  status(): NodeStatus {
    return nodeStatus(statusView(this.#parts));
  }

  changeMark(): string {
    const { gossip, lifecycle, promises } = this.#parts;
    const own = `${lifecycle.state} ${promises.cluster} ${gossip.service?.changeMark()}`;
    if (lifecycle.active === undefined) return own;
    const { autopilot, raft } = lifecycle.active;
    const { configuration, leader, role, term } = raft.driver.view();
    const ofRaft = [role, term, leader, raft.leader()?.rpcAddress, configuration.index];
    return [own, ofRaft, autopilot.changeMark()].join(" ");
  }

  readiness(): Readiness {
    return nodeReadiness(statusView(this.#parts));
  }

  async confirmLeadership(): Promise<boolean> {
    const leads = (): boolean => this.#parts.lifecycle.active?.raft.status().role === "leader";
    if (!leads()) return false;
    const electionTimeoutMs = this.#parts.lifecycle.active?.raft.electionTimeoutMs ?? 0;
    const timeoutMs = stretchedMs(LEADERSHIP_TIMEOUT_MS, electionTimeoutMs);
    // H170: ask again afterwards, because a successor would confirm the read too.
    const asked = { required: [], workClass: "watching", query: leads } as const;
    return read(this.#parts, undefined, { timeoutMs }, asked).catch(() => false);
  }

  async survey(): Promise<readonly MemberSurvey[]> {
    const active = this.#parts.lifecycle.active;
    return active === undefined ? [] : await surveyMembers(active);
  }

  async surveyTraffic(query: TrafficQuery): Promise<readonly MemberSurvey[]> {
    return await surveyMembers(this.#parts.require(), query);
  }

  throttles(): readonly Throttle[] {
    const { lifecycle, state } = this.#parts;
    return lifecycle.whyRefused() === undefined ? readThrottles(state) : [];
  }

  membership(): MembershipView {
    const { lifecycle, state } = this.#parts;
    const none = { policy: readMembershipPolicy(state), decisions: [], discovered: [] };
    return lifecycle.active?.autopilot.view() ?? none;
  }

  async explain(): Promise<Explanation> {
    const told = await explainFrom(
      statusView(this.#parts),
      this.#parts.lifecycle.active,
      (question, timeoutMs) => this.administration.askLeader("explain", question, timeoutMs),
    );
    // Add this node's own warnings: an explanation from the leader does not include them.
    return { ...told, leader: [...new Set([...told.leader, ...statusView(this.#parts).warnings])] };
  }

  /** Handles a request that another member sent because it believes this node leads. */
  answerAdmin(request: AdminRequest): Promise<AdminReply> {
    return this.administration.answer(request);
  }
}

function statusView(parts: MemberParts): StatusView {
  const { bootstrap, config, gossip, lifecycle, promises, self, shutdown, storage } = parts;
  const { active, poison, refusal, state } = lifecycle;
  return {
    poison,
    state,
    storage: storage.kind,
    version: config.version,
    self,
    cluster: promises.cluster,
    raft: active?.raft.status(),
    readStallMs: active?.raft.driver.readStall()?.durationMs,
    leader: active?.raft.leader(),
    reader: storage.stateStore,
    waitsFor: bootstrap.waitsFor,
    openRequest: refusal?.message ?? active?.joinLoop.open,
    isRemoved: active?.joinLoop.isRemoved === true,
    isPaused: active?.disk.isPaused === true,
    otherCluster: active?.clusterMonitor.otherCluster,
    yields: shutdown.advice,
    warnings: [
      ...(gossip.service?.warnings() ?? []),
      ...(active ? active.releases.refusalsOf(active.raft.configuration().members) : []),
      ...(active?.jobs.flatMap(({ warning }) => warning ?? []) ?? []),
    ],
  };
}
