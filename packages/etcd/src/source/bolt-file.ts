/**
 * Reads a database of bbolt, in which etcd keeps its data (docs/wire/etcd-database.md). It is a B+ tree
 * of pages without checksums, so each number is checked before it is used. Memory is one page for each
 * level of the tree.
 */
import { createHash } from "node:crypto";
import { readSync } from "node:fs";
import type { FileHandle } from "node:fs/promises";
import { DecodeError, isOfBolt, otherThanBinary } from "@caucus/base";

export const MAGIC = 0xed0c_daed;
export const VERSION = 2;
export const HEAD_BYTES = 16;
export const ELEMENT_BYTES = 16;
/** The fields of a meta page that its checksum covers. */
export const META_BYTES = 56;
export const BRANCH = 1;
export const LEAF = 2;
/** That of the machine on which the file was made. */
const PAGE_SIZES: readonly number[] = [4_096, 8_192, 16_384, 32_768, 65_536];
/** A page has at most four large values, and etcd recommends at most 10 MiB for one. */
const PAGE_BYTES_MAX: number = 128 * 1_024 * 1_024;
const DEPTH_MAX = 32;
/** `etcdctl snapshot save` adds the SHA-256 of the pages. */
const HASH_BYTES = 32;

export interface BoltRow {
  readonly key: Buffer;
  readonly value: Buffer;
}

interface Meta {
  readonly pageBytes: number;
  readonly root: number;
  readonly pages: number;
  readonly transaction: bigint;
}

/** Throws DecodeError if the file is damaged. */
export class BoltFile {
  readonly hasHash: boolean;
  readonly #file: FileHandle;
  readonly #bytes: number;
  readonly #meta: Meta;
  /** How many bytes of pages the scans have read. */
  readBytes = 0;

  constructor(file: FileHandle, bytes: number) {
    this.#file = file;
    this.#bytes = bytes;
    this.#meta = this.#newestMeta();
    const { pageBytes, pages } = this.#meta;
    this.hasHash = bytes % pageBytes === HASH_BYTES;
    if (bytes < pages * pageBytes)
      throw new DecodeError(
        `it is cut off: it has ${bytes} bytes, and its pages ${pages * pageBytes}`,
      );
    if (!this.hasHash && bytes % pageBytes !== 0)
      throw new DecodeError(
        "it ends neither with a page nor with a whole hash, so it is cut off or damaged",
      );
  }

  get usedBytes(): number {
    return this.#meta.pages * this.#meta.pageBytes;
  }

  /** Whether a running etcd has written to the file since it was opened. */
  get hasChanged(): boolean {
    return this.#newestMeta().transaction !== this.#meta.transaction;
  }

