/** Lets the seed choose the sizes at which the code under test switches algorithms. */
import { THRESHOLDS, type Thresholds } from "@caucus/kv";
import { Dice } from "./dice.ts";

export const REAL_THRESHOLDS: Thresholds = { ...THRESHOLDS };

/** Thresholds that a few keys cross. */
export function lowThresholds(seed: number): Thresholds {
  const dice = new Dice(seed, "thresholds");
  return {
    packedChangesMin: dice.pick([1, 1, 4, 12]),
    leafChangesMax: dice.pick([2, 4, 16]),
    pieceRows: dice.pick([1, 3, 8]),
    txnStepWorkMin: dice.pick([1, 2_000]),
    delayingWorkBytesMax: dice.pick([1, 2_000, REAL_THRESHOLDS.delayingWorkBytesMax]),
    batchWorkBytesMax: dice.pick([2_000, REAL_THRESHOLDS.batchWorkBytesMax]),
    recentRevisionsMax: dice.pick([0, 1, 4]),
    nearRevisionsMax: dice.pick([0, 2]),
    segmentKeys: dice.pick([1, 3]),
    hashStepRecordsMax: dice.pick([2, 50]),
    eventIndex: {
      segmentEvents: dice.pick([2, 4, 16]),
      narrowRows: dice.pick([1, 8, 47]),
      bytesMax: dice.pick([2_000, 20_000]),
    },
    unslicedKeysMax: dice.pick([1, 2, 4]),
    sliceKeys: dice.pick([1, 1, 2]),
    page: {
      keysMax: dice.pick([1, 2, 4]),
      bytesMax: dice.pick([100, 10_000]),
      changesMax: dice.pick([2, 16, 64]),
      patchMax: { keys: dice.pick([1, 8, 64]), bytes: dice.pick([200, 100_000]) },
      followEventsMax: dice.pick([4, 64, 1_024]),
      budgetBytes: dice.pick([8_000, 60_000, 1_000_000]),
    },
    watch: {
      stepEventsMax: dice.pick([1, 4, 64]),
      messageBytesMax: dice.pick([250, 600, 100_000]),
      batchBytesMax: dice.pick([1, 400, 4_000]),
      placesPerWatch: dice.pick([1, 4, 32]),
      placesMax: 32,
      paceMsPerWatch: dice.pick([0, 0.5, 20]),
      cacheBytes: dice.pick([2_000, 20_000, 1_000_000]),
    },
    txnCountedKeys: dice.pick([1, 2, 4]),
  };
}

/** One seed in five has low thresholds from its start. All have tiny slices, pages, segments and batches. */
export function thresholdsOf(seed: number): Thresholds {
  const low = lowThresholds(seed);
  const { page, segmentKeys, sliceKeys, unslicedKeysMax, watch } = low;
  return seed % 5 === 0
    ? low
    : { ...REAL_THRESHOLDS, page, segmentKeys, sliceKeys, unslicedKeysMax, watch };
}

/** Sets the thresholds of this process. Returns the function that restores the former ones. */
export function setThresholds(thresholds: Thresholds): () => void {
  const before = { ...THRESHOLDS };
  Object.assign(THRESHOLDS, thresholds);
  return () => void Object.assign(THRESHOLDS, before);
}

export function withThresholds<Result>(thresholds: Thresholds, run: () => Result): Result {
  const restore = setThresholds(thresholds);
  try {
    return run();
  } finally {
    restore();
  }
}
