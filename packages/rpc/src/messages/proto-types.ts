/**
 * Written by `npm run fix` from proto/*.proto: do not edit. At most one of the optional fields of a
 * message is set.
 */
import type { MethodDefinition } from "@grpc/proto-loader";

export interface PeerService {
  /**
   * One stream per peer and direction, for all messages from the caller to the callee. It begins
   * with hello, receipt, noted and welcome (docs/design/membership.md). Frames follow. After the welcome,
   * the callee may send a new receipt at any time.
   */
  readonly Messages: MethodDefinition<PeerMessage, PeerAnswerMessage>;
  /** One complete snapshot: a header, chunks and an end. */
  readonly Snapshot: MethodDefinition<SnapshotPartMessage, SnapshotAnswerMessage>;
}

export interface PeerMessage {
  readonly hello?: HelloMessage;
  readonly frame?: Uint8Array;
  readonly noted?: NotedMessage;
}

export interface HelloMessage {
  /** Currently 2. The callee refuses any other version, and names both versions in its refusal. */
  readonly protocol: number;
  readonly cluster: string;
  readonly member: MemberMessage | null;
  /** The key that the caller expects at this address. */
  readonly expectedKey: string;
  /** Number of times that the caller has been started on its data directory. */
  readonly startCounter: number;
}

/** The caller has written the receipt to its disk. */
export interface NotedMessage {
  readonly number: number;
  /**
   * What the caller's disk held before: the number of the latest receipt from each
   * member, by the key of that member.
   */
  readonly receipts: Readonly<Record<string, number>>;
}

export interface PeerAnswerMessage {
  readonly welcome?: WelcomeMessage;
  readonly refusal?: RefusalMessage;
  readonly receipt?: ReceiptMessage;
}

export interface ReceiptMessage {
  /** Key of the callee, which issues the receipt. */
  readonly key: string;
  readonly number: number;
  /**
   * The receipts that each disk has held, as far as the callee knows, by the key of the holder.
   * Includes the callee's own disk.
   */
  readonly known: Readonly<Record<string, ReceiptsMessage>>;
}

export interface ReceiptsMessage {
  readonly numbers: Readonly<Record<string, number>>;
}

/** The receipt is on both disks. From now on, the caller's messages count. */
export interface WelcomeMessage {
  readonly startCounter: number;
}

/** Ends the stream. Contains the actual key and cluster of the callee. */
export interface RefusalMessage {
  readonly reason: RefusalReason | number;
  readonly message: string;
  readonly key: string;
  readonly cluster: string;
}

export type RefusalReason =
  | "OTHER"
  | "NO_CLUSTER"
  | "WRONG_CLUSTER"
  | "WRONG_KEY"
  | "OLD_COPY"
  | "PROTOCOL";

export interface SnapshotPartMessage {
  readonly header?: Uint8Array;
  readonly chunk?: Uint8Array;
  /** A snapshot is complete only if the stream contains this. */
  readonly end?: boolean;
}

export interface SnapshotAnswerMessage {
  readonly delivered: boolean;
  /** Why the snapshot was not delivered. */
  readonly message: string;
}

export interface MemberMessage {
  readonly key: string;
  readonly label: number;
  readonly rpcAddress: string;
  readonly apiAddress: string;
}

export interface ClusterService {
  readonly Identify: MethodDefinition<IdentifyRequestMessage, IdentityMessage>;
  readonly Promise: MethodDefinition<BootstrapPromiseMessage, PromiseReplyMessage>;
  readonly Withdraw: MethodDefinition<PromiseNameMessage, DoneMessage>;
  readonly Invite: MethodDefinition<PromiseNameMessage, DoneMessage>;
  readonly Join: MethodDefinition<JoinRequestMessage, JoinReplyMessage>;
  readonly Admin: MethodDefinition<AdminRequestMessage, AdminReplyMessage>;
  readonly Forward: MethodDefinition<ForwardedWritesMessage, ForwardedRepliesMessage>;
}

export type IdentifyRequestMessage = Readonly<Record<string, never>>;

export type DoneMessage = Readonly<Record<string, never>>;

