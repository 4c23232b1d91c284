/** Whole nodes on a calm network: odd seeds have zones that fail, and even ones a member that limps. */
import { setImmediate } from "node:timers/promises";
import { Counters } from "../kernel/counters.ts";
import { Dice } from "../kernel/dice.ts";
import type { SimulationRequest, SimulationResult } from "../kernel/simulation-kind.ts";
import { createWorld } from "../nodes/create-world.ts";
import { NodesClients } from "../nodes/nodes-client.ts";
import { drawNodesOptions, type NodePlan, type NodesSwarmOptions } from "../nodes/nodes-options.ts";
import { AUTOPILOT_FLOORS } from "./autopilot-scene.ts";
import { failZones } from "./failing-zones.ts";
import { HAND_OVER_PAUSE_MS, limp } from "./limping-members.ts";

/** Five voters and two spares, of which only one keeps the spread. */
const TIGHT_LAYOUT: Layout = { zones: "abcbaac" };

/** Layouts that chance rarely gives, by the seed modulo 16. */
const LAYOUTS: Readonly<Record<number, Layout>> = {
  // The only spare worsens the spread.
  3: { zones: "abcac", hasNewcomer: true },
  5: TIGHT_LAYOUT,
  // A spare fails together with the voter of its zone.
  7: { zones: "abcabacc", hasNewcomer: true },
  // Two spares are left when the third has replaced a voter, and could make five voters.
  11: { zones: "abcaaac", hasNewcomer: true },
  13: TIGHT_LAYOUT,
};

interface Layout {
  readonly zones: string;
  /** The nodes start in their order, and the last one only while the rest of its zone is away. */
  readonly hasNewcomer?: true;
}

export async function simulateAutopilot({
  print,
  seed,
}: SimulationRequest): Promise<SimulationResult> {
  const [dice, hasZones] = [new Dice(seed, "autopilot"), seed % 2 === 1];
  const layout = LAYOUTS[seed % 16];
  const plans = drawPlans(dice, hasZones, layout?.zones);
  const world = createWorld(optionsOf(seed, plans), print);
  const { machines, scheduler, suite, touched, trace } = world;
  const counters = new Counters(AUTOPILOT_FLOORS);
  const pass = async (ms: number): Promise<void> => {
    for (const endMs = scheduler.nowMs + ms; scheduler.nowMs < endMs; touched.clear()) {
      if (suite.violation !== undefined) throw new Error(suite.violation.message);
      scheduler.step();
      await setImmediate();
      for (const process of touched) process.settle();
    }
  };
  const newcomer = layout?.hasNewcomer && machines.at(-1);
  for (const machine of machines.filter((each) => each !== newcomer)) {
    const { label, startMs } = machine.plan;
    scheduler.after(newcomer && label > 4 ? 2_000 * (label - 3) : startMs, () => machine.start());
  }
  new NodesClients(world, new Dice(seed, "clients")).run();
  const scene = { world, dice, counters, pass };
  await (hasZones ? failZones(scene, newcomer) : limp(scene)).catch((thrown: unknown) =>
    suite.report("No Exception", String(thrown)),
  );
  const { violation } = suite;
  return {
    seed,
    violation,
    steps: scheduler.steps,
    restMs: 0,
    restMsMax: 1,
    traceHash: trace.hash,
    counts: counters.counts,
  };
}

function drawPlans(dice: Dice, hasZones: boolean, zones?: string): readonly NodePlan[] {
  const labels = Array.from(
    { length: zones?.length ?? (hasZones ? dice.between(5, 7) : dice.pick([3, 3, 5])) },
    (_, at) => at + 1,
  );
  return labels.map((label) => ({
    label,
    host: label,
    join: hasZones ? [] : labels,
    bootstrap: false,
    bootstrapExpect: hasZones ? 3 : undefined,
    gossipSeeds: labels.slice(0, 4).filter((other) => other !== label),
    startMs:
      dice.uniform(0, hasZones && label > 4 ? 6_000 : 100) + (hasZones && label > 4 ? 3_000 : 0),
    ...(hasZones && {
      zone: zones?.[label - 1] ?? dice.pick(["a", "a", "b", "c"]),
      standby: !zones && label === 2 && dice.chance(0.7),
    }),
  }));
}

function optionsOf(seed: number, plans: readonly NodePlan[]): NodesSwarmOptions {
  const drawn = drawNodesOptions(seed);
  const network = {
    ...drawn.network,
    lossRate: 0,
    longDelayRate: 0,
    delayMsMin: 0.1,
    delayMsMax: 1,
  };
  return {
    ...drawn,
    founding: "expect",
    plans,
    handOverPauseMs: HAND_OVER_PAUSE_MS,
    raft: { electionTimeoutMs: 1_000, heartbeatIntervalMs: 250 },
    raftDriver: { tickMs: 50 },
    gossips: plans.some(({ join }) => join.length === 0),
    gossipLookMs: 1_000,
    gossipIntervalMs: 300,
    settleMs: 500,
    deadVoterAfterMs: 4_000,
    network,
    gossipNetwork: network,
    disk: { ...drawn.disk, syncMsMax: 3, failureRate: 0 },
    oldBuilds: 0,
    clients: 1,
    clientPauseMs: 100,
    snapshotBreakRate: 0,
  };
}
