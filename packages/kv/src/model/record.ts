/** What the state holds for one key, apart from the value. */
export interface RecordHead {
  /** Revision that created the key or, after a deletion, created it again. */
  readonly createRevision: number;
  /** Revision of the latest write. */
  readonly modRevision: number;
  /** Number of writes since the key was created, including the first. */
  readonly version: number;
  /** Id of the lease that owns the key, as an unsigned 64-bit number; 0 for none. */
  readonly lease: bigint;
}

/** Everything that the state holds for one key. */
export interface KeyRecord extends RecordHead {
  readonly value: Uint8Array;
}

/**
 * A record as it is stored. `value` is undefined if the value is large and therefore stored apart,
 * under the revision that wrote it (see `largeValueKey`).
 */
export interface StoredRecord extends RecordHead {
  readonly value: Uint8Array | undefined;
  readonly valueBytes: number;
}

/** A key and its record. */
export interface KeyEntry {
  readonly key: Uint8Array;
  readonly record: KeyRecord;
}
