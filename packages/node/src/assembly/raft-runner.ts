import { assert, CaucusError } from "@caucus/base";
import type { ClusterId, LogState, Member } from "@caucus/raft";
import type { NodeCalls, ReceiptBook } from "@caucus/rpc";
import { divergedAdvice, type OpenedStorage } from "@caucus/storage";
import type { GossipedNode } from "../api/gossip-service.ts";
import { bootstrapLog, type InitialSettings } from "../membership/bootstrap/bootstrap-log.ts";
import { introduce } from "../membership/introduction.ts";
import type { Joiner } from "../membership/join/joiner.ts";
import type { ClusterShutdown } from "../membership/split-brain/cluster-shutdown.ts";
import type { EndedClusters } from "../membership/split-brain/ended-clusters.ts";
import type { FormerMembers } from "../membership/split-brain/former-members.ts";
import type { ListViews } from "../replica/list-views.ts";
import { RaftMember } from "../replica/raft-member.ts";
import { AppliedWaits } from "../requests/applied-waits.ts";
import type { Deadlines } from "../runtime/deadlines.ts";
import type { NodeContext } from "../runtime/node-context.ts";
import type { NodeRpc } from "../runtime/node-rpc.ts";
import type { Runtime } from "../runtime/runtime.ts";
import type { StallMonitor } from "../runtime/stall-monitor.ts";
import type { TimeSlices } from "../runtime/time-slices.ts";
import { withinRoom } from "../upkeep/disk/within-room.ts";
import { type ActiveMember, createActiveMember } from "./active-member.ts";
import type { Lifecycle } from "./lifecycle.ts";
import type { NodeMeter } from "./node-meter.ts";
import type { NodeConfig } from "./node-options.ts";
import type { NodeRegistryHost } from "./registry-host.ts";

export interface RaftRunnerParts {
  readonly context: NodeContext;
  readonly config: NodeConfig;
  readonly storage: OpenedStorage;
  readonly runtime: Runtime;
  readonly lifecycle: Lifecycle;
  readonly deadlines: Deadlines;
  readonly stalls: StallMonitor;
  readonly slices: TimeSlices;
  readonly views: ListViews;
  readonly registry: Pick<NodeRegistryHost, "renewed" | "written">;
  readonly rpc: NodeRpc;
  readonly receipts: ReceiptBook;
  readonly joiner: Joiner;
  readonly surrender: ClusterShutdown;
  readonly ended: EndedClusters;
  readonly former: FormerMembers;
  readonly gossip: () => readonly GossipedNode[];
  /** See `GossipService.isLinkedTo`. */
  readonly isLinkedTo: (cluster: string) => boolean;
  readonly meter: Pick<NodeMeter, "committed" | "report">;
  readonly warnings: () => readonly string[];
  /** Called when the state has changed. */
  readonly applied: () => void;
  /**
   * Called when the node has joined a cluster, or when its cluster has yielded, so that
   * gossip can announce the change.
   */
  readonly clusterChanged: () => void;
}

/**
 * A node's participation in its cluster, from joining it until the cluster yields to another one.
 */
export class RaftRunner {
  readonly #parts: RaftRunnerParts;
  /**
   * N74: an `identify` call that also notices if an answer says that this node's cluster has ended.
   */
  readonly #identify: NodeCalls["identify"];
  /**
   * State of the log as it was opened or, if this node has created a cluster since, after the first
   * entries were written.
   */
  #logState: LogState;
  /** Undefined until Raft starts. */
  #running: ActiveMember | undefined;

