import type { DriverCounts, EntryStages, LogIndex } from "@caucus/raft";
import type { GrpcPeerTransport, RpcConnectionCounts } from "@caucus/rpc";
import type { DiskReading, StorageCounts } from "@caucus/storage";
import type { TrafficQuery, TrafficReport } from "./load-reports.ts";

/** Receives timings, once per batch and never per entry. Callbacks must return quickly. */
export interface NodeObserver {
  /**
   * Called only on the leader. `latencyMs` is the time from handing a batch to the local disk until
   * the batch was committed.
   */
  committed(latencyMs: number): void;
  /** Called when storage has written and fsynced a batch. */
  synced(durationMs: number): void;
  /** Called for each voter every five seconds. */
  measuredRoundTrip(label: number, tookMs: number): void;
}

/** Appends in flight to one peer; known only to the leader. */
export interface PeerInflight {
  readonly label: number;
  readonly appends: number;
}

export interface NodeCounts {
  readonly watches: WatchCounts;
  /** Leases of the cluster that have not ended, as far as this node has applied. */
  readonly leases?: number;
  /** The same for Consul's sessions, which are not among those. */
  readonly consulSessions?: number;
  /** Undefined while the node belongs to no cluster. */
  readonly raft: (DriverCounts & { readonly inflight: readonly PeerInflight[] }) | undefined;
  readonly peers?: ReturnType<GrpcPeerTransport["traffic"]>;
  /** gRPC connections, on any port. */
  readonly connections: RpcConnectionCounts;
  /**
   * How far this node's wall clock is ahead of most voters' clocks, in ms (negative if it is
   * behind); 0 within the tolerance.
   */
  readonly clockErrorMs: number;
  /** Whether this node's data differs from that of most members, or may be the wrong one. */
  readonly isDataSuspect: boolean;
  /** The latest revision at which another member held the same data as this one; 0 until then. */
  readonly comparedRevision: number;
  /** gRPC connections that were slowed down or closed because they sent too much. */
  readonly connectionsSlowed: number;
  /** Undefined when nothing is stored on disk. */
  readonly storage: StorageCounts | undefined;
  readonly disk: DiskReading | undefined;
  /** Whether this node leads, and refuses writes that add data because disks are full. */
  readonly isRefusingPuts: boolean;
  readonly putsRefused: number;
  /** The limit of the history's size, if somebody has chosen the retention. */
  readonly chosenHistoryBytes?: number | undefined;
}

/** Counters and timings of a node that takes part in Raft, ready to be published. */
export interface NodeMetrics {
  counts(): NodeCounts;
  /** Set by the server, which counts the calls, so that other members can ask for them. */
  traffic?: ((query: TrafficQuery) => TrafficReport) | undefined;
  /** How full each replicated table is, from 0 to 1. */
  tableRatios(): [table: string, ratio: number][];
  /** Size of the database files in bytes; 0 when nothing is stored on disk. */
  diskBytes(): Promise<number>;
  /**
   * Where the time of a recent log entry went. Without an index: that of the oldest entry that was
   * written within `ageMsMax` and still waits. Undefined if no such entry is known.
   */
  stages(index: LogIndex | undefined, ageMsMax: number): EntryStages | undefined;
  /** Sets the observer, which receives all events from now on. There can be only one. */
  observe(observer: NodeObserver): void;
}

export interface WatchCounts {
  readonly open: number;
  /** Watches that are reading older events, or whose client does not read. */
  readonly behind: number;
}
