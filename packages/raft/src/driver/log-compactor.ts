import { type Entry, entryBytes } from "../core/entry.ts";
import type { LogIndex } from "../core/identity.ts";
import type { Raft } from "../core/raft.ts";
import type { RaftDriverConfig } from "./driver-config.ts";
import type { LogStore, StateMachine } from "./ports.ts";

/**
 * Once this much has been applied, the first entry is dropped, so that a new member gets a snapshot
 * instead of the whole log. With a million keys, that took a third less time.
 */
const REPLAYED_BYTES_MAX = 8 * 1024 * 1024;

export interface LogCompactorParts {
  readonly config: RaftDriverConfig;
  readonly raft: Raft;
  readonly logStore: LogStore;
  readonly stateMachine: StateMachine;
}

/**
 * Drops applied entries from the core and the store, by policy or on demand.
 */
export class LogCompactor {
  readonly #parts: LogCompactorParts;
  /** Bytes applied since the last compaction. */
  #appliedBytes = 0;

  constructor(parts: LogCompactorParts) {
    this.#parts = parts;
  }

  applied(entry: Entry): void {
    this.#appliedBytes += entryBytes(entry);
  }

  /** `streamingIndex` is the lowest index among the snapshots that are being sent, if any. */
  maybeCompact(appliedIndex: LogIndex, streamingIndex: LogIndex | undefined): void {
    const state = this.#state(appliedIndex, streamingIndex);
    const target = compactionTarget(this.#parts.config, state);
    if (target !== undefined) this.#drop(target, state);
  }

  /**
   * Compacts up to `upTo`, but not beyond the durable state. Keeps no extra
   * entries for slow followers.
   */
  compactTo(upTo: LogIndex, appliedIndex: LogIndex, streamingIndex: LogIndex | undefined): void {
    this.#drop(Math.min(upTo, appliedIndex), this.#state(appliedIndex, streamingIndex));
  }

  #state(appliedIndex: LogIndex, streamingIndex: LogIndex | undefined): CompactionState {
    const { logStore, raft, stateMachine } = this.#parts;
    const isOnlyInLog = stateMachine.isVolatile === true && logStore.isVolatile !== true;
    return {
      compactedIndex: raft.view().compactedIndex,
      appliedIndex,
      appliedBytes: this.#appliedBytes,
      durableIndex: isOnlyInLog ? 0 : stateMachine.durableIndex(),
      streamingIndex,
    };
  }

  #drop(wanted: LogIndex, state: CompactionState): void {
    const { config, logStore, raft, stateMachine } = this.#parts;
    if (wanted > state.durableIndex) stateMachine.flush?.();
    const target = Math.min(wanted, releasable(config, state));
    if (target <= state.compactedIndex) return;
    // Compact the core first: it needs the term of the entry at `target`, which
    // the store may drop at once.
    const term = raft.termAt(target);
    raft.compact(target);
    logStore.compact(target, term);
    this.#appliedBytes = 0;
  }
}

interface CompactionState {
  readonly compactedIndex: LogIndex;
  readonly appliedIndex: LogIndex;
  /** Bytes of the entries applied since the last compaction. */
  readonly appliedBytes: number;
  /** Index up to which the state machine has all effects on disk. */
  readonly durableIndex: LogIndex;
  /** The lowest index among the snapshots that are being sent; undefined if there are none. */
  readonly streamingIndex: LogIndex | undefined;
}

/**
 * Returns the index up to which the log should be compacted; undefined if
 * compaction is not worthwhile yet.
 */
function compactionTarget(config: RaftDriverConfig, state: CompactionState): LogIndex | undefined {
  const applied = state.appliedIndex - state.compactedIndex;
  const isHeavy = state.appliedBytes >= config.compactionBytes;
  if (applied < config.compactionEntries && !isHeavy) {
    const isLongReplay = state.compactedIndex === 0 && state.appliedBytes >= REPLAYED_BYTES_MAX;
    return isLongReplay ? 1 : undefined;
  }
  // Keep at most half of the applied entries. If entries are large, the log may hold fewer than
  // `compactionKeepEntries`.
  const keep = Math.min(config.compactionKeepEntries, Math.floor(applied / 2));
  return state.appliedIndex - keep;
}

/**
 * Returns the highest index that may be compacted. The state machine must have its effects on disk.
 * While a snapshot is being sent, the entries after it are kept for the receiver, unless they grow
 * beyond `streamLogBytesMax`.
 */
function releasable(config: RaftDriverConfig, state: CompactionState): LogIndex {
  const { durableIndex, streamingIndex, appliedBytes } = state;
  const isHeldBack = streamingIndex !== undefined && appliedBytes < config.streamLogBytesMax;
  return isHeldBack ? Math.min(durableIndex, streamingIndex) : durableIndex;
}
