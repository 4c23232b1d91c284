/** A whole member, to run in a world that a test or the simulator provides. */

export { ClusterNode } from "../src/assembly/cluster-node.ts";
export { resolveNodeConfig } from "../src/assembly/node-options.ts";
export {
  memoryOfDiscarded,
  readFormer,
  readIntention,
  readMemory,
  readPromise,
} from "../src/membership/join/intention.ts";
export { KeyPages } from "../src/pages/key-pages.ts";
export { HANGING_DISK_MS } from "../src/replica/node-status.ts";
export type { NodeRpc, NodeRpcOptions, NodeTransport } from "../src/runtime/node-rpc.ts";
export type { GossipRuntime, Runtime } from "../src/runtime/runtime.ts";
export { assertDamageIsFound } from "./backup-damage.ts";
export { MemoryKeyValues } from "./memory-key-values.ts";
