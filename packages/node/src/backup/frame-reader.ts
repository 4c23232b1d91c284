import { createHash } from "node:crypto";
import { crc32, DecodeError, otherThanBinary, SIGNATURE_BYTES } from "@caucus/base";
import { NewerFormatError, SNAPSHOT_CHUNK_BYTES_MAX } from "@caucus/kv";
import {
  CHECKSUM_BYTES,
  FRAME_HEAD_BYTES,
  FRAME_KINDS,
  type FrameKind,
  magicOf,
  NEWEST_FORMAT,
} from "./backup-format.ts";

/** `etcdctl snapshot save` adds zeros up to a whole block, and then the SHA-256 of all that. */
const BLOCK_BYTES = 512;
const SHA256_BYTES = 32;

/** Takes the frames of a backup from pieces of any size. Throws DecodeError about `offset`. */
export class FrameReader {
  readonly #source: AsyncIterator<Uint8Array>;
  readonly #hash = createHash("sha256");
  #rest: Buffer = Buffer.alloc(0);
  #taken = 0;
  #offset = 0;

  constructor(source: AsyncIterator<Uint8Array>) {
    this.#source = source;
  }

  /** Where the latest frame begins or, once the bytes have run out, where they end. */
  get offset(): number {
    return this.#offset;
  }

  /** Of everything that has been read. */
  sha256(): string {
    return this.#hash.copy().digest("hex");
  }

  /** Returns the format. */
  async begin(): Promise<number> {
    const { length } = magicOf(NEWEST_FORMAT);
    await this.#has(length);
    const magic = this.#rest.subarray(0, length);
    const format = Number(/^caucus-backup-([1-9]\d*)/.exec(magic.toString("latin1"))?.[1] ?? 1);
    if (format > NEWEST_FORMAT) throw new NewerFormatError("it", format, NEWEST_FORMAT);
    // A part of the magic is a backup that is cut off.
    if (magic.equals(magicOf(format).subarray(0, magic.length))) {
      await this.#take(length);
      return format;
    }
    await this.#has(SIGNATURE_BYTES);
    const other = otherThanBinary(this.#rest);
    throw new DecodeError(`it does not begin like a backup of Caucus${other ? `: ${other}` : ""}`);
  }

  /** Returns the payload of the next frame, which must be of this kind. */
  async next(expected: FrameKind): Promise<Buffer> {
    this.#offset = this.#taken;
    const head = checked(await this.#take(FRAME_HEAD_BYTES), "the head of the frame there");
    const { kind, length } = readHead(head);
    if (length > SNAPSHOT_CHUNK_BYTES_MAX) {
      throw new DecodeError(
        `a frame must have at most ${SNAPSHOT_CHUNK_BYTES_MAX} bytes, not ${length}`,
      );
    }
    const bytes = await this.#take(length + CHECKSUM_BYTES);
    const payload = checked(bytes, `the frame from there to ${this.#taken}`);
    if (kind === expected) return payload;
    if (kind === "failure")
      throw new DecodeError(`the node gave up, because ${payload.toString("utf8", 0, 1_000)}`);
    throw new DecodeError(`the kind of the frame must be ${expected}, not ${kind}`);
  }

  /** The unchecked payload of the next frame, if that seems whole and of this kind. It is not taken. */
  async peek(expected: FrameKind): Promise<Buffer | undefined> {
    if (!(await this.#has(FRAME_HEAD_BYTES))) return undefined;
    const { kind, length } = readHead(this.#rest);
    if (kind !== expected || length > SNAPSHOT_CHUNK_BYTES_MAX) return undefined;
    const end = FRAME_HEAD_BYTES + length;
    return (await this.#has(end)) ? this.#rest.subarray(FRAME_HEAD_BYTES, end) : undefined;
  }

  async end(): Promise<void> {
    this.#offset = this.#taken;
    if (!(await this.#has(1))) return;
    const zeros = (BLOCK_BYTES - (this.#taken % BLOCK_BYTES)) % BLOCK_BYTES;
    await this.#has(zeros + SHA256_BYTES + 1);
    if (this.#rest.length !== zeros + SHA256_BYTES || (await this.#take(zeros)).some(Boolean))
      throw new DecodeError(
        "it continues after its trailer, but not like a whole file of etcdctl; it may be one that is cut off",
      );
    if (this.#rest.toString("hex") !== this.sha256())
      throw new DecodeError("the SHA-256 at the end of this file of etcdctl is wrong");
  }

  async #take(length: number): Promise<Buffer> {
    if (!(await this.#has(length))) {
      this.#offset = this.#taken + this.#rest.length;
      throw new DecodeError("it is cut off there");
    }
    const bytes = this.#rest.subarray(0, length);
    this.#rest = this.#rest.subarray(length);
    this.#taken += length;
    this.#hash.update(bytes);
    return bytes;
  }

  async #has(length: number): Promise<boolean> {
    while (this.#rest.length < length) {
      const { done, value } = await this.#source.next();
      if (done === true) return false;
      this.#rest = Buffer.concat([this.#rest, value]);
    }
    return true;
  }
}

function readHead(head: Buffer): { readonly kind: FrameKind | number; readonly length: number } {
  const kind = FRAME_KINDS[head.readUInt8(0) - 1] ?? head.readUInt8(0);
  return { kind, length: head.readUInt32LE(1) };
}

/** Returns the bytes without the checksum at their end. */
function checked(bytes: Buffer, what: string): Buffer {
  const content = bytes.subarray(0, -CHECKSUM_BYTES);
  if (crc32(content) === bytes.readUInt32LE(content.length)) return content;
  throw new DecodeError(`the checksum of ${what} is wrong`);
}
