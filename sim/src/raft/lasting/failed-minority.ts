import { latestLeader } from "../latest-leader.ts";
import { hasMajority } from "../majority.ts";
import { chooseMinority, LastingFaults } from "./lasting-faults.ts";
import { askAll, type LastingMachine, type LastingWorld, type Phase } from "./lasting-world.ts";

const PROPERTY = "R55: A Majority Serves";

/**
 * R55: only a majority is healed, and every other machine has a fault for good. The majority must find a leader
 * that stays, and each of its members must answer every kind of request. Call this as the other faults end.
 */
export function* tryFailedMinority(world: LastingWorld): Phase {
  const { counters, machines } = world;
  const leader = latestLeader(world);
  const minority = chooseMinority(world, machines, leader?.key) ?? [];
  if (minority.length === 0) return;
  const faults = new LastingFaults(world);
  for (const machine of minority) {
    if (machine.key === leader?.key) counters.add("lasting fault at the leader");
    // Only a process that runs can have another fault than death.
    if (machine.state === "down") machine.start();
    // N334: a leader is at its most stubborn when its disk hangs while the others reconnect.
    const isStubborn = machine.key === leader?.key && world.dice.chance(0.3);
    const fault = isStubborn ? "hung" : faults.drawFault();
    counters.add(`lasting fault: ${fault}`);
    faults.strike(machine, fault);
    if (isStubborn) restartOne(world, minority);
  }
  yield* serveSteadily(world, faults);
  faults.repairAll();
}

function restartOne({ dice, machines }: LastingWorld, minority: readonly LastingMachine[]): void {
  const running = machines.filter((each) => each.state === "up" && !minority.includes(each));
  const [machine] = dice.sample(running, 1);
  machine?.crash();
  machine?.start();
}

function* serveSteadily(world: LastingWorld, faults: LastingFaults): Phase {
  const { limitMs, machines, reads, scheduler, steadyMs, write } = world;
  const isFaulty = (key: string): boolean => faults.faultOf(key) !== undefined;
  const isSound = (key: string): boolean => world.isIntact(key) && !isFaulty(key);
  const firstIndex = Math.max(...machines.map(({ node }) => node?.status.configurationIndex ?? 0));
  const deadlineMs = scheduler.nowMs + limitMs;
  let steadySinceMs = scheduler.nowMs;
  while (scheduler.nowMs - steadySinceMs < steadyMs) {
    const leader = latestLeader(world);
    const { configuration, term } = leader?.status ?? {};
    const voters = configuration?.voters ?? [];
    if (!hasMajorityStill(world, firstIndex, isSound))
      return world.counters.add("majority lost to a change of voters");
    const majority = machines.filter(({ key }) => voters.includes(key) && isSound(key));
    world.serveThrough?.(majority);
    const failure = yield* askAll(world, { ...reads, write }, majority);
    const next = latestLeader(world);
    const hasStayed = leader !== undefined && next === leader && next.status.term === term;
    if (failure === undefined && hasStayed) continue;
    steadySinceMs = scheduler.nowMs;
    if (scheduler.nowMs < deadlineMs) continue;
    const faulty = machines.filter(({ key }) => isFaulty(key));
    const named = faulty
      .map(({ key, label }) => `node ${label}: ${faults.faultOf(key)}`)
      .join(", ");
    const what = failure ?? (next === undefined ? "nobody leads" : "the leader still changes");
    world.suite.report(PROPERTY, `${limitMs} ms after lasting faults (${named}), ${what}`);
    return;
  }
  world.counters.add("majority serves alone");
}

/**
 * A change that began as the faults struck can make voters of the minority. Configurations before `firstIndex` don't
 * count, since a member that catches up passes through them all.
 */
function hasMajorityStill(
  world: LastingWorld,
  firstIndex: number,
  isSound: (key: string) => boolean,
): boolean {
  return world.machines.every(({ node }) => {
    if (node === undefined || node.status.configurationIndex <= firstIndex) return true;
    const { outgoing, voters } = node.status.configuration;
    return [voters, outgoing].every((keys) => hasMajority(keys, isSound));
  });
}
