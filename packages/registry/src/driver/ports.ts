/** The world around the registry of a node. The simulator has its own. */
import type {
  AclDemand,
  AclRights,
  CheckDefinition,
  FeedCursor,
  FeedPage,
  RegistryCommand,
} from "@caucus/kv";
import type { ProbeResult } from "../core/check-state.ts";
import type { ServiceVerb } from "../core/grants.ts";
import type { Rumour } from "../core/presence/suspicions.ts";

export interface Timers {
  /** Never goes back. */
  nowMs(): number;
  /** Returns the function that cancels it. */
  after(ms: number, run: () => void): () => void;
  /** From 0 to 1. */
  random(): number;
}

export interface FeedPosition {
  /** The cluster whose pages were read so far. */
  readonly cluster: string | undefined;
  readonly cursor: FeedCursor;
}

export interface FeedAnswer {
  readonly cluster: string;
  readonly page: FeedPage;
}

/** How a node reaches the replicated state in its own name. Calls end in time, or reject with CaucusError. */
export interface ClusterLink {
  /** The next page; for another cluster, the first one. Waits a while if there is nothing new. */
  read(position: FeedPosition): Promise<FeedAnswer>;
  /** Resolves with the registry's index after the command. The link fills in the owner of a claim. */
  write(command: RegistryCommand): Promise<number>;
  /** Reaches the leader, and tells it that this node lives if a name is given. Resolves with its index. */
  renew(node: string | undefined): Promise<number>;
  /** An index that includes every write that was acknowledged before the call. */
  latestIndex(): Promise<number>;
}

export interface Witness {
  rumours(): readonly Rumour[];
  /** Tells the other nodes which of this node's instances fail. */
  tell(failing: string): void;
}

/** Runs a check once. Never rejects. The signal ends it, and its result is void then. */
export type Probe = (check: CheckDefinition, signal?: AbortSignal) => Promise<ProbeResult>;

/** One client. Refusals are CaucusError. An empty name stands for all services. */
export interface RegistryUser {
  require(verb: ServiceVerb, service: string): Promise<void>;
  /** Resolves with its rights as they are now. Ask again after every wait. */
  rights(): Promise<(verb: ServiceVerb, service: string) => boolean>;
  /** A text that changes when it may discover other services than before. Absent if that never happens. */
  discoverable?(): Promise<string>;
  /** Its rules as they are now, if it has a token of Consul. */
  acl?(): Promise<AclRights | undefined>;
  /** Resolves with false unless it has a token of Consul, and rejects if that lacks all of these. */
  requireAcl?(...demands: readonly AclDemand[]): Promise<boolean>;
  /** Like `ClusterLink.write`, in the client's name. */
  write(command: RegistryCommand): Promise<number>;
}
