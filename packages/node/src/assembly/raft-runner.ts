import { assert, CaucusError } from "@caucus/base";
import type { StateChange } from "@caucus/kv";
import type { ClusterId, LogState, Member, MemberKey } from "@caucus/raft";
import type { NodeCalls } from "@caucus/rpc";
import { divergedAdvice } from "@caucus/storage";
import type { MemberApi } from "../api/member-api.ts";
import type { AccessControl } from "../auth/access-control.ts";
import { bootstrapLog, type InitialSettings } from "../membership/bootstrap/bootstrap-log.ts";
import { introduce } from "../membership/introduction.ts";
import { MemberEvents } from "../membership/member-reports.ts";
import type { ListViews } from "../replica/list-views.ts";
import { RaftMember } from "../replica/raft-member.ts";
import { AppliedWaits } from "../requests/applied-waits.ts";
import { LateCall } from "../runtime/late-call.ts";
import { withinRoom } from "../upkeep/disk/within-room.ts";
import type { WatchHub } from "../watch/watch-hub.ts";
import { type ActiveMember, createActiveMember } from "./active-member.ts";
import type { ConnectedNode } from "./connected-node.ts";
import type { NodeMeter } from "./node-meter.ts";
import type { NodeRegistryHost } from "./registry-host.ts";

/** The services that Raft reports to. They are built after the runner, and before Raft starts. */
export interface NodeServices {
  readonly service: Pick<MemberApi, "readiness">;
  readonly sessionWaits: { changed(): void };
  readonly deletionWaits: { changed(): void };
  readonly access: AccessControl;
  readonly watches: Pick<WatchHub, "changed" | "mayCompact">;
  readonly views: ListViews;
  readonly metrics: NodeMeter;
  readonly registry: NodeRegistryHost;
}

/**
 * A node's participation in its cluster, from joining it until the cluster yields to another one.
 */
export class RaftRunner {
  readonly #node: ConnectedNode;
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
  /** Whether entries have been applied since the last tick. */
  #hasApplied = false;

  constructor(node: ConnectedNode) {
    this.#node = node;
    this.#logState = node.storage.logStore.opened;
    this.#identify = node.ended.identify(node.calls, (to, members) => this.#yieldTo(to, members));
  }

  /** Writes the first entries of a new cluster. Resolves once they are durable. */
  async createLog(members: readonly Member[], settings: InitialSettings): Promise<void> {
    this.#logState = await bootstrapLog(this.#node.storage.logStore, members, settings);
  }

  /** Call once the node has joined the cluster and this is recorded durably. */
  adopt(cluster: ClusterId, services: NodeServices): void {
    const { kind } = this.#node.lifecycle.life;
    if (kind === "refused" || kind === "poisoned" || kind === "stopping") return;
    assert(kind === "waiting", "N16: a node joins only one cluster, and only once");
    this.#beginRaft(this.#activate(cluster, services));
  }

