/** The sizes at which one algorithm gives way to another. None changes a result or the state after an entry. */
export interface Thresholds {
  /** From so many changes on, a batch holds them as bytes (K117), and writes its history ahead (K139). */
  packedChangesMin: number;
  /** A leaf of packed changes is split beyond this size, which must be even. */
  leafChangesMax: number;
  /** History is written ahead in pieces of about so many rows. */
  pieceRows: number;
  /** The least work in a step of a transaction. A step passes through five generators, too many for each key. */
  txnStepWorkMin: number;
  /** A transaction counts so many keys in one step, which takes less than a millisecond. */
  txnCountedKeys: number;
  /** N181: after this much work on one entry, those before it are applied and answered without it. */
  delayingWorkBytesMax: number;
  /**
   * N156: a batch ends once `PendingState.workBytes` has reached this. A small entry can delete 100,000
   * keys or read 4 MiB. Dozens of those would not fit into memory, on any member or after any restart.
   */
  batchWorkBytesMax: number;
  /** K137: a list of the past reads the events of up to so many revisions, in less than a millisecond. */
  recentRevisionsMax: number;
  /** A watch that is at most so many revisions behind reads all events, and does not ask the index. */
  nearRevisionsMax: number;
  /** N363: the keys of a newly counted segment. */
  segmentKeys: number;
  /** Maximum number of records in one step of a hash of the history. */
  hashStepRecordsMax: number;
  /** K190: a node asks for slices if a range has more keys than this. The entry carries the number. */
  unslicedKeysMax: number;
  /** The keys of one slice, which take a few milliseconds. The entry carries this number too. */
  sliceKeys: number;
  eventIndex: EventIndexLimits;
  page: PageLimits;
  watch: WatchLimits;
}

/** N370: of how a member reads events for its watches. */
export interface WatchLimits {
  /** A step ends with the part that brings it to this many events. */
  readonly stepEventsMax: number;
  /** The events of one message have at most so many bytes, unless a single one has more. */
  readonly messageBytesMax: number;
  /** A batch of messages ends with the revision that brings it to so many bytes. */
  readonly batchBytesMax: number;
  /** Equal watches remember so many parts with their events: for each of them, and at most. */
  readonly placesPerWatch: number;
  readonly placesMax: number;
  /** N371: what each watch of a crowd adds to its round, in ms. A message takes a fraction of it. */
  readonly paceMsPerWatch: number;
  /** Default: its share of the memory. */
  readonly cacheBytes?: number;
}

/** N360: of the pages in which a member keeps the ranges that are read. */
export interface PageLimits {
  readonly keysMax: number;
  readonly bytesMax: number;
  /** A page is dropped after more changes than this without a read. */
  readonly changesMax: number;
  /** What one read takes from the database for its pages, key by key, before it reads the range there. */
  readonly patchMax: { readonly keys: number; readonly bytes: number };
  /** The events that one read follows, in about two milliseconds. */
  readonly followEventsMax: number;
  /** Default: their share of the memory. */
  readonly budgetBytes?: number;
}

export interface EventIndexLimits {
  /** A segment ends with the part that brings it to this many events. */
  readonly segmentEvents: number;
  /** A range is narrow if so many of its records tell its next change. */
  readonly narrowRows: number;
  /** Beyond this, the segments that were made first are forgotten. Default: its share of the memory. */
  readonly bytesMax?: number;
}

/** Only the simulator changes these, so that its few keys reach the code that is meant for thousands. */
export const THRESHOLDS: Thresholds = {
  // Kubernetes gives a lease 1,000 events, with three changes each. Below this, their records are read only once.
  packedChangesMin: 4_096,
  leafChangesMax: 512,
  pieceRows: 500,
  txnStepWorkMin: 16 * 1_024,
  txnCountedKeys: 512,
  delayingWorkBytesMax: 2 * 1_024 * 1_024,
  batchWorkBytesMax: 16 * 1_024 * 1_024,
  recentRevisionsMax: 128,
  nearRevisionsMax: 32,
  segmentKeys: 512,
  hashStepRecordsMax: 500,
  unslicedKeysMax: 1_000,
  sliceKeys: 250,
  eventIndex: { segmentEvents: 1_024, narrowRows: 47 },
  page: {
    keysMax: 128,
    bytesMax: 64 * 1_024,
    changesMax: 256,
    patchMax: { keys: 256, bytes: 512 * 1_024 },
    followEventsMax: 1_024,
  },
  watch: {
    stepEventsMax: 512,
    messageBytesMax: 1_024 * 1_024,
    batchBytesMax: 48 * 1_024,
    placesPerWatch: 32,
    placesMax: 8_192,
    paceMsPerWatch: 0.125,
  },
};
