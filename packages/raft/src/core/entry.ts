import type { LogIndex, Term } from "./identity.ts";

/**
 * `empty`: appended by a new leader, to commit an entry of its own term (Raft §5.4.2, §8).
 * `command`: opaque to Raft.
 * `configuration`: an encoded Configuration, in force as soon as it is appended.
 */
export type EntryKind = "empty" | "command" | "configuration";

export interface Entry {
  readonly index: LogIndex;
  readonly term: Term;
  readonly kind: EntryKind;
  readonly data: Uint8Array;
}

/** The size of an entry for byte limits: its data plus a fixed overhead for the header. */
export function entryBytes(entry: Entry): number {
  return entry.data.length + ENTRY_OVERHEAD_BYTES;
}

/** The sum of {@link entryBytes} over `entries`. */
export function entriesBytes(entries: readonly Entry[]): number {
  let bytes = 0;
  for (const entry of entries) bytes += entryBytes(entry);
  return bytes;
}

const ENTRY_OVERHEAD_BYTES = 32;

/** A node's current term and vote. Both are durable before any message of that term is sent. */
export interface HardState {
  readonly term: Term;
  /** The candidate that this node voted for in `term`. */
  readonly vote: string | undefined;
}

/**
 * Gives synchronous access to all entries that were passed to the log store, durable or not. The
 * core only reads entries above the compacted index.
 */
export interface LogReader {
  /** Returns the term of an entry that the log holds. */
  term(index: LogIndex): Term;
  /**
   * Returns the entries in [from, to), but stops after the entry that reaches `bytesMax` (see
   * entryBytes). Returns at least one entry if from < to.
   */
  entries(from: LogIndex, to: LogIndex, bytesMax: number): readonly Entry[];
}
