export type { Address } from "./address.ts";
export { compareAddresses, formatAddress, parseAddress } from "./address.ts";
export { apiJson } from "./api-json.ts";
export { assert, assertNever, InvariantViolation } from "./assert.ts";
export { BoundedQueue } from "./bounded-queue.ts";
export { ByteBudget } from "./byte-budget.ts";
export { ByteReader, DecodeError, utf8At } from "./byte-reader.ts";
export { ByteWriter, encodeUtf8 } from "./byte-writer.ts";
export type { CaucusErrorOptions, ErrorCode, WriteFailure } from "./caucus-error.ts";
export { CaucusError, isErrorCode } from "./caucus-error.ts";
export { crc32 } from "./checksum.ts";
export type { Clock } from "./clock.ts";
export type { Occupant, RoomCounts, RoomOptions } from "./connection-room.ts";
export { ConnectionRoom } from "./connection-room.ts";
export type { ErrorReason } from "./error-reason.ts";
export { ERROR_REASONS, isErrorReason } from "./error-reason.ts";
export { HostCache } from "./host-cache.ts";
export { formatIp, isLoopback, parseIp } from "./ip-address.ts";
export { listenError, listenFailureText } from "./listen-error.ts";
export type { LogFields, Logger, LogLevel, LogLevelSwitch } from "./logger.ts";
export { LOG_LEVELS, silentLogger } from "./logger.ts";
export { putNewest } from "./newest-entries.ts";
export type { NumberDeclaration, NumberOptions, NumberRange, Partially } from "./options.ts";
export {
  defaultsOf,
  isInRange,
  numberOption,
  OptionProblems,
  pickDeclared,
  rangeText,
} from "./options.ts";
export { holdsSecret, printable, withoutSecrets } from "./printable.ts";
export type { Rng } from "./rng.ts";
export { createSeededRng, nextInteger } from "./rng.ts";
export { SlabPool } from "./slab-pool.ts";
export { finishSteps, type Steps, takeSteps } from "./steps.ts";
export { compareTexts, latin1, lowerBound } from "./text-order.ts";
export { decodeLines, decodeText } from "./text-reader.ts";
export { type Allowance, TokenBucket, TokenBuckets } from "./token-bucket.ts";
