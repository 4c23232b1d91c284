/** A whole member, to run in a world that a test or the simulator provides. */

export { openStorage } from "@caucus/storage";
export { ClusterNode } from "../src/cluster-node.ts";
export {
  type Intention,
  memoryOfDiscarded,
  readFormer,
  readIntention,
  readMemory,
  readPromise,
} from "../src/join/intention.ts";
export { resolveNodeConfig } from "../src/node-options.ts";
export type { NodeRpc, NodeRpcOptions, NodeTransport } from "../src/node-rpc.ts";
export { HANGING_DISK_MS } from "../src/node-status.ts";
export type { GossipRuntime, Runtime } from "../src/runtime.ts";
export { assertDamageIsFound } from "./backup-damage.ts";
export type { GossipSurroundings, Surroundings } from "./deprecated.ts";
export { MemoryKeyValues } from "./memory-key-values.ts";
