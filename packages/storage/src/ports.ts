import type { StateStore } from "@caucus/kv";
import type { LogStore } from "@caucus/raft";
import type { IdentityStore } from "./identity.ts";
import type { ReaderThreads } from "./readers/reader-jobs.ts";
import type { DiskRoom, DiskState } from "./space/disk-state.ts";

export type EngineName = "rocksdb" | "lmdb";

/** `auto` is the directory's engine. For a new one, it is RocksDB if that loads, otherwise LMDB. */
export type EngineChoice = EngineName | "auto";

/** Counts what storage has done since it was opened, and how much is waiting now. */
export interface StorageCounts {
  /** Number of writes to the disk. Each one includes everything that was queued. */
  readonly groups: number;
  /** Number of these writes that were fsynced. */
  readonly syncs: number;
  readonly bytesWritten: number;
  /** Bytes that are queued but not yet written to the disk. */
  readonly bytesWaiting: number;
}

/** Metrics of a storage that has a disk. */
export interface StorageMeter {
  counts(): StorageCounts;
  /** Total size of the database files. */
  readonly diskBytes: () => Promise<number>;
  /** How much of that is free for new data. The file of LMDB never shrinks. */
  reusableBytes(): number;
  /**
   * From now on, calls `synced` with the duration of each fsynced write. There
   * can be only one listener.
   */
  observe(synced: (durationMs: number) => void): void;
}

export interface DiskReading {
  readonly state: DiskState;
  /** Whether the disk is full, or writes could fill it within a second. */
  readonly isNearlyFull: boolean;
  /** What there is least of. */
  readonly lacks: "space" | "inodes" | "quota";
  readonly sizeBytes: number;
  /** Includes free room inside the engine's files, but not the reserve. */
  readonly free: DiskRoom;
  /** How much of the reserve is allocated. */
  readonly reserveBytes: number;
  readonly reserveTargetBytes: number;
}

/** The room on a storage's disk. It has no timer of its own. */
export interface DiskSpace {
  /** As of the last look. */
  readonly reading: DiskReading;
  /** Measures again, and adds to the reserve or gives it up. Never rejects. */
  look(): Promise<void>;
  /**
   * Makes the engine begin to free the room of deleted records. Costly, so only if room is short.
   * `mayReopen`: if too little is left even for that, the storage fails as on a full disk, so that its
   * owner opens it again.
   */
  reclaim(options: { readonly mayReopen: boolean }): void;
}

/** A member's storage, opened and owned by this process. */
export interface OpenedStorage {
  readonly kind: EngineName | "memory";
  readonly identity: IdentityStore;
  readonly logStore: LogStore;
  readonly stateStore: StateStore;
  /** Undefined if the storage has no disk. */
  readonly readers?: ReaderThreads | undefined;
  /** Undefined if the storage has no disk. */
  readonly meter?: StorageMeter | undefined;
  /** Undefined if the storage has no disk. */
  readonly space?: DiskSpace | undefined;
  /**
   * Saves a text file for operators next to the data, either completely or not at all. Never
   * overwrites an existing file. Returns the path. Undefined if the storage has no disk.
   */
  readonly keepFile?: ((name: string, chunks: Iterable<string>) => Promise<string>) | undefined;
  /** Records why the data is wrong, so that it is never opened again. Undefined if the storage has no disk. */
  readonly condemn?: ((verdict: string) => Promise<void>) | undefined;
  /** Makes everything written durable, then releases threads and files. Idempotent. */
  close(): Promise<void>;
}
