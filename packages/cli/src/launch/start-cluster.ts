/** A whole cluster on loopback, with free ports and temporary data. */
import { CaucusError, OptionProblems } from "@caucus/base";
import type { Client } from "@caucus/client";
import {
  type ChildNode,
  clientFor,
  launchNode,
  type NodeOwner,
  type StartNodeOptions,
} from "./child-node.ts";
import { NodeHome, withDefaults } from "./start-node.ts";
import { WAIT_TIMEOUT_MS, type WaitOptions, waitFor } from "./waiting.ts";

const SIZE_MAX = 9;
const OF_ONE_NODE = [
  "id",
  "nodeName",
  "dataDir",
  "listen",
  "apiAddr",
  "rpcAddr",
  "gossipAddr",
  "publicAddr",
  "healthAddr",
  "etcdAddr",
  "dnsAddr",
  "join",
  "seed",
  "bootstrap",
  "bootstrapExpect",
] as const;

/** Every member gets the options of `caucus node`. `timeoutMs` and `signal` limit the wait until all are ready. */
export interface StartClusterOptions
  extends Omit<StartNodeOptions, (typeof OF_ONE_NODE)[number]>,
    WaitOptions {
  /** The number of members, from 1 to 9. Default 1. */
  readonly size?: number | undefined;
}

export interface ChildCluster extends AsyncDisposable {
  /** By their ids, which begin at 1. */
  readonly nodes: readonly [ChildNode, ...ChildNode[]];
  /** The URLs of our API and Consul's, and those of etcd's. */
  readonly endpoints: string[];
  readonly etcdEndpoints: string[];
  /** A client of all nodes. With `secretFile`, it is root. */
  readonly client: Client;
  /** Waits until all running nodes are ready and follow one of them. A frozen minority is left out. */
  leader(options?: WaitOptions): Promise<ChildNode>;
  /** Kills the nodes, and removes their data. */
  stop(): Promise<void>;
}

/** Resolves once all members are ready. Fails like `startNode`, or with `timeout`, and then leaves nothing behind. */
export async function startCluster(options: StartClusterOptions = {}): Promise<ChildCluster> {
  const { signal, size = 1, timeoutMs = WAIT_TIMEOUT_MS, ...common } = options;
  const problems = new OptionProblems();
  if (typeof options !== "object")
    problems.add("the options", options, "an object such as { size: 3 }");
  if (!Number.isInteger(size) || size < 1 || size > SIZE_MAX)
    problems.add("size", size, `an integer from 1 to ${SIZE_MAX}`);
  if (!(timeoutMs >= 0)) problems.add("timeoutMs", timeoutMs, "a number of at least 0");
  for (const name of OF_ONE_NODE) {
    const given = (common as StartNodeOptions)[name];
    if (given !== undefined) problems.add(name, given, "left to the cluster (startNode takes it)");
  }
  problems.refuse();
  signal?.throwIfAborted();
  const home = new NodeHome();
  try {
    const startSeconds = process.uptime();
    const nodes = await launchAll(home, size, common, { signal, timeoutMs });
    const leftMs = Math.max(0, Math.ceil(timeoutMs - (process.uptime() - startSeconds) * 1_000));
    await Promise.all(nodes.map((node) => node.ready({ signal, timeoutMs: leftMs })));
    const endpoints = nodes.map(({ endpoint }) => endpoint);
    const stop = async (): Promise<void> => {
      await Promise.all(nodes.flatMap((node) => [node.kill(), node.stop()]));
      await home.stopped();
    };
    return {
      nodes: nodes as [ChildNode],
      endpoints,
      etcdEndpoints: nodes.flatMap(({ etcdEndpoint }) => etcdEndpoint ?? []),
      client: clientFor(endpoints, common),
      leader: (waiting) =>
        waitFor<ChildNode>("there was no leader", () => leaderOf(nodes), waiting),
      stop,
      [Symbol.asyncDispose]: stop,
    };
  } catch (thrown) {
    await home.stopped();
    throw thrown;
  }
}

async function launchAll(
  home: NodeHome,
  size: number,
  common: StartNodeOptions,
  waiting: WaitOptions,
): Promise<ChildNode[]> {
  const all: StartNodeOptions[] = [];
  for (let id = 1; id <= size; id++) all.push(await home.complete({ ...common, id }));
  const join = all.flatMap(({ listen }) => listen ?? []);
  const forming = size === 1 ? { bootstrap: true, gossipLookMs: 0 } : { join };
  const owner: NodeOwner = { spawned: (node) => home.spawned(node), stopped: async () => {} };
  const starts = all.map((options) => launchNode(withDefaults(options, forming), owner));
  let missing: string | undefined = "not all nodes listen yet";
  void Promise.allSettled(starts).then(() => {
    missing = undefined;
  });
  await waitFor("the cluster was not ready", async () => missing, waiting);
  return await Promise.all(starts);
}

async function leaderOf(nodes: readonly ChildNode[]): Promise<ChildNode | string> {
  const running = nodes.filter(({ pid }) => pid !== undefined);
  if (running.length === 0) throw new CaucusError("unavailable", "no node of the cluster runs");
  try {
    const named = await Promise.all(running.map(leaderAt));
    const awake = running.filter((_, at) => named[at] !== undefined);
    if (awake.length <= running.length / 2) return "no majority of the running nodes answers";
    const followed = named.filter((each) => each !== undefined);
    const leader = awake.find(({ id }) => followed.every((each) => each === `${id}`));
    return leader ?? `the running nodes follow ${followed.join(", ")}`;
  } catch (thrown) {
    return CaucusError.from(thrown).message;
  }
}

/** Undefined if the node gives no answer at all, as after SIGSTOP. */
async function leaderAt(node: ChildNode): Promise<string | undefined> {
  const isFrozen = await node.client.health(node.endpoint, { timeoutMs: 1_000 }).then(
    () => false,
    (thrown: unknown) => CaucusError.from(thrown).code === "timeout",
  );
  if (isFrozen) return undefined;
  await node.ready({ timeoutMs: 0 });
  const members = await node.client.members({ timeoutMs: 1_000 });
  return members.find(({ isLeader }) => isLeader)?.id ?? "nobody";
}
