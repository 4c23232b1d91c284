import type { CaucusErrorOptions, ErrorCode } from "@caucus/base";
import type { ClusterId, LogIndex, Member, MemberKey, ReceiptTable } from "@caucus/raft";
import type { ForwardedReply, ForwardedWrite } from "./forwarded-write.ts";

/** Who a node is. Any node can ask this, given only an address. */
export interface Identity {
  readonly member: Member;
  /** Undefined while the node belongs to no cluster. */
  readonly cluster: ClusterId | undefined;
  /** Number of times that the node has been started on its data directory. */
  readonly startCounter: number;
  /** Last index of its log; 0 if the log is empty. */
  readonly lastIndex: number;
  /** The leader, as far as the node knows. */
  readonly leader: Member | undefined;
  /** Newest state level that its build knows. */
  readonly stateLevel: number;
  /** N57: a node that names none is too old. */
  readonly release?: string;
  /** All current and former members of its cluster that it knows. */
  readonly members: readonly Member[];
  /**
   * The cluster that its own cluster yields to. If this is set, the node serves no
   * clients. Nearly always undefined.
   */
  readonly yieldsTo: ClusterId | undefined;
  /**
   * Clusters that have yielded to its own cluster. Their members must yield too
   * (docs/design/membership.md).
   */
  readonly ended: readonly ClusterId[];
  /** Clusters from which its own cluster was restored. */
  readonly origins: readonly ClusterId[];
  /** The receipts that each member's disk has held, as far as the node knows. */
  readonly receipts: ReceiptTable;
  /** Its wall clock, in ms since the epoch. */
  readonly wallMs: number;
  /** Absent if the node names no zone, and is no standby. */
  readonly placement?: { readonly zone: string; readonly isStandby: boolean } | undefined;
  /** Whether the state level of its cluster has placements. */
  readonly knowsPlacements?: boolean;
}

/**
 * A node's promise to join `cluster` and no other (docs/design/membership.md). A node gives only one
 * promise at a time, and writes it to disk before replying. Only the asker can withdraw it.
 */
export interface BootstrapPromise {
  readonly asker: MemberKey;
  /** The cluster that the asker is creating, or that it leads. */
  readonly cluster: ClusterId;
  /** All members of that cluster. */
  readonly members: readonly Member[];
}

export type PromiseReply =
  | { readonly kind: "granted" }
  /** The node has promised itself to another asker, or its key is not the listed one. */
  | { readonly kind: "refused"; readonly message: string }
  | { readonly kind: "member"; readonly cluster: ClusterId };

/** Asks the leader to add a node, to make it a voter, or to record its address. */
export interface JoinRequest {
  readonly cluster: ClusterId;
  readonly member: Member;
  readonly lastIndex: number;
  /**
   * The node found the cluster through gossip; no operator told it to join. The
   * membership policy must allow this.
   */
  readonly isDiscovered: boolean;
  /** As in {@link Identity}. */
  readonly stateLevel: number;
  readonly release?: string;
  readonly placement?: Identity["placement"];
}

export type JoinReply =
  /** The node is now a learner or voter. */
  | { readonly kind: "member" }
  | { readonly kind: "not-leader"; readonly leader: Member | undefined }
  /**
   * Ask again later: a change is in progress, or the current holder of the label has not
   * been silent for long enough.
   */
  | { readonly kind: "wait"; readonly message: string }
  /** The key was removed from the cluster and can never return. */
  | { readonly kind: "removed"; readonly message: string }
  /**
   * Refused for good, for example because the node's log is shorter than before, or because
   * a live node holds the label.
   */
  | { readonly kind: "refused"; readonly message: string };

/**
 * A request that only the leader can carry out. The `node` package defines and checks `method`
 * and `body` (admin-calls.ts).
 */
export interface AdminRequest {
  readonly method: string;
  /** JSON. */
  readonly body: string;
  /** The work must begin within this time, in ms. After that, the sender no longer waits for it. */
  readonly beginWithinMs: number;
  /**
   * T40: for `renew-leases` to a member that takes announcements. The call goes on a stream that stays
   * open, because a connection for each would cost another round trip.
   */
  readonly isStreamed?: boolean | undefined;
}

export type AdminReply =
  | {
      readonly kind: "done";
      /** JSON. */
      readonly result: string;
      /** A node that has applied the log up to this index sees the changes made by the call. */
      readonly appliedIndex: LogIndex;
    }
  | { readonly kind: "failed"; readonly error: Failure };

/** A CaucusError as sent to another node. */
export interface Failure extends Omit<CaucusErrorOptions, "cause"> {
  readonly code: ErrorCode;
  readonly message: string;
}

/**
 * Whether a caller has proved with a certificate that it is a member. Unproved callers only reach a
 * node that has no secret, or is in mixed mode.
 */
export type CallerProof = "proved" | "unproved";

/** Answers calls from other nodes. Any method may be called at any time. */
export interface NodeCallHandler {
  identify(): Identity;
  prepareBootstrap(request: BootstrapPromise): Promise<PromiseReply>;
  /** Drops the promise only if it was given to `asker` for `cluster`. */
  abortBootstrap(asker: MemberKey, cluster: ClusterId): Promise<void>;
  /** The promised cluster now exists: join it. */
  commitBootstrap(asker: MemberKey, cluster: ClusterId): Promise<void>;
  join(request: JoinRequest): Promise<JoinReply>;
  admin(request: AdminRequest, caller: CallerProof): Promise<AdminReply>;
  /** Executes a forwarded write before its time is up, or not at all. Calls `reply` once. */
  forward(write: ForwardedWrite, reply: (reply: ForwardedReply) => void, caller: CallerProof): void;
  /**
   * A member of another cluster has dialled this address, where it expects the member with
   * `expectedKey`. It has been refused. Without a secret, anybody can cause this call.
   */
  mistakenFor?(expectedKey: MemberKey, caller: Member): void;
}

/** The client side of {@link NodeCallHandler}. All methods reject with CaucusError. */
export interface NodeCalls {
  identify(address: string, timeoutMs: number): Promise<Identity>;
  prepareBootstrap(
    address: string,
    request: BootstrapPromise,
    timeoutMs: number,
  ): Promise<PromiseReply>;
  abortBootstrap(
    address: string,
    asker: MemberKey,
    cluster: ClusterId,
    timeoutMs: number,
  ): Promise<void>;
  commitBootstrap(
    address: string,
    asker: MemberKey,
    cluster: ClusterId,
    timeoutMs: number,
  ): Promise<void>;
  join(address: string, request: JoinRequest, timeoutMs: number): Promise<JoinReply>;
  admin(address: string, request: AdminRequest, timeoutMs: number): Promise<AdminReply>;
  /**
   * Uses one stream per address. Calls `reply` once, after this method has returned and before
   * the write's time is up. A write that was never sent is `refused`. A write that was sent
   * but not answered is `unknown`.
   */
  forward(address: string, write: ForwardedWrite, reply: (reply: ForwardedReply) => void): void;
}
