/** The part of `caucus/raft` that needs a node's disk and network. */
export {
  type RaftCallOptions,
  type RunningRaft,
  type StartRaftOptions,
  startRaft,
} from "./standalone/start-raft.ts";