  async checkHash(signal: AbortSignal): Promise<void> {
    if (!this.hasHash) return;
    const [hash, end] = [createHash("sha256"), this.#bytes - HASH_BYTES];
    const piece = Buffer.allocUnsafe(1_024 * 1_024);
    for (let at = 0; at < end; at += piece.length) {
      signal.throwIfAborted();
      const { bytesRead } = await this.#file.read(piece, 0, Math.min(piece.length, end - at), at);
      hash.update(piece.subarray(0, bytesRead));
    }
    if (!hash.digest().equals(this.#read(end, HASH_BYTES)))
      throw new DecodeError("the SHA-256 at its end is wrong, so it is damaged or cut off");
  }

  /** The rows of a bucket, in the order of their keys; undefined if there is no such bucket. */
  bucket(name: string): Iterable<BoltRow> | undefined {
    for (const { key, value } of this.#scan(this.#page(this.#meta.root))) {
      if (key.toString("latin1") !== name) continue;
      if (value.length < HEAD_BYTES) throw new DecodeError(`its bucket ${name} is damaged`);
      const root = Number(value.readBigUInt64LE(0));
      // A small bucket has its only page within the value.
      return this.#scan(root === 0 ? value.subarray(HEAD_BYTES) : this.#page(root));
    }
    return undefined;
  }

  /** The order of the keys and the count of the pages end any cycle. */
  *#scan(root: Buffer): Generator<BoltRow, undefined> {
    let last: Buffer | undefined;
    for (const row of this.#rowsBelow(root, 0, { pagesLeft: this.#meta.pages })) {
      if (last !== undefined && last.compare(row.key) >= 0)
        throw new DecodeError("its keys are out of order, so it is damaged");
      last = row.key;
      yield row;
    }
    return undefined;
  }

  *#rowsBelow(
    page: Buffer,
    depth: number,
    scan: { pagesLeft: number },
  ): Generator<BoltRow, undefined> {
    const damaged = (): Error => new DecodeError("a page of its tree is damaged");
    if (page.length < HEAD_BYTES || depth > DEPTH_MAX || scan.pagesLeft-- === 0) throw damaged();
    const [kind, count] = [page.readUInt16LE(8), page.readUInt16LE(10)];
    const end = HEAD_BYTES + count * ELEMENT_BYTES;
    if ((kind !== BRANCH && kind !== LEAF) || end > page.length) throw damaged();
    if (count === 0 && (depth > 0 || kind === BRANCH)) throw damaged();
    for (let at = HEAD_BYTES; at < end; at += ELEMENT_BYTES) {
      if (kind === BRANCH) {
        yield* this.#rowsBelow(this.#page(Number(page.readBigUInt64LE(at + 8))), depth + 1, scan);
        continue;
      }
      const keyAt = at + page.readUInt32LE(at + 4);
      const valueAt = keyAt + page.readUInt32LE(at + 8);
      const valueEnd = valueAt + page.readUInt32LE(at + 12);
      if (keyAt < end || valueEnd > page.length) throw damaged();
      yield { key: page.subarray(keyAt, valueAt), value: page.subarray(valueAt, valueEnd) };
    }
    return undefined;
  }

  #page(id: number): Buffer {
    const { pageBytes, pages } = this.#meta;
    const damaged = (): Error => new DecodeError(`its page ${id} is missing or damaged`);
    if (id < 2 || id >= pages) throw damaged();
    const first = this.#read(id * pageBytes, pageBytes);
    if (first.length < pageBytes || first.readBigUInt64LE(0) !== BigInt(id)) throw damaged();
    const span = 1 + first.readUInt32LE(12);
    if (id + span > pages || span * pageBytes > PAGE_BYTES_MAX) throw damaged();
    this.readBytes += span * pageBytes;
    return span === 1 ? first : this.#read(id * pageBytes, span * pageBytes);
  }

  /** Of the two, a crash may have torn one. The page size is in them, so each is tried for the second. */
  #newestMeta(): Meta {
    const [newest] = [0, ...PAGE_SIZES]
      .flatMap((at) => metaIn(this.#read(at + HEAD_BYTES, META_BYTES + 8), at) ?? [])
      .sort((a, b) => Number(b.transaction - a.transaction));
    if (newest !== undefined) return newest;
    const head = this.#read(0, PAGE_SIZES[0] as number);
    if (isOfBolt(head)) throw new DecodeError("its first two pages are cut off or damaged");
    const other = head.length === 0 ? "it is empty" : otherThanBinary(head);
    throw new DecodeError(`it is no snapshot or database of etcd${other ? `: ${other}` : ""}`);
  }

  #read(position: number, length: number): Buffer {
    const bytes = Buffer.allocUnsafe(length);
    return bytes.subarray(0, readSync(this.#file.fd, bytes, 0, length, position));
  }
}

function metaIn(bytes: Buffer, position: number): Meta | undefined {
  if (bytes.length < META_BYTES + 8 || bytes.readUInt32LE(0) !== MAGIC) return undefined;
  if (fnv1a(bytes.subarray(0, META_BYTES)) !== bytes.readBigUInt64LE(META_BYTES)) return undefined;
  const [version, pageBytes] = [bytes.readUInt32LE(4), bytes.readUInt32LE(8)];
  if (version !== VERSION) throw new DecodeError(`its version must be ${VERSION}, not ${version}`);
  if (!PAGE_SIZES.includes(pageBytes) || (position !== 0 && position !== pageBytes))
    return undefined;
  return {
    pageBytes,
    root: Number(bytes.readBigUInt64LE(16)),
    pages: Number(bytes.readBigUInt64LE(40)),
    transaction: bytes.readBigUInt64LE(48),
  };
}

export function fnv1a(bytes: Uint8Array): bigint {
  return bytes.reduce(
    (hash, byte) => BigInt.asUintN(64, (hash ^ BigInt(byte)) * 0x100_0000_01b3n),
    0xcbf2_9ce4_8422_2325n,
  );
}
