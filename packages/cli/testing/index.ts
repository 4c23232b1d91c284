export type {
  ClusterBody,
  RecordBody,
  TxnAnswerBody,
  WatchEventBody,
  WatchMessageBody,
} from "@caucus/api";
export { commandLine } from "../src/commands/local/node-pid.ts";
export {
  CAUCUS_BIN,
  type CaucusProcess,
  gone,
  isAlive,
  type ProcessEnd,
  startCaucus,
  startProgram,
} from "./caucus-process.ts";
export { KeptAliveClient } from "./kept-alive.ts";
export { FAULTY_MACHINES, setDelays, setFaults, setLags } from "./machine-faults.ts";
export {
  type Answer,
  ask,
  clusterView,
  type Endpoint,
  metric,
  notReadyReasons,
  readConsistent,
  readLocal,
  write,
} from "./node-api.ts";
export { NodeProcess } from "./node-process.ts";
export {
  type FurtherNode,
  ProcessCluster,
  type ProcessClusterOptions,
  withCluster,
} from "./process-cluster.ts";
export { AgentProcess, RegistryCluster } from "./registry-cluster.ts";
export { buildRelease, LAST_RELEASE, programOf, RELEASES, whyMissing } from "./releases.ts";
export { type Ran, runCommand } from "./run-command.ts";
export { scratchFolder } from "./scratch-node.ts";
export { endpointsOf, waitersAre, withClient } from "./served-client.ts";
export { SmallDisk, whyNoDisks } from "./small-disk.ts";
export { haveVoters } from "./voters.ts";
