/** What can go wrong while a follower may know of a commit before its leader does (R50 to R53). */
import type { Dice } from "../kernel/dice.ts";
import type { RaftChecker } from "./checkers/raft-checker.ts";
import type { FullDiskTrial } from "./full-disk-trial.ts";
import { read, write } from "./idle-requests.ts";
import type { RaftCluster, RaftMachine } from "./raft-machine.ts";
import type { RaftNemesis } from "./raft-nemesis.ts";
import type { RaftProcess } from "./raft-process.ts";

const PROPERTY = "R53: Reads Need No Disk Of A Follower";
const FAULTS = ["crash", "partition", "change of members", "full disk", "hanging disk"] as const;

/** Strikes just after a follower has committed an entry by itself, and reads on all members then. */
export function strikeEarlyCommits(
  world: RaftCluster,
  dice: Dice,
  nemesis: RaftNemesis,
): RaftChecker {
  const { counters, machines, network, options, scheduler } = world;
  const timeoutMs = options.raft.electionTimeoutMs;
  const strike = (follower: RaftMachine, leader: RaftMachine, others: RaftMachine[]): void => {
    const fault = dice.pick(FAULTS);
    counters.add(`early commit meets a ${fault}`);
    // Unless the acknowledgement is lost, the leader knows of the commit too soon for anything to happen.
    if (dice.chance(0.7)) nemesis.cutOff([follower.label], "out", options.network.delayMsMax);
    const victim = dice.pick([follower, follower, leader]);
    if (fault === "crash") nemesis.crashBriefly(victim, dice.exponential(dice.pick([1, 50])));
    else if (fault === "partition")
      nemesis.cutOff([victim.label], dice.pick(["both", "in", "out"]), dice.exponential(timeoutMs));
    else if (fault === "change of members") nemesis.changeMembership();
    else if (fault === "full disk") nemesis.fillDisks(dice.pick([victim, ...others]));
    else for (const each of dice.chance(0.5) ? others : [victim]) nemesis.hangDisk(each);
    for (const { node } of [leader, ...others])
      scheduler.after(dice.exponential(options.network.delayMsMax), () => read(node, timeoutMs));
  };
  return {
    stepped(node, before, after) {
      if (after.role !== "follower" || after.commitIndex === before.commitIndex) return;
      const leader = machines.find(
        (each) => each.node?.status.role === "leader" && each.node.status.term === after.term,
      );
      const follower = machines.find((each) => each.node === node);
      if (!leader?.node || !follower || leader.node.status.commitIndex >= after.commitIndex) return;
      counters.add("early commit");
      if (network.isCalm || !dice.chance(options.targetedFaults.earlyCommitRate)) return;
      const { voters } = after.configuration;
      const others = machines.filter(
        (each) => each !== leader && each !== follower && voters.includes(each.key),
      );
      scheduler.after(0, () => strike(follower, leader, others));
    },
  };
}

/** In a cluster at rest, stages the moments that chance rarely brings about. The checkers judge the reads. */
export function tryEarlyCommits(trial: FullDiskTrial): void {
  for (const stage of [tryHangingFollowers, tryForgottenCommit, tryStaleTail, tryDeposedLeader]) {
    const first = trial.leader();
    if (first === undefined || trial.world.suite.violation !== undefined) return;
    const { voters } = first.status.configuration;
    const running = trial.world.machines.flatMap(({ node }) =>
      node && node !== first ? [node] : [],
    );
    const followers = running.filter(({ key }) => voters.includes(key));
    if (followers.length !== voters.length - 1) return;
    const pass = (ms: number, isOver = (): boolean => false): void => {
      const { scheduler, suite } = trial.world;
      const endMs = scheduler.nowMs + ms;
      while (scheduler.nowMs < endMs && !isOver() && suite.violation === undefined)
        scheduler.step();
    };
    // Targeted faults slow the clock of a new leader even now, and the trials count on its timeouts.
    first.machine.clock.setRate(1);
    stage({ world: trial.world, first, followers, pass });
    trial.until("a trial of early commits", trial.unrest);
  }
}

interface Stage {
  readonly world: RaftCluster;
  /** The leader. */
  readonly first: RaftProcess;
  /** All other voters. */
  readonly followers: RaftProcess[];
  readonly pass: (ms: number, isOver?: () => boolean) => void;
}

/**
 * R53: while an announced entry waits for disks that hang, every member answers reads and stays caught up. Or one
 * of two followers goes: a while before the other's disk hangs, or a while after.
 */
