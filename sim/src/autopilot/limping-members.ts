/** A leader becomes slow in one of several ways. Each case is the checker of one rule for hand-overs. */
import { assert } from "@caucus/base";
import { leaderOf } from "../nodes/lease-trial.ts";
import type { NodeMachine } from "../nodes/node-machine.ts";
import type { AutopilotScene } from "./autopilot-scene.ts";

export const HAND_OVER_PAUSE_MS = 40_000;
/** A starved process runs for 10 ms of this period. */
const PERIOD_MS = 300;
const CALL_MS = 5_000;

interface Stage extends AutopilotScene {
  readonly leader: NodeMachine;
  readonly followers: readonly NodeMachine[];
  /** From now on, these machines stand still for most of the time: at work, or without a processor. */
  stall(machines: () => readonly (NodeMachine | undefined)[], isWorking?: boolean): void;
  moveAway(machine: NodeMachine): void;
}

interface Case {
  readonly handOvers: number;
  /** Default 35,000. */
  readonly withinMs?: number;
  /** The first follower must not be chosen, although it is the quickest. */
  readonly isFirstUnfit?: true;
  begin(stage: Stage): unknown;
}

const CASES: Readonly<Record<string, Case>> = {
  "N273: Starved Leader Leaves": {
    handOvers: 1,
    begin: ({ leader, stall }) => stall(() => [leader]),
  },
  "N273: Far Leader Leaves": { handOvers: 1, begin: ({ leader, moveAway }) => moveAway(leader) },
  "N273: Load Is No Reason": {
    handOvers: 0,
    begin: ({ stall, world }) => stall(() => [leaderOf(world)], true),
  },
  "N273: Equals Stay": {
    handOvers: 0,
    begin: ({ moveAway, world }) => world.machines.map(moveAway),
  },
  "N273: A Moment Is No Reason": {
    handOvers: 0,
    async begin({ leader, moveAway, pass, world }) {
      await pass(10_000);
      moveAway(leader);
      await pass(7_500);
      world.network.setDistance(leader.label, 0);
    },
  },
  "N274: Not During A Long Entry": {
    handOvers: 0,
    begin({ leader, moveAway }) {
      Object.assign(leader.node?.driver ?? {}, { isApplyingLongEntry: () => true });
      moveAway(leader);
    },
  },
  "N274: Not To A Wrong Clock": {
    handOvers: 1,
    isFirstUnfit: true,
    begin({ followers: [first], leader, moveAway }) {
      first?.clock.setWallError(-60_000);
      moveAway(leader);
    },
  },
  "N274: Not To A Slow Disk": {
    handOvers: 1,
    isFirstUnfit: true,
    begin({ followers: [first], leader, moveAway }) {
      if (first) first.diskOptions = { ...first.diskOptions, syncMsMin: 900, syncMsMax: 950 };
      moveAway(leader);
    },
  },
  "N275: Operator Respected": {
    handOvers: 0,
    begin({ followers: [first], leader, moveAway }) {
      if (first) moveAway(first);
      void leader.process?.call(CALL_MS, (service) => service.transferLeadership(first?.label));
    },
  },
  "N275: Policy Respected": {
    handOvers: 0,
    begin({ leader, moveAway }) {
      const { process } = leader;
      void process?.call(CALL_MS, () => process.write({ kind: "set-hand-over", isOn: false }, {}));
      moveAway(leader);
    },
  },
  // The pause of 40 s after a hand-over that has not helped would end too late.
  "N275: No Pause After A Hand-Over That Helped": {
    handOvers: 2,
    withinMs: 24_000,
    async begin({ leader, moveAway, pass, world }) {
      moveAway(leader);
      for (let seconds = 0; seconds < 35 && leaderOf(world) === leader; seconds++)
        await pass(1_000);
      await pass(3_000);
      // Like an election, a transfer that Raft makes by itself is no operator's choice.
      leaderOf(world)?.node?.driver?.transferLeadership(leader.process?.key, () => {});
    },
  },
  // As under a quota, whoever leads is starved. The pauses are 40 s and then 80.
  "N275: Pauses Lengthen": {
    handOvers: 2,
    withinMs: 125_000,
    begin: ({ stall, world }) => stall(() => [leaderOf(world)]),
  },
};

export async function limp(scene: AutopilotScene): Promise<void> {
  const { counters, pass, world } = scene;
  const cases = Object.entries(CASES);
  const [property, { begin, handOvers, isFirstUnfit, withinMs = 35_000 }] = cases[
    (world.options.seed / 2) % cases.length
  ] as [string, Case];
  await pass(5_000);
  const stage = stageOf(scene);
  let made = 0;
  world.suite.observe({
    says(_who, text) {
      if (!text.includes("handing over leadership to a quicker")) return;
      made++;
      if (isFirstUnfit && text.includes(`node ${stage.followers[0]?.label} takes`))
        world.suite.report(property, text);
    },
  });
  await begin(stage);
  await pass(withinMs);
  counters.add(made === 0 ? "slow leader stayed" : "leader handed over");
  if (made !== handOvers || (made === 1 && leaderOf(world) === stage.leader))
    world.suite.report(property, `${made} hand-overs were begun, and ${handOvers} must be made`);
}

function stageOf(scene: AutopilotScene): Stage {
  const { machines, network, scheduler } = scene.world;
  const leader = leaderOf(scene.world);
  assert(leader !== undefined, "nobody leads");
  const stall: Stage["stall"] = (chosen, isWorking) => {
    for (const machine of chosen()) {
      if (machine === undefined) continue;
      machine.stalledUntilMs = scheduler.nowMs + PERIOD_MS - 10;
      machine.processorUse.activeMs += PERIOD_MS;
      machine.processorUse.processorMs += isWorking ? PERIOD_MS : 10;
    }
    scheduler.after(PERIOD_MS, () => stall(chosen, isWorking));
  };
  const followers = machines.filter((machine) => machine !== leader);
  for (const { label } of followers.slice(1)) network.setDistance(label, 1);
  return {
    ...scene,
    leader,
    followers,
    stall,
    moveAway: ({ label }) => network.setDistance(label, 30),
  };
}
