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
  /** Size of that record in the history, in bytes; 0 if the key did not exist. */
  readonly previousBytes: number;
}

/** The events of one revision, or some of them: a large revision has several parts. */
export interface EventsPart {
  /** The replicated time of the revision, in ms. */
  readonly elapsedMs: number;
  /** In the order of the operations; those of a deleted range in key order. */
  readonly events: readonly KeyEvent[];
}