export interface IdentityMessage {
  readonly member: MemberMessage | null;
  /** Empty while the node belongs to no cluster. */
  readonly cluster: string;
  readonly startCounter: number;
  readonly lastIndex: number;
  readonly leader: MemberMessage | null;
  /** Newest state level that its build knows; 0 for Caucus 0.1.0 (docs/design/state.md). */
  readonly stateLevel: number;
  /** All current and former members of its cluster that it knows. */
  readonly members: readonly MemberMessage[];
  /** The cluster that its own cluster yields to; nearly always empty. */
  readonly yieldsTo: string;
  /** Clusters that have yielded to its own cluster. */
  readonly ended: readonly string[];
  /** Clusters from which its own cluster was restored. */
  readonly origins: readonly string[];
  /**
   * The receipts that each disk has held, as far as the node knows, by the key of the
   * holder (docs/design/membership.md).
   */
  readonly receipts: Readonly<Record<string, ReceiptsMessage>>;
  /** Its wall clock, in ms since the epoch. */
  readonly wallMs: number;
}

export interface BootstrapPromiseMessage {
  readonly asker: string;
  readonly cluster: string;
  readonly members: readonly MemberMessage[];
}

export interface PromiseReplyMessage {
  readonly granted?: DoneMessage;
  readonly refused?: string;
  /** The cluster that the node already belongs to. */
  readonly cluster?: string;
}

export interface PromiseNameMessage {
  readonly asker: string;
  readonly cluster: string;
}

export interface JoinRequestMessage {
  readonly cluster: string;
  readonly member: MemberMessage | null;
  readonly lastIndex: number;
  /** The node found the cluster through gossip; no operator told it to join. */
  readonly isDiscovered: boolean;
  readonly stateLevel: number;
}

export interface JoinReplyMessage {
  readonly accepted?: DoneMessage;
  readonly notLeader?: NotLeaderMessage;
  readonly wait?: string;
  readonly refused?: string;
  readonly removed?: string;
}

export interface NotLeaderMessage {
  readonly leader: MemberMessage | null;
}

export interface AdminRequestMessage {
  readonly method: string;
  /** JSON. */
  readonly body: string;
  /** The work must begin within this time, or not at all. */
  readonly beginWithinMs: number;
}

export interface AdminReplyMessage {
  readonly done?: AdminResultMessage;
  readonly failed?: FailureMessage;
}

export interface AdminResultMessage {
  /** JSON. */
  readonly body: string;
  /** A node that has applied the log up to this index sees the changes made by the call. */
  readonly appliedIndex: number;
}

/** A CaucusError. Missing fields are empty or 0. */
export interface FailureMessage {
  readonly code: string;
  readonly reason: string;
  readonly message: string;
  readonly outcome: string;
  readonly leader: number;
  readonly retryAfterSeconds: number;
}

/** All writes that the sender forwards in one turn of its event loop. */
export interface ForwardedWritesMessage {
  readonly writes: readonly ForwardedWriteMessage[];
}

export interface ForwardedWriteMessage {
  readonly number: number;
  readonly data: Uint8Array;
  /** How long the sender will still wait. After that, the write must not be executed. */
  readonly timeoutMs: number;
  /** Who has asked for the write; empty if nobody knows. It counts only from a proved member. */
  readonly principal: Uint8Array;
}

export interface ForwardedRepliesMessage {
  readonly replies: readonly ForwardedReplyMessage[];
}

export interface ForwardedReplyMessage {
  readonly number: number;
  readonly applied?: AppliedWriteMessage;
  readonly notLeader?: DoneMessage;
  /** Describes the limit that was reached, for people to read. */
  readonly overloaded?: string;
  readonly refused?: ForwardedReplyRefusal | number;
  readonly unknown?: ForwardedReplyDoubt | number;
}

export type ForwardedReplyRefusal =
  | "OTHER_REFUSAL"
  | "LATE"
  | "HANDING_OVER"
  | "SUPERSEDED"
  | "STOPPING"
  | "NOT_UNDERSTOOD"
  | "DISK_FULL";

export type ForwardedReplyDoubt =
  | "OTHER_DOUBT"
  | "NOT_COMMITTED"
  | "NOT_APPLIED"
  | "SKIPPED"
  | "STOPPED";

export interface AppliedWriteMessage {
  readonly index: number;
  readonly term: number;
  /** In the wire format of the `kv` package. */
  readonly result: Uint8Array;
}
