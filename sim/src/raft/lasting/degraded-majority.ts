/** The second phase of lasting faults: the majority of a serving leader stops storing entries. */
import { latestLeader } from "../latest-leader.ts";
import { chooseMinority, LastingFaults } from "./lasting-faults.ts";
import {
  askAll,
  FAILURES,
  type LastingMachine,
  type LastingNode,
  type LastingWorld,
  type Phase,
} from "./lasting-world.ts";
import { StallException } from "./stall-exception.ts";

const PROPERTY = "R53: Reads Need No Disk Of A Follower";
/**
 * Each fault begins at some time within one of these spans, in election timeouts. So they come in every order, close
 * together and far apart.
 */
const STRIKES_TIMEOUTS: readonly number[] = [0.2, 1.5, 5, 5];
/**
 * Only among three voters is anything announced. In this share of their runs, one follower degrades first, and the
 * other fails either just afterwards or once the leader can know of it, after so many election timeouts.
 */
const STAGED = { rate: 0.7, afterTimeouts: [0.05, 1.9] } as const;
/** Often enough that one write is announced to a follower which has just failed, in election timeouts. */
const WRITE_EVERY_TIMEOUTS = 0.15;

/**
 * R53: a leader serves. Then a minority gets any faults, and the rest of the leader's majority still answers, but
 * stores nothing. Writes wait, yet the leader must answer what needs no entry. Call this at rest.
 */
export function* tryDegradedMajority(world: LastingWorld): Phase {
  const { machines, reads, write } = world;
  const leader = latestLeader(world);
  const own = machines.find(({ node }) => node !== undefined && node === leader);
  if (leader === undefined || own === undefined) return;
  const { configuration, term } = leader.status;
  const followers = machines.filter(
    ({ key, node }) => node !== undefined && node !== leader && configuration.voters.includes(key),
  );
  const minority = chooseMinority(world, followers);
  if (minority === undefined || followers.length === 0) return;
  const exception = new StallException(world, leader);
  world.observe(exception.observer);
  world.serveThrough?.([own]);
  // The first rounds give the clients their tokens and leases.
  for (let round = 1; (yield* askAll(world, { ...reads, write }, [own])) !== undefined; round++)
    if (round * world.answerMs > world.limitMs) return world.suite.report(PROPERTY, "no rest");
  if (leader.status.term !== term || leader.status.configuration !== configuration) return;
  const faults = new LastingFaults(world);
  yield* strikeAmongWrites(world, faults, own, followers, minority);
  yield* readSteadily(world, own, leader, () => exception.applies(faults));
  faults.repairAll();
}

function* strikeAmongWrites(
  world: LastingWorld,
  faults: LastingFaults,
  own: LastingMachine,
  followers: readonly LastingMachine[],
  minority: readonly LastingMachine[],
): Phase {
  const { answerMs, counters, dice, electionTimeoutMs, scheduler } = world;
  const isStaged = followers.length === 2 && minority.length === 1 && dice.chance(STAGED.rate);
  const spanMs = dice.pick(isStaged ? STAGED.afterTimeouts : STRIKES_TIMEOUTS) * electionTimeoutMs;
  for (const machine of followers) {
    const isMinor = minority.includes(machine);
    const stagedMs = isMinor ? spanMs : 0;
    scheduler.after(isStaged ? stagedMs : dice.uniform(0, spanMs), () => {
      if (isMinor)
        return faults.strike(machine, isStaged ? dice.pick(FAILURES) : faults.drawFault());
      const fault = faults.drawDegradation();
      counters.add(`majority is ${fault}`);
      faults.strike(machine, fault);
    });
  }
  const endMs = scheduler.nowMs + spanMs + electionTimeoutMs;
  while (scheduler.nowMs < endMs) {
    world.write(own, answerMs, () => {});
    yield WRITE_EVERY_TIMEOUTS * electionTimeoutMs;
  }
}

function* readSteadily(
  world: LastingWorld,
  own: LastingMachine,
  leader: LastingNode,
  isExcepted: () => boolean,
): Phase {
  const { counters, reads, scheduler, steadyMs, suite } = world;
  let hasStalled = false;
  for (const endMs = scheduler.nowMs + steadyMs; scheduler.nowMs < endMs; ) {
    const wasExcepted = isExcepted();
    const failure = yield* askAll(world, reads, [own]);
    const isStalled = leader.driver.readStall() !== undefined;
    if (failure === undefined) continue;
    if (!wasExcepted) return suite.report(PROPERTY, `${failure}, though a majority answers it`);
    if (isExcepted() && !isStalled)
      return suite.report("R54: Stalls Are Told", `${failure}, and does not say so`);
    hasStalled = true;
  }
  counters.add(hasStalled ? "reads stall by the exception" : "reads beside a degraded majority");
}
