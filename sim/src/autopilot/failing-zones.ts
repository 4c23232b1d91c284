/** Zones fail briefly or for long, and come back. The checkers try every subset, which autopilot does not. */
import type { MemberKey } from "@caucus/raft";
import { differenceOf, isStale } from "../nodes/checkers/difference.ts";
import type { Proposal } from "../nodes/checkers/nodes-checker.ts";
import { leaderOf } from "../nodes/lease-trial.ts";
import type { NodesCluster } from "../nodes/node-machine.ts";
import type { AutopilotScene } from "./autopilot-scene.ts";

const ZONES = ["a", "b", "c"];
/** A member that has run for so long has caught up. */
const SETTLED_MS = 5_000;

export async function failZones(scene: AutopilotScene): Promise<void> {
  const { counters, dice, pass, world } = scene;
  world.suite.observe({
    founding: (_who, _disk, { voters }) => checkStandbys(world, voters),
    proposing: (proposal) => checkProposal(scene, proposal),
  });
  await pass(16_000);
  checkRest(world);
  const { learners = [] } = leaderOf(world)?.process?.status.configuration ?? {};
  if (learners.some((key) => world.machineOf(key)?.plan.standby)) counters.add("standby joined");
  for (const outageMs of [3_000, 12_000]) {
    const zone = dice.pick(ZONES);
    const inZone = world.machines.filter(({ plan }) => plan.zone === zone);
    // If only a part of it fails, its spares can keep the spread.
    const failed = dice.chance(0.5) ? inZone : inZone.slice(0, 1);
    counters.add("zone failed");
    for (const machine of failed) machine.crash();
    await pass(outageMs);
    for (const machine of failed) machine.start();
    await pass(6_000);
  }
  checkRest(world);
}

function checkProposal({ counters, world }: AutopilotScene, proposal: Proposal): void {
  const { change, configuration, reason } = proposal;
  const { votersAdded, votersDropped } = differenceOf(configuration, change);
  if (isStale(proposal) || votersAdded.length === 0) return;
  checkStandbys(world, votersAdded);
  const isReplacement = votersDropped.some((key) => !change.learners.includes(key));
  if (votersDropped.length > 0)
    counters.add(isReplacement ? "dead voter replaced" : "spread mended");
  if (!isReplacement) {
    if (survives(world, configuration.voters) && !survives(world, change.voters))
      world.suite.report("N270: No Worse Spread", `one zone gets the majority: ${reason}`);
    return;
  }
  const staying = change.voters.filter((key) => !votersAdded.includes(key));
  const isSettled = (key: MemberKey): boolean =>
    world.scheduler.nowMs - (world.machineOf(key)?.process?.startedMs ?? Infinity) > SETTLED_MS;
  const better = mayVote(world, configuration.learners).find((key) =>
    survives(world, [...staying, key], isSettled),
  );
  if (better !== undefined && !survives(world, change.voters))
    world.suite.report(
      "N270: Best Spare",
      `node ${world.machineOf(better)?.label} would have kept the spread: ${reason}`,
    );
}

function checkStandbys(world: NodesCluster, voters: readonly MemberKey[]): void {
  if (mayVote(world, voters).length < voters.length)
    world.suite.report("N272: Standbys Never Vote", "a standby becomes a voter");
}

function checkRest(world: NodesCluster): void {
  const configuration = leaderOf(world)?.process?.status.configuration;
  if (configuration === undefined) throw new Error("nobody leads at rest");
  const { learners, voters } = configuration;
  const choices = mayVote(world, [...voters, ...learners]).reduce<MemberKey[][]>(
    (all, key) => all.flatMap((some) => [some, [...some, key]]),
    [[]],
  );
  if (
    !survives(world, voters) &&
    choices.some((some) => some.length === voters.length && survives(world, some))
  )
    world.suite.report("N271: Spread Mended", "other voters would survive the loss of a zone");
}

function mayVote(world: NodesCluster, keys: readonly MemberKey[]): readonly MemberKey[] {
  return keys.filter((key) => world.machineOf(key)?.plan.standby !== true);
}

/** Whether a majority is left without any one zone. */
function survives(
  world: NodesCluster,
  voters: readonly MemberKey[],
  isLive: (key: MemberKey) => boolean = () => true,
): boolean {
  const without = (zone: string): number =>
    voters.filter((key) => isLive(key) && world.machineOf(key)?.plan.zone !== zone).length;
  return ZONES.every((zone) => 2 * without(zone) > voters.length);
}
