/** What two or more packages need, and what knows nothing of Raft, keys or nodes. */
export { type Address, compareAddresses, formatAddress, parseAddress } from "./address.ts";
export { apiJson } from "./api-json.ts";
export { assert, assertNever, InvariantViolation } from "./assert.ts";
export { BoundedQueue } from "./bounded-queue.ts";
export { ByteBudget } from "./byte-budget.ts";
export { ByteReader, DecodeError, utf8At } from "./byte-reader.ts";
export { ByteWriter, encodeUtf8 } from "./byte-writer.ts";
export {
  CaucusError,
  type CaucusErrorOptions,
  type ErrorCode,
  isErrorCode,
  type WriteFailure,
} from "./caucus-error.ts";
export { crc32 } from "./checksum.ts";
export type { Clock } from "./clock.ts";
export { ConnectionRoom, type RoomCounts } from "./connection-room.ts";
export { FLAGS_OF_LOCKS, isFlagOfLock } from "./consul-flags.ts";
export { areEqualBytes } from "./equal-bytes.ts";
export { ERROR_REASONS, type ErrorReason, isErrorReason } from "./error-reason.ts";
export type { WorkOwner } from "./fair-queue.ts";
export {
  isOfBolt,
  otherThanAuditLog,
  otherThanBinary,
  SIGNATURE_BYTES,
} from "./file-signatures.ts";
export { HostCache } from "./host-cache.ts";
export { everySecond, untilMultipleMs } from "./housekeeping.ts";
export { formatIp, isLoopback, parseIp } from "./ip-address.ts";
export {
  type IpNetwork,
  isInNetwork,
  parseNetwork,
  parseNetworkAddress,
  prefixBits,
} from "./ip-network.ts";
export { listenError, listenFailureText } from "./listen-error.ts";
export {
  LOG_LEVELS,
  type LogFields,
  type Logger,
  type LogLevel,
  type LogLevelSwitch,
  silentLogger,
} from "./logger.ts";
export { noteLag, takeLags } from "./loop-lag.ts";
export {
  Ceiling,
  grantedOf,
  lastingRequestsMax,
  openCallsMax,
  wholeResponseBytesMax,
  wholeResponseBytesNow,
} from "./memory-limits.ts";
export {
  allowanceOf,
  guarded,
  noteLargeMessage,
  onMemoryShort,
  setMemoryShare,
  takeLargeMessages,
} from "./memory-pressure.ts";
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
export { putNewest } from "./newest-entries.ts";
export {
  defaultsOf,
  isInRange,
  type NumberDeclaration,
  type NumberOptions,
  type NumberRange,
  numberOption,
  OptionProblems,
  type Partially,
  pickDeclared,
  rangeText,
} from "./options.ts";
export { partitionPoint } from "./partition-point.ts";
export { peek } from "./peek.ts";
export { peerTimeout } from "./peer-timeout.ts";
export { isHost, placeIn, whyUnserved } from "./places.ts";
export { holdsSecret, printable, terminalText, withoutSecrets } from "./printable.ts";
export { processScheduler } from "./process-scheduler.ts";
export { RECOVERY_ADVICE } from "./recovery-advice.ts";
export {
  describeOldMember,
  isReleaseTooOld,
  PREVIOUS_RELEASE,
  RELEASE,
  rankOfRelease,
} from "./release.ts";
export { createSeededRng, nextInteger, type Rng } from "./rng.ts";
export { Scheduler, type WorkClass } from "./scheduler.ts";
export { Semaphore } from "./semaphore.ts";
export { shellWord } from "./shell-word.ts";
export { SlabPool } from "./slab-pool.ts";
export { finishSteps, type Steps, takeSteps } from "./steps.ts";
export { compareTexts, END_TEXT, latin1, lowerBound, searchForm } from "./text-order.ts";
export { decodeLines, decodeText } from "./text-reader.ts";
export { type Allowance, TokenBucket, TokenBuckets } from "./token-bucket.ts";
export { parseU64 } from "./unsigned.ts";
