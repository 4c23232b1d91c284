/** The worst moments for a lease and its leaders. */
import type { ClusterId } from "@caucus/raft";
import { HeldLease } from "./held-lease.ts";
import type { NodeMachine, NodesCluster } from "./node-machine.ts";
import type { NodeProcess } from "./node-process.ts";

const TTL_MS = 3_000;
const TIMEOUT_MS = 10_000;
/** How long the second leader has led, more or less, when the first one goes on; in ms. */
const REIGN_MS = 1_400;
/** The renewal waits for so long until the first leader goes on; in ms. */
const NOTICE_MS = 100;
/** How long that node then still hears from nobody, in ms. */
const LONELY_MS = 100;
/** The first leader has caught up after this time, in ms. */
const CATCH_UP_MS = 300;
const SHORT_TTL_MS = 1_500;
/** The shorter ones end before the first checkpoint, or before the end of a last call. */
const SHORT_REIGNS_MS = [700, 700, 180, 100];
/** Above the ids of all other leases. */
const LEASE = 1_000_000n;

/**
 * N80, N82, N83: the worst moments for a lease, which chance alone hardly ever brings together. Call
 * this at rest. The leader is cut off and stalls until another one has recorded that part of the
 * lease's time has passed. The holder renews the lease through the first leader, which goes on and
 * does not know of the other one yet, or through a member that has shared its fate and makes no quorum
 * with it (R50). Then it leads again. The lease must live for all of its time after the renewal.
 */
export async function tryLease(world: NodesCluster): Promise<void> {
  const { network, options, scheduler } = world;
  const sleep = (ms: number): Promise<void> =>
    new Promise((resolve) => void scheduler.after(ms, resolve));
  const machine = leaderOf(world);
  const first = machine?.process;
  const { cluster } = first?.identity ?? {};
  if (machine === undefined || first === undefined || cluster === undefined) return;
  // The others must be able to elect a leader.
  if (first.status.configuration.voters.length < 3) return;
  const held = new HeldLease(world, cluster, LEASE, TTL_MS);
  if (!(await held.grant(first, TIMEOUT_MS))) return;
  const stallMs = 1.5 * options.raft.electionTimeoutMs + REIGN_MS;
  const companion = world.dice.chance(0.7) ? companionOf(world, first) : undefined;
  const side = companion ? [machine, companion] : [machine];
  for (const each of side) each.stalledUntilMs = scheduler.nowMs + stallMs;
  const join = network.cutOff(
    side.map(({ label }) => label),
    "both",
  );
  scheduler.after(stallMs + LONELY_MS, join);
  await sleep(stallMs - NOTICE_MS);
  if ((await held.renew(companion?.process ?? first, TIMEOUT_MS)) !== "renewed") return;
  world.counters.add("lease renewed at the worst moment");
  if (companion) world.counters.add("lease renewed beside a deposed leader");
  await sleep(CATCH_UP_MS);
  const handOver = leaderOf(world, cluster)?.process?.call(TIMEOUT_MS, (service) =>
    service.transferLeadership(first.label),
  );
  await handOver?.catch(() => {});
  await sleep(Math.max(0, held.livesUntilMs - scheduler.nowMs));
}

/**
 * N80, N81: leadership is handed on again and again. A lease that is renewed lives, and one that is
 * not ends. Call this at rest.
 */
export async function tryTransfers(world: NodesCluster): Promise<void> {
  const { counters, scheduler, suite } = world;
  const first = leaderOf(world)?.process;
  const { cluster } = first?.identity ?? {};
  if (first === undefined || cluster === undefined) return;
  if (first.status.configuration.voters.length < 2) return;
  const abandoned = new HeldLease(world, cluster, LEASE + 1n, SHORT_TTL_MS);
  const renewed = new HeldLease(world, cluster, LEASE + 2n, SHORT_TTL_MS);
  for (const held of [abandoned, renewed]) if (!(await held.grant(first, TIMEOUT_MS))) return;
  // The reign in which it was granted records nothing.
  const reignMs = world.dice.pick(SHORT_REIGNS_MS);
  const reignsMax = 1 + Math.ceil((3 * SHORT_TTL_MS) / reignMs);
  for (let reigns = 0; reigns <= reignsMax; reigns++) {
    const leader = leaderOf(world, cluster)?.process;
    if (leader === undefined) return;
    if (!abandoned.isOn(leader)) {
      counters.add("lease ended between transfers");
      return;
    }
    await leader
      .call(TIMEOUT_MS, (service) => service.transferLeadership(undefined))
      .catch(() => {});
    void renewed.renew(first, TIMEOUT_MS);
    // A reign counts from its first commit, which a read waits for.
    await first.call(TIMEOUT_MS, (service) => service.history()).catch(() => {});
    await new Promise<void>((resolve) => void scheduler.after(reignMs, resolve));
  }
  const reigns = `${reignsMax} reigns of ${reignMs} ms`;
  suite.report("N81: Abandoned Leases End", `a lease of ${SHORT_TTL_MS} ms has outlived ${reigns}`);
}

/** A member without which the others can still replace this leader. */
function companionOf({ machines }: NodesCluster, leader: NodeProcess): NodeMachine | undefined {
  const { learners, voters } = leader.status.configuration;
  const keys = voters.length >= 5 ? voters : learners;
  return machines.find(
    ({ process }) => process && process !== leader && keys.includes(process.key),
  );
}

/** The leader of this cluster; of any if none is given. */
export function leaderOf({ machines }: NodesCluster, cluster?: ClusterId): NodeMachine | undefined {
  return machines.find(({ process }) => {
    const isMeant = cluster === undefined || process?.identity.cluster === cluster;
    return isMeant && process?.status.role === "leader";
  });
}
