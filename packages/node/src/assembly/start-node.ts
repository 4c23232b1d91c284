import { randomBytes } from "node:crypto";
import { CaucusError, noteLag, processScheduler } from "@caucus/base";
import { describeUnknownLevel, readStateLevel } from "@caucus/kv";
import { type OpenedStorage, openMemoryStorage, openStorage } from "@caucus/storage";
import { GrpcNodeRpc } from "../runtime/node-rpc.ts";
import type { Runtime } from "../runtime/runtime.ts";
import { ClusterNode } from "./cluster-node.ts";
import { type NodeConfig, type NodeOptions, resolveNodeConfig } from "./node-options.ts";
import type { RunningNode } from "./running-node.ts";

/**
 * Starts one member: opens its storage, listens for gRPC if that has an address of its own, and
 * continues in the background to find, create or rejoin its cluster.
 * @throws CaucusError `invalid_argument`, `unsupported`, `conflict`, or `unavailable` if an address
 * is taken
 */
export async function startNode(options: NodeOptions): Promise<RunningNode> {
  const config = resolveNodeConfig(options);
  let node: ClusterNode | undefined;
  const storage = await openConfigured(config, (error) => node?.poison(error));
  try {
    // Decoding a newer state would fail as if it were damaged.
    const level = readStateLevel(storage.stateStore);
    if (level > config.stateLevel)
      throw new CaucusError("unsupported", describeUnknownLevel(level, config.stateLevel));
    const openRpc: Runtime["openRpc"] = (rpc) =>
      new GrpcNodeRpc(rpc, config.raft.electionTimeoutMs);
    node = new ClusterNode(config, storage, { ...SYSTEM_RUNTIME, openRpc });
    await node.secure();
    await node.start();
    return node;
  } catch (thrown) {
    // `node` is undefined if its constructor could not read the data directory, which may be from a
    // newer version.
    await (node === undefined ? storage.close() : node.stop());
    throw CaucusError.from(thrown);
  }
}

async function openConfigured(
  config: NodeConfig,
  onPoisoned: (error: Error) => void,
): Promise<OpenedStorage> {
  const {
    dataDirectory: directory = ".",
    diskReserveBytes: reserveBytes,
    storage: engine,
  } = config;
  const { label, tableFiles } = config;
  if (engine === "memory") return openMemoryStorage({ label });
  const limits = { reserveBytes, tableFiles };
  return await openStorage({ ...limits, directory, engine, label, onPoisoned });
}

/** The real world: this process and the machine it runs on. */
export const SYSTEM_RUNTIME: Runtime = {
  clock: { monotonicMs: () => performance.now(), wallMs: () => Date.now() },
  rng: { next: () => Math.random() },
  newIdentity: () => randomBytes(16).toString("hex"),
  scheduler: processScheduler,
  repeat(everyMs, run) {
    let dueMs = performance.now() + everyMs;
    const timer = setInterval(() => {
      noteLag(dueMs);
      dueMs = performance.now() + everyMs;
      run();
    }, everyMs);
    return () => clearInterval(timer);
  },
  processorUse() {
    const { system, user } = process.cpuUsage();
    return {
      processorMs: (system + user) / 1_000,
      activeMs: performance.eventLoopUtilization().active,
    };
  },
  openRpc: (options) => new GrpcNodeRpc(options),
  gossip: {},
};