  constructor(parts: RaftRunnerParts) {
    this.#parts = parts;
    this.#logState = parts.storage.logStore.opened;
    this.#identify = parts.ended.identify(parts.context.calls, (to, members) =>
      this.#yieldTo(to, members),
    );
    // The node had already yielded before it was restarted.
    if (parts.surrender.yielding !== undefined) parts.lifecycle.serveNothing();
  }

  /** Writes the first entries of a new cluster. Resolves once they are durable. */
  async createLog(members: readonly Member[], settings: InitialSettings): Promise<void> {
    this.#logState = await bootstrapLog(this.#parts.storage.logStore, members, settings);
  }

  /** Call once the node has joined the cluster and this is recorded durably. */
  adopt(cluster: ClusterId): void {
    const { kind } = this.#parts.lifecycle.life;
    if (kind === "refused" || kind === "poisoned" || kind === "stopping") return;
    assert(kind === "waiting", "N16: a node joins only one cluster, and only once");
    this.#beginRaft(this.#activate(cluster));
  }

  /** N42: a restarted member takes part again only after asking the others what they know. */
  comeBack(cluster: ClusterId): void {
    const { config, context, lifecycle, receipts } = this.#parts;
    const active = this.#activate(cluster);
    const { members } = active.raft.configuration();
    const introduced = introduce({
      ...context,
      cluster,
      members: members.filter(({ key }) => key !== context.self.key),
      limitMs: config.raft.electionTimeoutMs,
      identify: this.#identify,
      receipts,
    });
    lifecycle.background(introduced.then(() => this.#beginRaft(active)));
  }

  /** Call this at every tick. */
  tick(): void {
    this.#running?.raft.driver.tick();
    this.#running?.time.look();
    this.#running?.leases.tick();
  }

  #activate(cluster: ClusterId): ActiveMember {
    const { config, context, deadlines, gossip, isLinkedTo, joiner, lifecycle } = this.#parts;
    const { meter, rpc, slices, stalls, storage, runtime } = this.#parts;
    const { logger, self } = context;
    const { autopilot: limits, join, stateLevel } = config;
    const { identity, logStore, stateStore } = storage;
    const { startCounter } = identity.current;
    const transport = rpc.openTransport({ member: self, cluster, startCounter }, (key) =>
      raft.driver.reportDown(key),
    );
    const applied = new AppliedWaits(
      deadlines,
      (): boolean => raft.isDiskHanging() || active.disk.isPaused,
    );
    const raft: RaftMember = new RaftMember({
      ...{ self, cluster, startCounter, logStore, stateStore, stateLevel, transport, logger },
      runtime,
      committed: (latencyMs) => meter.committed(latencyMs),
      logState: this.#logState,
      raftConfig: config.raft,
      driverConfig: config.raftDriver,
      changed: () => this.#changed(),
      mayWrite: (next) => this.#parts.views.preserve(next),
      written: (changes) => active.leases.written(changes),
      registryWritten: () => this.#parts.registry.written(),
      applied: (index) => {
        applied.reached(index);
        this.#parts.applied();
      },
      poisoned: (error) => this.#raftFailed(error),
    });
    const active: ActiveMember = createActiveMember({
      ...context,
      ...{ raft, transport, applied, deadlines, identity, stateLevel, gossip, join, joiner },
      ...{ isLinkedTo, limits, slices, stalls },
      reachableMs: limits.reachableMs,
      state: stateStore,
      space: storage.space,
      identify: this.#identify,
      report: () => meter.report(active, this.#parts.warnings()),
      presencesRenewed: (nodes) => this.#parts.registry.renewed(nodes),
      whyRefused: () => lifecycle.whyRefused(),
      yieldTo: (to, members) => this.#yieldTo(to, members),
    });
    lifecycle.enter({ kind: "returning", active });
    this.#parts.clusterChanged();
    return active;
  }

  /** N16: Raft starts here and nowhere else. */
  #beginRaft(active: ActiveMember): void {
    const { context, lifecycle, rpc, storage, surrender } = this.#parts;
    if (lifecycle.life.kind !== "returning") return;
    lifecycle.enter({ kind: "member", active });
    this.#changed();
    // The only voter has no leader to wait for.
    if (active.raft.configuration().voters.length === 1) active.raft.driver.campaignNow();
    this.#running = active;
    const { driver } = active.raft;
    rpc.setPeerHandler(storage.space ? withinRoom(driver, storage.space, context.clock) : driver);
    if (surrender.yielding !== undefined) this.#yield(active);
    for (const job of active.jobs) lifecycle.background(job.run());
  }

  /** N44: makes this node yield to the cluster `to`. From now on, it serves nothing. */
  #yieldTo(to: ClusterId, members: readonly Member[]): void {
    const { context, gossip, lifecycle, surrender } = this.#parts;
    if (context.signal.aborted) return;
    const live = gossip().filter((member) => member.isLive && member.cluster === to);
    // If gossip shows no live member of that cluster, use the addresses of all known members.
    const known = (live.length > 0 ? live : members).flatMap(({ rpcAddress }) => rpcAddress ?? []);
    const addresses = known.filter((address) => address !== context.self.rpcAddress);
    surrender.begin({ to, addresses });
    lifecycle.serveNothing();
    const { life } = lifecycle;
    // If the node is still starting, `#beginRaft` does this later. Raft then runs only to apply the
    // log.
    if (life.kind === "member") this.#yield(life.active);
  }

  #yield(active: ActiveMember): void {
    const { clusterChanged, lifecycle, surrender } = this.#parts;
    lifecycle.enter({ kind: "yielding", active });
    clusterChanged();
    active.routing.wake();
    lifecycle.background(surrender.finish(active.raft));
  }

  #changed(): void {
    const { former, lifecycle, receipts } = this.#parts;
    const { active, life } = lifecycle;
    if (active === undefined || life.kind === "returning") return;
    const { autopilot, raft, routing, transport } = active;
    const configuration = raft.configuration();
    receipts.forget(configuration.removed);
    transport.setPeers(configuration.members);
    lifecycle.background(former.note(configuration));
    active.events.note(
      raft.driver.view().term,
      raft.leader()?.label,
      configuration,
      active.clock.wallMs(),
    );
    autopilot.changed();
    routing.changed();
  }

  /**
   * R24: if this node's log contradicts the cluster's log, the cluster refuses the node. Any other
   * error is a fault of the node itself.
   */
  #raftFailed(error: Error): void {
    const { config, lifecycle } = this.#parts;
    if (error instanceof CaucusError && error.reason === "log_diverged") {
      const advice = divergedAdvice(config.dataDirectory ?? "DIR");
      const reason = "refused_by_cluster";
      lifecycle.giveUp(new CaucusError("conflict", `${error.message}. ${advice}`, { reason }));
    } else lifecycle.poisoned(error);
  }
}
