/** Faults of real processes. They leave all nodes running, but perhaps not ready yet. */
import { type NodeProcess, type ProcessCluster, setFaults, setLags } from "@caucus/cli/testing";

/** Small, so that logs are compacted and nodes that were away catch up from snapshots. */
export const COMPACTION: readonly string[] = [
  "--compaction-entries",
  "500",
  "--compaction-keep-entries",
  "50",
];

/** For `setDelays`. Long beside a write on loopback, and short beside an election's timeout. */
export const DELAY_MS_MAX = 100;

/** What clients do meanwhile. */
interface Load {
  /** Resolves once `count` more writes are acknowledged. */
  progress(count: number): Promise<void>;
}

export type Fault = (cluster: ProcessCluster, load: Load) => Promise<void>;

async function restart(nodes: readonly NodeProcess[]): Promise<void> {
  await Promise.all(nodes.map((node) => node.start()));
}

export async function someFollower(cluster: ProcessCluster): Promise<NodeProcess> {
  const leader = await cluster.leader();
  return cluster.nodes.find((node) => node !== leader) as NodeProcess;
}

export const FAULTS: Readonly<Record<string, Fault>> = {
  "kill the leader": async (cluster, load) => {
    const leader = await cluster.leader();
    await leader.kill("SIGKILL");
    await load.progress(20);
    await restart([leader]);
  },
  "kill the leader and start it at once": async (cluster) => {
    const leader = await cluster.leader();
    await leader.kill("SIGKILL");
    await restart([leader]);
  },
  "stop the leader": async (cluster, load) => {
    const leader = await cluster.leader();
    await leader.kill("SIGTERM");
    await load.progress(20);
    await restart([leader]);
  },
  "kill a follower until it needs a snapshot": async (cluster, load) => {
    const follower = await someFollower(cluster);
    await follower.kill("SIGKILL");
    await load.progress(1_000);
    await restart([follower]);
  },
  "kill a leader and a follower": async (cluster) => {
    const killed = [await cluster.leader(), await someFollower(cluster)];
    await Promise.all(killed.map((node) => node.kill("SIGKILL")));
    await restart(killed);
  },
  "kill all": async (cluster) => {
    await Promise.all(cluster.nodes.map((node) => node.kill("SIGKILL")));
    await restart(cluster.nodes);
  },
  "a leader hangs": async (cluster, load) => {
    const leader = await cluster.leader();
    leader.signal("SIGSTOP");
    await load.progress(20);
    leader.signal("SIGCONT");
  },
  "a follower hangs": async (cluster, load) => {
    const follower = await someFollower(cluster);
    follower.signal("SIGSTOP");
    await load.progress(20);
    follower.signal("SIGCONT");
  },
};

/** These need a cluster of `FAULTY_MACHINES`. */
export const CUT_LINKS: Readonly<Record<string, Fault>> = {
  "cut off the leader": async (cluster, load) => cutOff(await cluster.leader(), load, 20),
  "cut off a follower until it needs a snapshot": async (cluster, load) =>
    cutOff(await someFollower(cluster), load, 1_000),
};

async function cutOff(node: NodeProcess, load: Load, writes: number): Promise<void> {
  await setFaults(node, { isCutOff: true });
  await load.progress(writes);
  await setFaults(node, {});
}

/**
 * One follower commits and answers long before the leader hears of it, and the other can't tell the leader sooner.
 * But it answers heartbeats at once, so only the bound of R52 keeps a read from missing that write. With equal
 * delays, the acknowledgement would arrive before the read ends. Needs a cluster of `FAULTY_MACHINES`.
 */
export const unevenFollowers: Fault = async (cluster, load) => {
  const leader = await cluster.leader();
  const followers = cluster.nodes.filter((node) => node !== leader);
  for (const far of followers) {
    // A disk that lags by much more would count as behind, and nothing would be announced (R53).
    for (const node of followers)
      await setLags(node, node === far ? { sendMs: 150 } : { diskMs: 150 });
    await load.progress(60);
  }
  for (const node of followers) await setLags(node, {});
};
