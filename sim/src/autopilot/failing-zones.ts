/** Zones fail briefly or for long, and come back. The checkers try every subset, which autopilot does not. */
import type { Configuration, MemberKey } from "@caucus/raft";
import { differenceOf, isStale } from "../nodes/checkers/difference.ts";
import type { Proposal } from "../nodes/checkers/nodes-checker.ts";
import { leaderOf } from "../nodes/lease-trial.ts";
import type { NodeMachine, NodesCluster } from "../nodes/node-machine.ts";
import type { AutopilotScene } from "./autopilot-scene.ts";

const ZONES = ["a", "b", "c"];
/** A member that has run for so long has caught up. */
const SETTLED_MS = 5_000;

interface Outage {
  sinceMs: number;
  /** The voters that have become learners since then, while they were dead. */
  readonly demoted: Set<MemberKey>;
}

/** The `newcomer` has not started yet. If there is one, its zone is the one that fails. */
export async function failZones(scene: AutopilotScene, newcomer?: NodeMachine): Promise<void> {
  const { counters, dice, pass, world } = scene;
  const outage: Outage = { sinceMs: 0, demoted: new Set() };
  world.suite.observe({
    founding: (_who, _disk, { voters }) => checkStandbys(world, voters),
    proposing(proposal) {
      if (isStale(proposal)) return;
      checkProposal(scene, proposal);
      checkDeadMembers(scene, proposal, outage);
    },
  });
  await pass(16_000);
  checkRest(world);
  const { learners, voters } = configurationOf(world);
  if (learners.some((key) => world.machineOf(key)?.plan.standby)) counters.add("standby joined");
  for (const outageMs of [3_000, 12_000]) {
    const inZone = runningIn(world, newcomer?.plan.zone ?? dice.pick(ZONES));
    // If only a part of it fails, its spares can keep the spread.
    const failed = newcomer || dice.chance(0.5) ? inZone : inZone.slice(0, 1);
    counters.add("zone failed");
    for (const machine of failed) machine.crash();
    await pass(outageMs);
    for (const machine of failed) machine.start();
    await pass(6_000);
  }
  checkRest(world);
  if (survives(world, voters) && !survives(world, configurationOf(world).voters))
    world.suite.report("N276: Spread Returns", "all zones are back, but one has the majority");
  if (newcomer !== undefined) await replaceZone(scene, newcomer, outage);
}

/** A new member restores the spread under another leader, and the old ones return only after that. */
async function replaceZone(
  { dice, pass, world }: AutopilotScene,
  newcomer: NodeMachine,
  outage: Outage,
): Promise<void> {
  const failed = runningIn(world, newcomer.plan.zone);
  outage.sinceMs = world.scheduler.nowMs;
  outage.demoted.clear();
  for (const machine of failed) machine.crash();
  await pass(10_000);
  const leader = leaderOf(world);
  leader?.crash();
  // If it is back at once, it may lead again, and has forgotten the demotion.
  await pass(dice.pick([10, 2_000]));
  leader?.start();
  await pass(4_000);
  newcomer.start();
  await pass(12_000);
  if (configurationOf(world).learners.some((key) => outage.demoted.has(key)))
    world.suite.report("N277: Demoted Voter Leaves", "the spread is restored, but it stays");
  for (const machine of failed) machine.start();
  await pass(4_000);
  checkRest(world);
}

function checkDeadMembers(
  { counters, world }: AutopilotScene,
  proposal: Proposal,
  { demoted, sinceMs }: Outage,
): void {
  const { change, configuration, reason, votersSinceMs } = proposal;
  const { learnersDropped, votersDropped } = differenceOf(configuration, change);
  for (const key of votersDropped.filter((key) => isDead(world, proposal, key))) {
    if (!change.learners.includes(key)) continue;
    counters.add("dead voter demoted");
    demoted.add(key);
    if (survives(world, change.voters))
      world.suite.report("N276: No Needless Learner", `the spread is as good: ${reason}`);
  }
  for (const key of learnersDropped) {
    counters.add("demoted voter removed");
    if (!survives(world, change.voters) || votersSinceMs < world.options.deadVoterAfterMs)
      world.suite.report("N277: Kept While Needed", `it has had no time to return: ${reason}`);
    // A leader that has started during the outage can't know whether the learner was a voter.
    const startedMs = world.machineOf(proposal.key)?.process?.startedMs ?? Infinity;
    if (!demoted.has(key) && startedMs < sinceMs)
      world.suite.report("N277: Spares Stay", `it has not lost a vote by its silence: ${reason}`);
  }
}

function isDead(world: NodesCluster, proposal: Proposal, key: MemberKey): boolean {
  return proposal.silenceOf(key) >= world.options.deadVoterAfterMs;
}

function runningIn(world: NodesCluster, zone: string | undefined): readonly NodeMachine[] {
  return world.machines.filter(({ plan, process }) => plan.zone === zone && process !== undefined);
}

function configurationOf(world: NodesCluster): Configuration {
  const configuration = leaderOf(world)?.process?.status.configuration;
  if (configuration === undefined) throw new Error("nobody leads at rest");
  return configuration;
}

function checkProposal({ counters, world }: AutopilotScene, proposal: Proposal): void {
  const { change, configuration, reason } = proposal;
  const { votersAdded, votersDropped } = differenceOf(configuration, change);
  if (votersAdded.length === 0) return;
  checkStandbys(world, votersAdded);
  const isReplacement = votersDropped.some((key) => isDead(world, proposal, key));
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
  const { learners, voters } = configurationOf(world);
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
