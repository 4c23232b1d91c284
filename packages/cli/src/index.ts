/** `caucus`: starts nodes from a program, as child processes (docs/guides/caucus-in-your-tests.md). */
export type { ChildNode, StartNodeOptions } from "./launch/child-node.ts";
export {
  type ChildCluster,
  type StartClusterOptions,
  startCluster,
} from "./launch/start-cluster.ts";
export { startNode } from "./launch/start-node.ts";
