import { ByteReader, ByteWriter, CaucusError, crc32, DecodeError } from "@caucus/base";
import type { HardState, LogIndex, MemberKey, Term } from "@caucus/raft";

/** A position in the log. */
export interface LogPosition {
  readonly index: LogIndex;
  readonly term: Term;
}

/**
 * Records what a member's database has made durable. It is kept outside the database, which may be
 * ahead of its fence but never behind it. A database behind its fence has lost a vote or an entry.
 */
export interface Fence {
  readonly memberKey: MemberKey;
  readonly term: Term;
  readonly vote: string | undefined;
  readonly lastIndex: LogIndex;
  /** The term of the entry at `lastIndex`; 0 if the log is new. */
  readonly lastTerm: Term;
}

/** The log and hard state found in an opened database. */
export interface RecoveredLog {
  /** Undefined if the database was never written. */
  readonly memberKey: MemberKey | undefined;
  readonly hardState: HardState;
  readonly lastIndex: LogIndex;
  /** Returns the term of an entry, or of the last compacted one; undefined for any other index. */
  termAt(index: LogIndex): Term | undefined;
}

export type FenceCheck =
  | { readonly kind: "ok" }
  /** `message` explains what is missing, but names no files. */
  | { readonly kind: "behind"; readonly message: string };

/** Creates the fence for a new, empty directory. */
export function newFence(memberKey: MemberKey): Fence {
  return { memberKey, term: 0, vote: undefined, lastIndex: 0, lastTerm: 0 };
}

/** S4, S5: checks that the database holds everything that the fence records. */
export function checkFence(fence: Fence, recovered: RecoveredLog): FenceCheck {
  const { hardState } = recovered;
  if (recovered.memberKey !== undefined && recovered.memberKey !== fence.memberKey) {
    return behind(`it belongs to member ${recovered.memberKey}, not to ${fence.memberKey}`);
  }
  if (hardState.term < fence.term) {
    return behind(
      `its term is ${hardState.term}, but the member has already been in term ${fence.term}`,
    );
  }
  // The database may have a vote that the fence lacks, because the database is written first.
  const voted = fence.vote !== undefined && hardState.term === fence.term;
  if (voted && hardState.vote !== fence.vote) {
    const held = hardState.vote === undefined ? "no vote" : `a vote for ${hardState.vote}`;
    return behind(`it has ${held} in term ${fence.term}, but the member voted for ${fence.vote}`);
  }
  if (recovered.lastIndex < fence.lastIndex) {
    return behind(
      `its log ends at index ${recovered.lastIndex}, but was durable up to index ${fence.lastIndex}`,
    );
  }
  const held = recovered.termAt(fence.lastIndex);
  if (held !== undefined && held !== fence.lastTerm) {
    return behind(
      `its entry at index ${fence.lastIndex} is of term ${held}, but the durable one was of term ${fence.lastTerm}`,
    );
  }
  return { kind: "ok" };
}

/**
 * Returns the fence to fsync before a write that removes the log entries after `keep`, or
 * undefined if the current fence covers none of them. The lowered fence is valid both
 * before and after the write.
 */
export function lowerFence(fence: Fence, keep: LogPosition): Fence | undefined {
  if (keep.index >= fence.lastIndex) return undefined;
  return { ...fence, lastIndex: keep.index, lastTerm: keep.term };
}

/** Maximum size of an encoded fence, so that a slot fits into the smallest kind of disk sector. */
export const FENCE_RECORD_BYTES_MAX = 512;
const FENCE_FORMAT = 1;
/** "CFEN" in little-endian order. */
const FENCE_MAGIC = 0x4e454643;
const TEXT_BYTES_MAX = 64;

/**
 * Encodes one slot: magic number, CRC-32 of the record, its length, and the record, which has the
 * format, the slot number and the fence. See docs/wire/storage.md.
 */
export function encodeFence(fence: Fence, slotNumber: number): Uint8Array {
  const body = ByteWriter.pooled(128);
  body.u8(FENCE_FORMAT);
  body.u64(slotNumber);
  body.string(fence.memberKey);
  body.u64(fence.term);
  body.boolean(fence.vote !== undefined);
  body.string(fence.vote ?? "");
  body.u64(fence.lastIndex);
  body.u64(fence.lastTerm);
  const bytes = body.finish();
  const slot = ByteWriter.pooled(128);
  slot.u32(FENCE_MAGIC);
  slot.u32(crc32(bytes));
  slot.u32(bytes.length);
  slot.raw(bytes);
  return slot.finish();
}

/**
 * Decodes one slot, and ignores any bytes after the record. Throws `unsupported` for a newer
 * format, and DecodeError for anything that is not a complete slot.
 */
export function decodeFence(slot: Uint8Array): {
  readonly fence: Fence;
  readonly slotNumber: number;
} {
  const header = new ByteReader(slot);
  if (header.u32() !== FENCE_MAGIC) throw new DecodeError("the slot does not begin like a fence");
  const checksum = header.u32();
  const length = header.u32();
  if (length > FENCE_RECORD_BYTES_MAX)
    throw new DecodeError(
      `a fence must have at most ${FENCE_RECORD_BYTES_MAX} bytes, not ${length}`,
    );
  const bytes = header.raw(length);
  if (crc32(bytes) !== checksum) throw new DecodeError("the fence's checksum is wrong");
  const body = new ByteReader(bytes);
  const format = body.u8();
  if (format > FENCE_FORMAT) {
    throw new CaucusError(
      "unsupported",
      `the fence has format ${format}, but this build of Caucus knows only formats up to ${FENCE_FORMAT}`,
    );
  }
  if (format !== FENCE_FORMAT) throw new DecodeError(`the fence has the unknown format ${format}`);
  const slotNumber = body.u64();
  const memberKey = body.string(TEXT_BYTES_MAX);
  const term = body.u64();
  const hasVote = body.boolean();
  const vote = body.string(TEXT_BYTES_MAX);
  const fence = {
    memberKey,
    term,
    vote: hasVote ? vote : undefined,
    lastIndex: body.u64(),
    lastTerm: body.u64(),
  };
  body.end();
  return { fence, slotNumber };
}

function behind(message: string): FenceCheck {
  return { kind: "behind", message };
}
