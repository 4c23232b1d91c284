import type { TrafficQuery } from "../api/load-reports.ts";
import type { MemberReport } from "../api/member-report.ts";
import { LeaseKeeper } from "../leases/lease-keeper.ts";
import { LeaseTime } from "../leases/lease-time.ts";
import { Autopilot } from "../membership/autopilot/autopilot.ts";
import type { AutopilotLimits } from "../membership/autopilot/autopilot-options.ts";
import { AddressScout } from "../membership/join/address-scout.ts";
import { JoinLoop } from "../membership/join/join-loop.ts";
import type { Joiner } from "../membership/join/joiner.ts";
import type { MemberEvents } from "../membership/member-reports.ts";
import { ClusterMonitor } from "../membership/split-brain/cluster-monitor.ts";
import type { YieldTo } from "../membership/split-brain/ended-clusters.ts";
import { LeaderRouting } from "../replica/leader-routing.ts";
import { endsLargeLease } from "../replica/lease-reads.ts";
import { WriteRouter } from "../requests/write-router.ts";
import type { ServiceRefusal } from "../runtime/node-context.ts";
import { ClientAddressKeeper } from "../upkeep/client-address-keeper.ts";
import { DeletionKeeper } from "../upkeep/deletion-keeper.ts";
import { DiskKeeper } from "../upkeep/disk/disk-keeper.ts";
import { FirstCatchUp } from "../upkeep/first-catch-up.ts";
import { HistoryComparison } from "../upkeep/history/history-comparison.ts";
import { HistoryKeeper } from "../upkeep/history/history-keeper.ts";
import { HungLeader } from "../upkeep/leadership/hung-leader.ts";
import { LeaderMonitor } from "../upkeep/leadership/leader-monitor.ts";
import { ReadMonitor } from "../upkeep/leadership/read-monitor.ts";
import type { MemberContext, MemberJob } from "../upkeep/member-job.ts";
import { LevelKeeper } from "../upkeep/state-level/level-keeper.ts";
import { TableMonitor } from "../upkeep/table-monitor.ts";
import { ClockMonitor } from "../upkeep/time/clock-monitor.ts";
import { LeaderTime } from "../upkeep/time/leader-time.ts";

/** What a member is built from, once its Raft exists. */
export interface ActiveMemberParts extends Omit<MemberContext, "routing" | "time" | "writes"> {
  readonly joiner: Joiner;
  /** See `GossipService.isLinkedTo`. */
  readonly isLinkedTo: (cluster: string) => boolean;
  readonly limits: AutopilotLimits;
  readonly yieldTo: YieldTo;
  readonly events: MemberEvents;
  readonly report: (traffic?: TrafficQuery) => MemberReport;
  readonly presencesRenewed: (nodes: readonly string[]) => void;
  readonly removed: () => void;
  readonly outvoted: (verdict: string) => void;
  readonly whyRefused: () => ServiceRefusal | undefined;
}

/** The parts of a node that exist only once it belongs to a cluster. */
export interface ActiveMember extends ActiveMemberParts {
  readonly routing: LeaderRouting;
  readonly time: LeaderTime;
  readonly writes: WriteRouter;
  readonly jobs: readonly MemberJob[];
  readonly autopilot: Autopilot;
  readonly joinLoop: JoinLoop;
  readonly clusterMonitor: ClusterMonitor;
  readonly comparison: HistoryComparison;
  readonly clocks: ClockMonitor;
  readonly leases: LeaseKeeper;
  readonly deletions: DeletionKeeper;
  readonly disk: DiskKeeper;
  readonly leadership: LeaderMonitor;
  readonly firstCatchUp: FirstCatchUp;
}

export function createActiveMember(parts: ActiveMemberParts): ActiveMember {
  const { clock, raft, state } = parts;
  const routing = new LeaderRouting(() => raft.route());
  const clocks = new ClockMonitor(parts);
  const disk = new DiskKeeper(parts);
  const time = new LeaderTime({
    clock,
    state,
    leading: () => {
      const { configuration, role, term } = raft.driver.view();
      return role === "leader" ? { term, configurationIndex: configuration.index } : undefined;
    },
    dateMs: () => clocks.dateMs(),
  });
  const leaseTime = new LeaseTime();
  const leases = new LeaseKeeper({
    clock,
    state,
    view() {
      const { commitIndex, lastIndex, role, term } = raft.driver.view();
      const nowMs = leaseTime.at(raft.driver.clockMs(), raft.driver.readStallsMs());
      return { nowMs, commitIndex, lastIndex, role, term };
    },
    isApplyingLongEntry: () => raft.driver.isApplyingLongEntry(),
    stamps: () => disk.leader.stamp(time.stamps()),
    propose: (data, deadlineMs, done) => raft.driver.propose(data, deadlineMs, done),
    read: (deadlineMs, done) => raft.driver.read(deadlineMs, done),
    unapplied: raft.unapplied,
  });
  const writes = new WriteRouter({
    ...parts,
    routing,
    stamps: () => disk.leader.stamp(time.stamps()),
    takesLong: (data) => endsLargeLease(parts.state, data),
    diskRefusalOf: (data) => disk.leader.refusalOf(data),
    checkDeletion: (data, principal) => disk.deletions.check(data, principal),
    refused: (why) => raft.driver.refused(undefined, why),
    driver: raft.driver,
    ownResults: () => (raft.driver.commitsEarly() ? raft.results : undefined),
  });
  return withJobs({ ...parts, routing, time, writes, clocks, disk, leases });
}

function withJobs(
  context: ActiveMemberParts &
    Pick<ActiveMember, "clocks" | "disk" | "leases" | "routing" | "time" | "writes">,
): ActiveMember {
  const { clocks, disk } = context;
  const comparison = new HistoryComparison(context);
  const joinLoop = new JoinLoop(context);
  const clusterMonitor = new ClusterMonitor(context);
  const level = new LevelKeeper(context);
  const autopilot = new Autopilot({
    ...context,
    neededLevel: () => level.needed,
    diskLines: (asker) => disk.leader.explain(asker),
  });
  const firstCatchUp = new FirstCatchUp(context);
  const leadership = new LeaderMonitor(context);
  const deletions = new DeletionKeeper(context);
  // Jobs start in this order, and their warnings are shown in it.
  const jobs: readonly MemberJob[] = [
    clocks,
    comparison,
    disk,
    joinLoop,
    clusterMonitor,
    new AddressScout(context),
    autopilot,
    level,
    new HistoryKeeper(context),
    firstCatchUp,
    new ClientAddressKeeper(context),
    new TableMonitor(context),
    leadership,
    new ReadMonitor(context),
    new HungLeader(context),
    deletions,
  ];
  return {
    ...context,
    jobs,
    autopilot,
    clusterMonitor,
    comparison,
    deletions,
    firstCatchUp,
    joinLoop,
    leadership,
  };
}