function tryHangingFollowers({ first, followers, pass, world }: Stage): void {
  const { counters, network, options, suite } = world;
  const { electionTimeoutMs } = options.raft;
  if (followers.length === 0 || followers.length > 2) return;
  counters.add("followers' disks hang at rest");
  const hang = (): void => {
    for (const { machine } of followers) machine.disk.hang();
  };
  const gone = followers.length === 2 && options.seed % 3 > 0 ? followers.pop() : undefined;
  if (gone && options.seed % 3 === 1) {
    hang();
    write(first);
    pass(2 * electionTimeoutMs);
  }
  const join = network.cutOff(gone ? [gone.label] : [], "both");
  if (gone && options.seed % 3 === 2) pass(electionTimeoutMs);
  hang();
  write(first);
  pass(3 * electionTimeoutMs);
  // A hanging disk fills its follower's window. One that lacks committed entries then reads nothing in any case.
  const { commitIndex } = first.status;
  const readers = [first, ...followers].filter(({ status }) => status.lastIndex >= commitIndex);
  const unanswered = new Set(readers);
  for (const node of unanswered) read(node, 2 * electionTimeoutMs, () => unanswered.delete(node));
  pass(2 * electionTimeoutMs);
  for (const { label } of unanswered) suite.report(PROPERTY, `node ${label} answers no read`);
  for (const { driver, label } of readers)
    if (!driver.status().lag.isCaughtUp) suite.report(PROPERTY, `node ${label} seems to be behind`);
  join();
  for (const { machine } of followers) machine.disk.resume();
}

/** R53: a follower commits an entry and restarts, before the leader or the other follower has heard of that. */
function tryForgottenCommit({ first, followers, pass, world }: Stage): void {
  const [follower, other] = followers;
  if (follower === undefined || other === undefined || followers.length > 2) return;
  const { electionTimeoutMs } = world.options.raft;
  const { commitIndex } = follower.status;
  other.machine.disk.hang();
  const join = world.network.block(follower.label, first.label);
  write(first);
  pass(electionTimeoutMs / 2, () => follower.status.commitIndex > commitIndex);
  if (follower.status.commitIndex > commitIndex) world.counters.add("early commit forgotten");
  follower.machine.crash();
  world.machineOf(follower.key)?.start();
  pass(world.options.network.delayMsMax);
  join();
  read(first, electionTimeoutMs);
  pass(electionTimeoutMs);
  other.machine.disk.resume();
}

/** R51, R53: a former leader is announced indexes at which it still has entries of its own term. */
function tryStaleTail({ first, followers, pass, world }: Stage): void {
  if (followers.length !== 2) return;
  const { electionTimeoutMs } = world.options.raft;
  const join = world.network.cutOff([first.label], "both");
  for (let count = 0; count < 3; count++) write(first);
  const leads = ({ status }: RaftProcess): boolean =>
    status.role === "leader" && status.commitIndex === status.lastIndex;
  pass(10 * electionTimeoutMs, () => followers.some(leads));
  const [second, other] = followers.toSorted((a, b) => Number(leads(b)) - Number(leads(a)));
  join();
  if (second === undefined || other === undefined || !leads(second)) return;
  world.counters.add("announcement meets a stale log");
  second.losesEntriesTo = first.key;
  const isMatched = (): boolean =>
    second.driver.status().peers.every(({ progress }) => progress === "replicate");
  pass(2 * electionTimeoutMs, isMatched);
  other.machine.disk.hang();
  write(second);
  pass(electionTimeoutMs);
  other.machine.disk.resume();
  second.losesEntriesTo = undefined;
}

/**
 * R50: a leader is replaced while it stalls, alone or together with a follower that is no quorum with it. Then it
 * is asked for a read before it hears of that.
 */
function tryDeposedLeader({ first, followers, pass, world }: Stage): void {
  const { counters, machines, network, options, scheduler } = world;
  if (followers.length < 2) return;
  const side = [first, ...followers.slice(0, followers.length < 4 ? 0 : 1)];
  const stallMs = 5 * options.raft.electionTimeoutMs;
  for (const machine of machines)
    if (side.some((node) => node === machine.node))
      machine.stalledUntilMs = scheduler.nowMs + stallMs;
  const join = network.cutOff(
    side.map(({ label }) => label),
    "both",
  );
  counters.add("read beside a deposed leader");
  pass(stallMs);
  read(side.at(-1), options.raft.electionTimeoutMs);
  pass(options.raft.electionTimeoutMs);
  join();
}
