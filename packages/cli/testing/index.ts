export type {
  ClusterBody,
  RecordBody,
  TxnAnswerBody,
  WatchEventBody,
  WatchMessageBody,
} from "@caucus/api";
export { installed } from "@caucus/base/testing/internal";
export { type CaucusProcess, type ProcessEnd, startProgram } from "./caucus-process.ts";
export { KeptAliveClient } from "./kept-alive.ts";
export { FAULTY_MACHINES, setFaults } from "./machine-faults.ts";
export {
  type Answer,
  type AskOptions,
  ask,
  clusterView,
  type Endpoint,
  metric,
  notReadyReasons,
  readConsistent,
  readLocal,
  write,
} from "./node-api.ts";
export { type NodePlace, NodeProcess } from "./node-process.ts";
export {
  type FurtherNode,
  ProcessCluster,
  type ProcessClusterOptions,
  withCluster,
} from "./process-cluster.ts";
export { AgentProcess, RegistryCluster } from "./registry-cluster.ts";
export { SmallDisk, whyNoDisks } from "./small-disk.ts";
export { haveVoters, votersOf } from "./voters.ts";
