/** A whole cluster on loopback, with free ports and temporary data. */
import { CaucusError } from "@caucus/base";
import type { Client } from "@caucus/client";
import {
  type ChildNode,
  clientFor,
  launchNode,
  type NodeOwner,
  type StartNodeOptions,
} from "./child-node.ts";
import {
  type ClusterCredentials,
  createAdminToken,
  createSecretFiles,
} from "./cluster-credentials.ts";
import { NodeHome, withDefaults } from "./start-node.ts";
import {
  WAIT_TIMEOUT_MS,
  type WaitOptions,
  waitFor,
  waitForStarts,
  waitProblems,
} from "./waiting.ts";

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
  /** Creates a secret, so that all ports need TLS and a credential. Default false. */
  readonly secure?: boolean | undefined;
}

export interface ChildCluster extends AsyncDisposable {
  /** By their ids, which begin at 1. */
  readonly nodes: readonly [ChildNode, ...ChildNode[]];
  /** The URLs of our API and Consul's, and those of etcd's. */
  readonly endpoints: string[];
  readonly etcdEndpoints: string[];
  /** A client of all nodes. With `secure` or `secretFile`, it is root. */
  readonly client: Client;
  /** Only with `secure`; reading it throws otherwise. */
  readonly credentials: ClusterCredentials;
  /** Waits until all running nodes are ready and follow one of them. A frozen minority is left out. */
  leader(options?: WaitOptions): Promise<ChildNode>;
  /** Kills the nodes, and removes their data. */
  stop(): Promise<void>;
}

/** Resolves once all members are ready. Fails like `startNode`, or with `timeout`, and then leaves nothing behind. */
export async function startCluster(options: StartClusterOptions = {}): Promise<ChildCluster> {
  const problems = waitProblems(options);
  const { secure, signal, size = 1, timeoutMs = WAIT_TIMEOUT_MS, ...flags } = options ?? {};
  if (!Number.isInteger(size) || size < 1 || size > SIZE_MAX)
    problems.add("size", size, `an integer from 1 to ${SIZE_MAX}`);
  if (typeof (secure ?? false) !== "boolean") problems.add("secure", secure, "true or false");
  problems.refuse();
  const { resolveOptions } = await import("./resolve-options.ts");
  const given: StartNodeOptions = resolveOptions(flags, ["size", "secure", "timeoutMs", "signal"]);
  for (const name of OF_ONE_NODE)
    if (name in flags && given[name] !== undefined)
      problems.add(name, given[name], "left to the cluster (startNode takes it)");
  for (const name of ["secretFile", "tlsCertFile", "insecure"] as const)
    if (secure && given[name]) problems.add(name, given[name], "left out with secure");
  problems.refuse();
  signal?.throwIfAborted();
  const home = new NodeHome();
  try {
    const startSeconds = process.uptime();
    const files = secure ? await createSecretFiles(home.folder()) : undefined;
    const common = withDefaults(given, { secretFile: files?.secretFile });
    const nodes = (await launchAll(home, size, common, { signal, timeoutMs })) as [ChildNode];
    const leftMs = Math.max(0, Math.ceil(timeoutMs - (process.uptime() - startSeconds) * 1_000));
    await Promise.all(nodes.map((node) => node.ready({ signal, timeoutMs: leftMs })));
    const endpoints = nodes.map(({ endpoint }) => endpoint);
    const stop = async (): Promise<void> => {
      await Promise.all(nodes.flatMap((node) => [node.kill(), node.stop()]));
      await home.stopped();
    };
    const clients = nodes.map(({ client }) => client);
    const credentials = files && {
      ...files,
      token: await createAdminToken(clients, "test", signal),
    };
    const cluster: ChildCluster = {
      nodes,
      endpoints,
      etcdEndpoints: nodes.flatMap(({ etcdEndpoint }) => etcdEndpoint ?? []),
      client: clientFor(endpoints, common),
      get credentials(): ClusterCredentials {
        if (credentials !== undefined) return credentials;
        throw new CaucusError(
          "invalid_argument",
          "credentials needs startCluster({ secure: true })",
        );
      },
      leader: (waiting) =>
        waitFor<ChildNode>("there was no leader", () => leaderOf(nodes), waiting),
      stop,
      [Symbol.asyncDispose]: stop,
    };
    // Spreading a cluster must not throw, and logging one must not show its token.
    return Object.defineProperty(cluster, "credentials", { enumerable: false });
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
  return await waitForStarts("the cluster was not ready", starts, waiting);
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
