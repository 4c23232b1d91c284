import type { StateStore } from "@caucus/kv";
import type { NodeCalls } from "@caucus/rpc";
import type { DiskSpace, IdentityStore } from "@caucus/storage";
import type { DigestRequest } from "../admin/admin-reports.ts";
import type { GossipedNode } from "../api/gossip-service.ts";
import { digestKeys } from "../backup/key-digest.ts";
import { LeaseKeeper } from "../leases/lease-keeper.ts";
import { Autopilot } from "../membership/autopilot/autopilot.ts";
import type { AutopilotLimits } from "../membership/autopilot/autopilot-options.ts";
import { AddressScout } from "../membership/join/address-scout.ts";
import { readPromise } from "../membership/join/intention.ts";
import { JoinLoop } from "../membership/join/join-loop.ts";
import type { Joiner } from "../membership/join/joiner.ts";
import { ClusterMonitor } from "../membership/split-brain/cluster-monitor.ts";
import type { YieldTo } from "../membership/split-brain/ended-clusters.ts";
import { LeaderRouting } from "../replica/leader-routing.ts";
import type { RaftMember } from "../replica/raft-member.ts";
import type { AppliedWaits } from "../requests/applied-waits.ts";
import { WritePath } from "../requests/write-path.ts";
import type { Deadlines } from "../runtime/deadlines.ts";
import type { NodeContext, ServiceRefusal } from "../runtime/node-context.ts";
import type { NodeTransport } from "../runtime/node-rpc.ts";
import type { StallMonitor } from "../runtime/stall-monitor.ts";
import type { TimeSlices } from "../runtime/time-slices.ts";
import { DiskKeeper } from "../upkeep/disk/disk-keeper.ts";
import { HistoryComparison } from "../upkeep/history/history-comparison.ts";
import { HistoryKeeper } from "../upkeep/history/history-keeper.ts";
import { LevelKeeper } from "../upkeep/state-level/level-keeper.ts";
import { ClockMonitor } from "../upkeep/time/clock-monitor.ts";
import { LeaderTime } from "../upkeep/time/leader-time.ts";

/** The parts of a node that exist only once it belongs to a cluster. */
export interface ActiveMember {
  readonly raft: RaftMember;
  readonly applied: AppliedWaits;
  readonly routing: LeaderRouting;
  readonly writes: WritePath;
  readonly autopilot: Autopilot;
  readonly joinLoop: JoinLoop;
  readonly watch: ClusterMonitor;
  readonly level: LevelKeeper;
  readonly history: HistoryKeeper;
  readonly comparison: HistoryComparison;
  readonly digestKeys: (request: DigestRequest) => Promise<string>;
  readonly scout: AddressScout;
  readonly time: LeaderTime;
  readonly clocks: ClockMonitor;
  readonly leases: LeaseKeeper;
  readonly disk: DiskKeeper;
}

export interface ActiveMemberParts {
  readonly raft: RaftMember;
  readonly applied: AppliedWaits;
  readonly transport: NodeTransport;
  readonly state: StateStore;
  /** The newest state level that this node accepts. */
  readonly stateLevel: number;
  readonly identity: IdentityStore;
  readonly space: DiskSpace | undefined;
  readonly join: readonly string[];
  readonly joiner: Joiner;
  /**
   * An `identify` call for background loops. It also notices if an answer says that this node's
   * cluster has ended.
   */
  readonly identify: NodeCalls["identify"];
  readonly gossip: () => readonly GossipedNode[];
  /** See `GossipService.isLinkedTo`. */
  readonly isLinkedTo: (cluster: string) => boolean;
  readonly deadlines: Deadlines;
  readonly stalls: StallMonitor;
  readonly slices: TimeSlices;
  readonly limits: AutopilotLimits;
  readonly yieldTo: YieldTo;
  readonly whyRefused: () => ServiceRefusal | undefined;
}

export function createActiveMember(context: NodeContext, parts: ActiveMemberParts): ActiveMember {
  const { calls, clock, self } = context;
  const { applied, deadlines, gossip, identify, identity, join, joiner, limits, raft } = parts;
  const { slices, stalls, state, stateLevel, transport, whyRefused, yieldTo } = parts;
  const routing = new LeaderRouting(() => raft.route());
  const clocks = new ClockMonitor({ ...context, raft, identify });
  const time = new LeaderTime({
    clock,
    state,
    leading: () => {
      const { configuration, role, term } = raft.driver.view();
      return role === "leader" ? { term, configurationIndex: configuration.index } : undefined;
    },
    dateMs: () => clocks.dateMs(),
  });
  const { reachableMs } = limits;
  const { space } = parts;
  const disk = new DiskKeeper({ ...context, applied, raft, reachableMs, space, state });
  const writes = new WritePath({
    ...{ applied, calls, clock, deadlines, routing, stalls, stateLevel, whyRefused },
    stamps: () => time.stamps(),
    whyNoRoom: (data) => disk.leader.refusalOf(data),
    refused: (why) => raft.driver.refused(undefined, why),
    propose: (data, deadlineMs, done) => raft.driver.propose(data, deadlineMs, done),
  });
  const leases = new LeaseKeeper({
    ...{ clock, state },
    view: () => raft.driver.view(),
    stamps: () => time.stamps(),
    propose: (data, deadlineMs, done) => raft.driver.propose(data, deadlineMs, done),
    read: (deadlineMs, done) => raft.driver.read(deadlineMs, done),
  });
  const level = new LevelKeeper({ ...context, raft, state, stateLevel, writes });
  const neededLevel = (): number => level.needed;
  return {
    ...{ raft, applied, routing, writes, time, clocks, leases, level, disk },
    history: new HistoryKeeper({ ...context, raft, state, time, writes }),
    comparison: new HistoryComparison({ ...context, raft, slices, state }),
    digestKeys: (request) =>
      digestKeys({ ...context, cluster: raft.cluster, slices, state }, request),
    autopilot: new Autopilot({
      ...context,
      ...{ gossip, limits, neededLevel, raft, state, transport, writes },
      diskLines: (asker) => disk.leader.explain(asker),
    }),
    joinLoop: new JoinLoop({
      ...context,
      ...{ gossip, identity, join, joiner, raft, routing, transport },
    }),
    watch: new ClusterMonitor({
      ...context,
      ...{ gossip, identify, join, state, yieldTo },
      isLinkedTo: parts.isLinkedTo,
      cluster: raft.cluster,
      configuration: () => raft.configuration(),
      isFounder: readPromise(identity)?.asker === self.key,
    }),
    scout: new AddressScout({ ...context, gossip, identify, join, raft, transport }),
  };
}

/**
 * Starts a member's background loops, which run until the node stops. Any of their promises may
 * reject.
 */
export function runningLoops({
  clocks,
  level,
  disk,
  history,
  comparison,
  autopilot,
  scout,
  joinLoop,
  watch,
}: ActiveMember): Promise<void>[] {
  return [
    clocks.run(),
    disk.run(),
    joinLoop.run(),
    watch.run(),
    scout.run(),
    autopilot.reconciler.run(),
    level.run(),
    history.run(),
    comparison.run(),
  ];
}
