import type { MemberKey, PeerProgress } from "@caucus/raft";
import { tryDeletions } from "./deletion-trial.ts";
import type { RaftCluster } from "./raft-machine.ts";
import type { RaftProcess } from "./raft-process.ts";

const PROPERTY = "R40: Full Disks Lead Last";
/** The others have campaigned at least once by then, in election timeouts. */
const HEAD_START_TIMEOUTS = 3;

export interface FullDiskTrial {
  readonly world: RaftCluster;
  readonly leader: () => RaftProcess | undefined;
  /** Runs the simulation until `missing` returns undefined. Reports if that takes too long. */
  readonly until: (since: string, missing: () => string | undefined) => void;
  readonly unrest: () => string | undefined;
}

/**
 * R40, in a cluster at rest. First, a leader must hand over to the one voter that has room. Then all
 * disks are full and the leader restarts: nobody may campaign early, yet somebody must lead again.
 */
export function tryFullDisks({ leader, unrest, until, world }: FullDiskTrial): void {
  const { counters, machines, options, scheduler, suite } = world;
  // A member that was mute has applied all, but its leader may not have heard from it yet.
  const missing = (): string | undefined => unrest() ?? unheard(world, leader() as RaftProcess);
  if (missing() !== undefined) until("all came to rest", missing);
  if (suite.violation !== undefined) return;
  const first = leader() as RaftProcess;
  const { voters } = first.status.configuration;
  const roomy = voters.findLast((key) => key !== first.key);
  if (roomy === undefined || voters.some((key) => world.machineOf(key)?.node === undefined)) return;
  const fill = (keys: readonly MemberKey[]): void => {
    for (const { node } of machines) node?.setFullDisks(keys, false);
  };
  counters.add("full disks at rest");
  fill(voters.filter((key) => key !== roomy));
  let hasEnded = false;
  first.enter(() => {
    first.driver.transferLeadership(undefined, () => {
      hasEnded = true;
    });
    if (first.driver.view().transferTarget === roomy) return;
    suite.report(PROPERTY, `node ${first.label} does not hand over to the voter that has room`);
  });
  until("a hand-over", () => (hasEnded ? unrest() : "it has not ended"));
  if (suite.violation !== undefined) return;

  const second = leader() as RaftProcess;
  const earliestMs = scheduler.nowMs + HEAD_START_TIMEOUTS * options.raft.electionTimeoutMs;
  second.machine.crash();
  world.machineOf(second.key)?.start();
  fill(voters);
  until("all disks became full", () => {
    if (leader() === undefined || scheduler.nowMs >= earliestMs) return unrest();
    suite.report(PROPERTY, `node ${leader()?.label} has a full disk, but let nobody go first`);
    return undefined;
  });
  if (suite.violation !== undefined) return;
  tryDeletions(world, leader() as RaftProcess, (hasEnded) =>
    until("a write on full disks", () => (hasEnded() ? unrest() : "it has no answer")),
  );
}

function unheard(world: RaftCluster, { driver, status }: RaftProcess): string | undefined {
  const isAwaited = ({ key, matchIndex }: PeerProgress): boolean =>
    world.machineOf(key)?.node !== undefined &&
    status.configuration.voters.includes(key) &&
    matchIndex < status.lastIndex;
  return driver.status().peers.some(isAwaited) ? "a voter has not confirmed its log" : undefined;
}
