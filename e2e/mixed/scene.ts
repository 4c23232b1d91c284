/** The cluster of one mixed trial, and the record of what went wrong in it. */
import assert from "node:assert/strict";
import type { TestContext } from "node:test";
import { eventually, freePorts, SteadyClock } from "@caucus/base/testing";
import { ask, type Endpoint, RegistryCluster, SmallDisk } from "@caucus/cli/testing";
import { KNOWN_STATE_LEVEL } from "@caucus/node";
import { createSecret } from "@caucus/security";

/** For so long, a renewal or a local read may fail or wait. That is enough for a change of the leader. */
export const HELD_UP_MS_MAX = 5_000;

const DISK_MIB = 72;
/**
 * On a small machine, a burst leaves each process a sixth of a core, so that every hop of a call takes
 * several times as long. Without a burst, the turns are shorter than this, and nearly all time counts.
 */
const TURN_MS_MAX = 100;

export interface SetUp {
  readonly hasSecret: boolean;
  readonly hasAgent: boolean;
  readonly agentFlags: readonly string[];
  readonly hasSmallDisks: boolean;
  readonly engine: string;
  /** The keys below `old/`, which a deletion removes, and the size of their values. */
  readonly keys: number;
  readonly valueBytes: number;
  /** A burst lists so many ranges, each on three to five new connections. */
  readonly burstRanges: number;
  /**
   * Makes a burst its own clock, because a starved machine slows it down as much as the bystanders. It
   * then repeats its ranges in rounds, and has held a call up only if it made so many rounds meanwhile.
   * Without this, a burst has one round, and only time counts.
   */
  readonly heldUpRounds?: number;
}

export interface Burst {
  /** How often it has listed all of its ranges, with fractions. */
  rounds: number;
  untilMs: number;
  /** For each bystander's renewals and local reads: `rounds` when the last successful one was sent. */
  readonly served: Map<string, number>;
}

/** A time in which the manual lets requests fail. Only at the nodes that it `breaks` may streams end. */
interface Outage {
  readonly breaks: readonly string[];
  untilMs: number;
}

export interface Scene extends SetUp {
  readonly cluster: RegistryCluster;
  readonly etcdPorts: readonly Endpoint[];
  /** The bystanders' credential; empty without a secret. */
  readonly token: string;
  /** The keys whose writes were acknowledged. Each is written once, with its name as the value. */
  readonly acknowledged: string[];
  readonly oldKeys: string[];
  /** Whether a deletion of those has begun. */
  isDeleting?: boolean;
  readonly outages: Outage[];
  readonly burst: Burst;
  /** The clock for the gaps between calls. */
  readonly clock: SteadyClock;
  /** The longest time between two successes of a call that must go on, outside of outages. */
  longestGapMs: number;
  /** The most rounds that a burst has made in such a gap. */
  longestGapRounds: number;
  readonly violations: Set<string>;
  /** The keys that `backupFile` must have. */
  backedUp?: readonly string[];
  readonly backupFile: string;
}

export async function startScene(t: TestContext, setUp: SetUp): Promise<Scene> {
  const disks = setUp.hasSmallDisks ? [1, 2, 3].map(() => new SmallDisk(DISK_MIB)) : [];
  const etcd = (await freePorts(3)).map((port) => `127.0.0.1:${port}`);
  const starting = RegistryCluster.start({
    size: 3,
    ...(setUp.hasSecret && { secret: createSecret() }),
    dataDirectories: disks.map(({ path }) => path),
    flags: ["--storage", setUp.engine],
    formedBy: (all, at) => ["--join", all.join(), "--etcd-addr", `${etcd[at]}`],
  });
  t.after(async () => {
    await (await starting.catch(() => undefined))?.[Symbol.asyncDispose]();
    for (const disk of disks) disk.remove();
  });
  const cluster = await starting;
  const first = cluster.members.node(1);
  await eventually("the state level has risen", async () =>
    assert.equal(Object((await ask(first, "/api/cluster")).body).state_level, KNOWN_STATE_LEVEL),
  );
  if (setUp.hasAgent) await cluster.addAgent("agent", setUp.agentFlags);
  const clock = new SteadyClock(TURN_MS_MAX);
  t.after(() => clock[Symbol.dispose]());
  return {
    ...setUp,
    cluster,
    etcdPorts: etcd.map((apiAddress) => ({ apiAddress, tls: first.tls })),
    token: setUp.hasSecret ? await cluster.token("app", "read,write,delete=*", "lock=*") : "",
    acknowledged: [],
    oldKeys: [],
    outages: [],
    burst: { rounds: 0, untilMs: Number.NEGATIVE_INFINITY, served: new Map() },
    clock,
    longestGapMs: 0,
    longestGapRounds: 0,
    violations: new Set(),
    backupFile: `${cluster.members.secretFile}.backup`,
  };
}

/** Whether there has been an outage since that time. With `node`, only one that breaks its streams counts. */
export function hadOutage({ outages }: Scene, sinceMs: number, node?: string): boolean {
  return outages.some(
    ({ breaks, untilMs }) => untilMs >= sinceMs && (node === undefined || breaks.includes(node)),
  );
}
