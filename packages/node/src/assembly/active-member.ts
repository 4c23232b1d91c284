import type { MemberReport } from "../api/member-report.ts";
import { LeaseKeeper } from "../leases/lease-keeper.ts";
import { Autopilot } from "../membership/autopilot/autopilot.ts";
import type { AutopilotLimits } from "../membership/autopilot/autopilot-options.ts";
import { AddressScout } from "../membership/join/address-scout.ts";
import { JoinLoop } from "../membership/join/join-loop.ts";
import type { Joiner } from "../membership/join/joiner.ts";
import { MemberEvents } from "../membership/member-reports.ts";
import { ClusterMonitor } from "../membership/split-brain/cluster-monitor.ts";
import type { YieldTo } from "../membership/split-brain/ended-clusters.ts";
import { LeaderRouting } from "../replica/leader-routing.ts";
import { WritePath } from "../requests/write-path.ts";
import type { Deadlines } from "../runtime/deadlines.ts";
import type { ServiceRefusal } from "../runtime/node-context.ts";
import type { StallMonitor } from "../runtime/stall-monitor.ts";
import { ClientAddressKeeper } from "../upkeep/client-address-keeper.ts";
import { DiskKeeper } from "../upkeep/disk/disk-keeper.ts";
import { FirstCatchUp } from "../upkeep/first-catch-up.ts";
import { HistoryComparison } from "../upkeep/history/history-comparison.ts";
import { HistoryKeeper } from "../upkeep/history/history-keeper.ts";
import type { MemberContext, MemberJob } from "../upkeep/member-job.ts";
import { LevelKeeper } from "../upkeep/state-level/level-keeper.ts";
import { ClockMonitor } from "../upkeep/time/clock-monitor.ts";
import { LeaderTime } from "../upkeep/time/leader-time.ts";

/** The parts of a node that exist only once it belongs to a cluster. */
export interface ActiveMember extends MemberContext {
  readonly jobs: readonly MemberJob[];
  readonly autopilot: Autopilot;
  readonly joinLoop: JoinLoop;
  readonly rivals: ClusterMonitor;
  readonly comparison: HistoryComparison;
  readonly clocks: ClockMonitor;
  readonly leases: LeaseKeeper;
  readonly disk: DiskKeeper;
  readonly firstCatchUp: FirstCatchUp;
  readonly events: MemberEvents;
  readonly report: () => MemberReport;
  readonly presencesRenewed: (nodes: readonly string[]) => void;
}

export interface ActiveMemberParts extends Omit<MemberContext, "routing" | "time" | "writes"> {
  readonly joiner: Joiner;
  readonly isLinkedTo: (cluster: string) => boolean;
  readonly deadlines: Deadlines;
  readonly stalls: StallMonitor;
  readonly limits: AutopilotLimits;
  readonly yieldTo: YieldTo;
  readonly report: () => MemberReport;
  readonly presencesRenewed: ActiveMember["presencesRenewed"];
  readonly whyRefused: () => ServiceRefusal | undefined;
}

export function createActiveMember(parts: ActiveMemberParts): ActiveMember {
  const { applied, calls, clock, deadlines, raft, stalls, state, stateLevel, whyRefused } = parts;
  const routing = new LeaderRouting(() => raft.route());
  const time = new LeaderTime({
    clock,
    state,
    leading: () => {
      const { configuration, role, term } = raft.driver.view();
      return role === "leader" ? { term, configurationIndex: configuration.index } : undefined;
    },
    dateMs: () => clocks.dateMs(),
  });
  const writes = new WritePath({
    ...{ applied, calls, clock, deadlines, routing, stalls, stateLevel, whyRefused },
    stamps: () => time.stamps(),
    whyNoRoom: (data) => disk.leader.refusalOf(data),
    refused: (why) => raft.driver.refused(undefined, why),
    propose(data, deadlineMs, done, isForwarded) {
      raft.driver.propose(data, deadlineMs, done, isForwarded);
      leases.proposed(data, lastIndex);
    },
  });
  const lastIndex = (): number => raft.driver.view().lastIndex;
  const leases: LeaseKeeper = new LeaseKeeper({
    ...{ clock, state },
    view: () => raft.driver.view(),
    isApplyingLongEntry: () => raft.driver.isApplyingLongEntry(),
    stamps: () => time.stamps(),
    propose: (data, deadlineMs, done) => raft.driver.propose(data, deadlineMs, done),
    read: (deadlineMs, done, until) => raft.driver.read(deadlineMs, done, until),
  });
  const context = { ...parts, routing, time, writes };
  const clocks: ClockMonitor = new ClockMonitor(context);
  const comparison = new HistoryComparison(context);
  const disk: DiskKeeper = new DiskKeeper(context);
  const joinLoop = new JoinLoop(context);
  const rivals = new ClusterMonitor(context);
  const level = new LevelKeeper(context);
  const autopilot = new Autopilot({
    ...context,
    neededLevel: () => level.needed,
    diskLines: (asker) => disk.leader.explain(asker),
  });
  const firstCatchUp = new FirstCatchUp(context);
  // Jobs start in this order, and their warnings are shown in it.
  const jobs: readonly MemberJob[] = [
    clocks,
    comparison,
    disk,
    joinLoop,
    rivals,
    new AddressScout(context),
    autopilot,
    level,
    new HistoryKeeper(context),
    firstCatchUp,
    new ClientAddressKeeper(context),
  ];
  const events = new MemberEvents();
  return {
    ...context,
    jobs,
    events,
    autopilot,
    clocks,
    comparison,
    disk,
    firstCatchUp,
    joinLoop,
    leases,
    rivals,
  };
}
