export {
  ADDRESS_BYTES_MAX,
  type Configuration,
  EMPTY_CONFIGURATION,
  isJoint,
  isLearner,
  isVoter,
  MEMBERS_MAX,
  type Member,
  memberOf,
  memberWithLabel,
  REMOVED_KEYS_MAX,
  type SnapshotMeta,
} from "./core/configuration.ts";
export {
  type Entry,
  type EntryKind,
  entriesBytes,
  entryBytes,
  type HardState,
  type LogReader,
} from "./core/entry.ts";
export {
  type ClusterId,
  isIdentity,
  type LogIndex,
  type MemberKey,
  type Receipts,
  type ReceiptTable,
  type Term,
} from "./core/identity.ts";
export { quorumValue } from "./core/joint.ts";
export { leaveJoint, type MembershipChange, planChange } from "./core/membership/plan-change.ts";
export type { Message, MessageKind, ReadContext } from "./core/message.ts";
export type { Output, PersistBatch } from "./core/output.ts";
export { Raft } from "./core/raft.ts";
export {
  RAFT_DEFAULTS,
  type RaftConfig,
  type RaftOptions,
  resolveRaftConfig,
} from "./core/raft-config.ts";
export type { PeerProgress, RaftView } from "./core/raft-view.ts";
export type { EntryStages } from "./driver/batch-timer.ts";
export {
  type DriverObserver,
  RAFT_DRIVER_DEFAULTS,
  type RaftDriverConfig,
  type RaftDriverOptions,
  type RaftDriverParts,
  resolveRaftDriverConfig,
} from "./driver/driver-config.ts";
export { createInitialBatch, INITIAL_LOG_STATE } from "./driver/initial-batch.ts";
export type {
  ChangeOutcome,
  ChangeRefusal,
  Doubt,
  NotAppended,
  ProposalOutcome,
  ReadOutcome,
  TransferOutcome,
} from "./driver/outcome.ts";
export type {
  AppliedEntry,
  LogBatch,
  LogState,
  LogStore,
  PeerHandler,
  PeerTransport,
  SnapshotHeader,
  SnapshotInstall,
  SnapshotOutcome,
  SnapshotReceiver,
  SnapshotSource,
  StateMachine,
} from "./driver/ports.ts";
export { RaftDriver } from "./driver/raft-driver.ts";
export type { DriverCounts, RaftStatus } from "./driver/raft-status.ts";
export {
  decodeMessages,
  encodeMessages,
  type Frame,
  type FrameHeader,
} from "./wire/message-codec.ts";
export { decodeSnapshotHeader, encodeSnapshotHeader } from "./wire/snapshot-codec.ts";
