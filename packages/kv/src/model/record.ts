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
  /** Since state level 10. */
  readonly consul?: ConsulFields | undefined;
}

/** What Consul's API keeps with a key. A record in which all would be empty has none. */
export interface ConsulFields {
  /** Unsigned, 64 bits. */
  readonly flags: bigint;
  /** The id of the session that holds the key; empty for none. */
  readonly holder: string;
  /** How often the key has been acquired since its last plain put. */
  readonly lockIndex: number;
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
  /** The revision under which the value is stored, if the end of a session has kept an older one. */
  readonly valueRevision?: number | undefined;
}

/** A key and its record. */
export interface KeyEntry {
  readonly key: Uint8Array;
  readonly record: KeyRecord;
}

/** One change of a key. A revision has at most one event for each key. */
export interface KeyEvent {
  /**
   * `expired`, `revoked`: the key was deleted because its lease expired or was revoked. `delete`: a
   * client deleted it.
   */
  readonly kind: "put" | "delete" | "expired" | "revoked";
  readonly key: Uint8Array;
  /**
   * Revision of the record that the event replaced or deleted; 0 if the key did not exist. After a
   * compaction, that record may be gone.
   */
  readonly previousRevision: number;
  /** Size of that record in the history, in bytes; 0 if the key did not exist, or no copy was made. */
  readonly previousBytes: number;
  /**
   * The revision under which that record's large value is stored, if it is not `previousRevision`. 0 if
   * the new record goes on using the value.
   */
  readonly previousValueRevision?: number | undefined;
}

/** The events of one revision, or some of them: a large revision has several parts. */
export interface EventsPart {
  /** The replicated time of the revision, in ms. */
  readonly elapsedMs: number;
  /** In the order of the operations; those of a deleted range in key order. */
  readonly events: readonly KeyEvent[];
}

export function withValue(head: RecordHead, value: Uint8Array): KeyRecord {
  const { consul, createRevision, lease, modRevision, version } = head;
  return consul === undefined
    ? { value, createRevision, modRevision, version, lease }
    : { value, createRevision, modRevision, version, lease, consul };
}