  /** N42: a restarted member takes part again only after asking the others what they know. */
  comeBack(cluster: ClusterId, services: NodeServices): void {
    const { config, lifecycle, self } = this.#node;
    const active = this.#activate(cluster, services);
    const { members } = active.raft.configuration();
    const introduced = introduce({
      ...this.#node,
      cluster,
      members: members.filter(({ key }) => key !== self.key),
      limitMs: config.raft.electionTimeoutMs,
      identify: this.#identify,
    });
    lifecycle.background(introduced.then(() => this.#beginRaft(active)));
  }

  /** Call this at every tick. */
  tick(): void {
    if (this.#running === undefined) return;
    const { leases, raft, time } = this.#running;
    raft.driver.tick();
    raft.unapplied.tick();
    if (this.#hasApplied) time.look();
    this.#hasApplied = false;
    if (leases.tick() === "busy") this.#tickSoon();
  }

  #tickSoon(): void {
    const { alarm, clock, config } = this.#node;
    alarm.tickBy(clock.monotonicMs() + config.raftDriver.tickMs);
  }

  #activate(cluster: ClusterId, services: NodeServices): ActiveMember {
    const node = this.#node;
    const { config, gossip, lifecycle, self, state, storage } = node;
    const { access, metrics, registry, service, views, watches } = services;
    const peerDown = new LateCall<[MemberKey]>();
    const isStuck = new LateCall<[], boolean>();
    const leasesWritten = new LateCall<[Iterable<StateChange>]>();
    const own = { member: self, cluster, startCounter: node.identity.current.startCounter };
    const transport = node.rpc.openTransport(own, peerDown.call);
    const applied = new AppliedWaits(node.deadlines, isStuck.call);
    const raft = new RaftMember({
      ...node,
      cluster,
      transport,
      logStore: storage.logStore,
      logState: this.#logState,
      raftConfig: config.raft,
      driverConfig: config.raftDriver,
      committed: (latencyMs) => metrics.committed(latencyMs),
      changed: () => this.#changed(),
      mayWrite: (next) => views.preserve(next),
      mayCompact: (revision) => watches.mayCompact(revision),
      written: leasesWritten.call,
      registryWritten: () => registry.written(),
      applied: (index) => {
        this.#hasApplied = true;
        node.rests.changed();
        applied.reached(index);
        access.changed();
        watches.changed();
        services.sessionWaits.changed();
        services.deletionWaits.changed();
        registry.applied();
        if (this.#running?.routing.route.kind === "self") this.#running.leases.applied();
        this.#running?.deletions.applied();
      },
      transferring: () => this.#running?.leases.handingOver(),
      poisoned: (error) => this.#raftFailed(error),
    });
    const events = new MemberEvents(self.key);
    const active = createActiveMember({
      ...node,
      raft,
      transport,
      applied,
      events,
      join: config.join,
      limits: config.autopilot,
      reachableMs: config.autopilot.reachableMs,
      space: storage.space,
      identify: this.#identify,
      gossip: () => gossip.service?.members() ?? [],
      isLinkedTo: (other) => gossip.service?.isLinkedTo(other) === true,
      report: (query) => ({
        ...metrics.report({ events, raft, state }, [
          ...service.readiness().reasons,
          ...access.expiring.warnings(),
        ]),
        traffic: query && metrics.traffic?.(query),
      }),
      measuredRoundTrip: (label, tookMs) => metrics.measuredRoundTrip(label, tookMs),
      presencesRenewed: (nodes) => registry.renewed(nodes),
      outvoted: (verdict) => this.#outvoted(raft, verdict),
      removed: () => gossip.announceRemoval(),
      whyRefused: () => lifecycle.whyRefused(),
      yieldTo: (to, members) => this.#yieldTo(to, members),
    });
    peerDown.connect((key) => {
      raft.driver.reportDown(key);
      node.rests.changed();
    });
    isStuck.connect(() => raft.isDiskHanging() || active.disk.isPaused);
    leasesWritten.connect((changes) => active.leases.written(changes));
    lifecycle.enter({ kind: "returning", active });
    gossip.announceCluster();
    return active;
  }

  /** N16: Raft starts here and nowhere else. */
  #beginRaft(active: ActiveMember): void {
    const { clock, lifecycle, rpc, storage, shutdown } = this.#node;
    if (lifecycle.life.kind !== "returning") return;
    lifecycle.enter({ kind: "member", active });
    this.#changed();
    // The only voter has no leader to wait for.
    if (active.raft.configuration().voters.length === 1) active.raft.driver.campaignNow();
    this.#running = active;
    this.#tickSoon();
    const { driver } = active.raft;
    rpc.setPeerHandler(storage.space ? withinRoom(driver, storage.space, clock) : driver, driver);
    if (shutdown.yielding !== undefined) this.#yield(active);
    for (const job of active.jobs) lifecycle.background(job.run());
  }

  /** N94: wrong data is a failure of storage, so the node resigns and stops in this very turn. */
  #outvoted(raft: RaftMember, verdict: string): void {
    const { logger, storage } = this.#node;
    storage.condemn?.(verdict).catch((thrown: unknown) => {
      logger.error("the verdict on the data was not stored", { error: String(thrown) });
    });
    raft.driver.storageFailed(new CaucusError("poisoned", verdict));
  }

  /** N44: makes this node yield to the cluster `to`. From now on, it serves nothing. */
  #yieldTo(to: ClusterId, members: readonly Member[]): void {
    const { gossip, lifecycle, self, shutdown, signal } = this.#node;
    if (signal.aborted) return;
    const live = (gossip.service?.members() ?? []).filter(
      (member) => member.isLive && member.cluster === to,
    );
    // If gossip shows no live member of that cluster, use the addresses of all known members.
    const known = (live.length > 0 ? live : members).flatMap(({ rpcAddress }) => rpcAddress ?? []);
    const addresses = known.filter((address) => address !== self.rpcAddress);
    shutdown.begin({ to, addresses });
    lifecycle.serveNothing(shutdown.cause);
    const { life } = lifecycle;
    // If the node is still starting, `#beginRaft` does this later. Raft then runs only to apply the
    // log.
    if (life.kind === "member") this.#yield(life.active);
  }

  #yield(active: ActiveMember): void {
    const { gossip, lifecycle, shutdown } = this.#node;
    lifecycle.enter({ kind: "yielding", active });
    gossip.announceCluster();
    active.routing.wake();
    lifecycle.background(shutdown.finish(active.raft));
  }

  #changed(): void {
    const { former, lifecycle, receipts, rests } = this.#node;
    const { active, life } = lifecycle;
    if (active === undefined || life.kind === "returning") return;
    const { autopilot, raft, routing, transport } = active;
    const configuration = raft.configuration();
    receipts.forget(configuration.removed);
    transport.setPeers(configuration.members);
    lifecycle.background(former.note(configuration));
    active.events.note(raft.driver.view(), active.clock.wallMs());
    autopilot.changed();
    routing.changed();
    rests.changed();
  }

  /**
   * R24: if this node's log contradicts the cluster's log, the cluster refuses the node. Any other
   * error is a fault of the node itself.
   */
  #raftFailed(error: Error): void {
    const { config, lifecycle } = this.#node;
    if (error instanceof CaucusError && error.reason === "log_diverged") {
      const advice = divergedAdvice(config.dataDirectory ?? "DIR");
      const reason = "refused_by_cluster";
      lifecycle.giveUp(new CaucusError("conflict", `${error.message}. ${advice}`, { reason }));
    } else lifecycle.poisoned(error);
  }
}
