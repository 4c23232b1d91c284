/** `caucus`: starts nodes from a program, as child processes (docs/guides/typescript.md). */
export type { ChildNode, StartNodeOptions } from "./launch/child-node.ts";
export type { ClusterCredentials } from "./launch/cluster-credentials.ts";
export {
  type ChildCluster,
  type StartClusterOptions,
  startCluster,
} from "./launch/start-cluster.ts";
export { startNode } from "./launch/start-node.ts";
