/** What other packages of Caucus need. It is not offered to users, and may change. */
export { isFlagOfLock } from "./consul-flags.ts";
export { areEqualBytes } from "./equal-bytes.ts";
export {
  isOfBolt,
  otherThanAuditLog,
  otherThanBinary,
  otherThanText,
  SIGNATURE_BYTES,
} from "./file-signatures.ts";
export { everySecond, untilMultipleMs } from "./housekeeping.ts";
export { noteLag, takeLags } from "./loop-lag.ts";
export {
  extraCacheBytes,
  FULL_MEMORY_MB,
  MEMORY,
  MEMORY_MB_MIN,
  type MemoryPart,
  type MemorySizes,
  memorySizes,
  READER_BYTES,
  READER_YOUNG_GENERATION_MB,
  setMemory,
} from "./memory-sizes.ts";
export { partitionPoint } from "./partition-point.ts";
export { peek } from "./peek.ts";
export { isHost, placeIn, whyUnserved } from "./places.ts";
export { terminalText } from "./printable.ts";
export { Semaphore } from "./semaphore.ts";
export { shellWord } from "./shell-word.ts";
export { TickBudget } from "./tick-budget.ts";
export { parseU64 } from "./unsigned.ts";
