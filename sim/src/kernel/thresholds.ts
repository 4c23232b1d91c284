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
    keySegmentsMax: dice.pick([2, 8]),
    hashStepRecordsMax: dice.pick([2, 50]),
    eventIndex: {
      segmentEvents: dice.pick([2, 4, 16]),
      narrowRows: dice.pick([1, 8, 47]),
      bytesMax: dice.pick([2_000, 20_000]),
    },
    unslicedKeysMax: dice.pick([1, 2, 4]),
    sliceKeys: dice.pick([1, 1, 2]),
  };
}

/** One seed in five has low thresholds from its start. All have tiny slices. */
export function thresholdsOf(seed: number): Thresholds {
  const low = lowThresholds(seed);
  const { sliceKeys, unslicedKeysMax } = low;
  return seed % 5 === 0 ? low : { ...REAL_THRESHOLDS, sliceKeys, unslicedKeysMax };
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
