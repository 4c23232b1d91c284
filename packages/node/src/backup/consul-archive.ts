/** A backup in the archive that `consul snapshot save` verifies (docs/wire/backup.md). */
import { createHash, hash } from "node:crypto";
import { pipeline, Readable } from "node:stream";
import { createGunzip, createGzip } from "node:zlib";
import { CaucusError, DecodeError } from "@caucus/base";
import type { BackupManifest } from "./backup-format.ts";

const GZIP_MAGIC = "\x1f\x8b";
const [META, STATE, SUMS] = ["meta.json", "state.bin", "SHA256SUMS"];
/** Tells our `meta.json` from Consul's own. */
const META_START = '{"ID":"caucus-';
const BLOCK_BYTES = 512;
/** Where the fields of a header of tar begin. */
const AT = { mode: 100, size: 124, checksum: 148, type: 156, magic: 257 } as const;
const ZLIB_CHUNK_BYTES: number = 256 * 1_024;

export function asConsulArchive(
  backup: AsyncIterable<Uint8Array>,
  manifest: BackupManifest,
): Readable {
  const tar = Readable.from(entriesOf(backup, manifest), { objectMode: false });
  // The frames are compressed already. An error reaches the reader of the last stream.
  return pipeline(tar, createGzip({ level: 0, chunkSize: ZLIB_CHUNK_BYTES }), () => {});
}

/** tar needs the size of an entry first, so each piece is an entry. Consul joins those of one name. */
async function* entriesOf(
  backup: AsyncIterable<Uint8Array>,
  { cluster, revision, term }: BackupManifest,
): AsyncGenerator<Uint8Array> {
  // The wrong size makes a real Consul refuse to restore this, before it touches its own state.
  const meta = `${META_START}${cluster}","Version":1,"Index":${revision},"Term":${term},"Size":0}`;
  yield entryOf(META, Buffer.from(meta));
  const ofState = createHash("sha256");
  for await (const bytes of backup) {
    ofState.update(bytes);
    yield entryOf(STATE, bytes);
  }
  const sums = `${hash("sha256", meta)}  ${META}\n${ofState.digest("hex")}  ${STATE}\n`;
  yield entryOf(SUMS, Buffer.from(sums));
  yield Buffer.alloc(2 * BLOCK_BYTES);
}

function entryOf(name: string, content: Uint8Array): Buffer {
  const header = Buffer.alloc(BLOCK_BYTES);
  header.write(name);
  header.write("0000600", AT.mode);
  header.write(content.length.toString(8).padStart(11, "0"), AT.size);
  header.fill(" ", AT.checksum, AT.type).write("0", AT.type);
  header.write("ustar\x0000", AT.magic);
  const checksum = header.reduce((sum, byte) => sum + byte);
  header.write(`${checksum.toString(8).padStart(6, "0")}\0`, AT.checksum);
  return Buffer.concat([header, content], BLOCK_BYTES + padded(content.length));
}

function padded(length: number): number {
  return Math.ceil(length / BLOCK_BYTES) * BLOCK_BYTES;
}

/** Takes off gzip, and then the archive, if there are such. Anything else passes. Throws DecodeError. */
export function unwrapped(source: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  return withoutArchive(withoutGzip(source));
}

async function* withoutGzip(source: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  await using input = new PieceReader(source);
  if (!(await input.hasText(GZIP_MAGIC))) return yield* input.pieces();
  try {
    yield* pipeline(input.pieces(), createGunzip({ chunkSize: ZLIB_CHUNK_BYTES }), () => {});
  } catch (thrown) {
    if (!String(Object(thrown).code).startsWith("Z_")) throw thrown;
    throw new DecodeError(`its gzip is damaged or cut off: ${CaucusError.from(thrown).message}`);
  }
}

/** The sums of the archive are passed over, because the backup has its own. */
async function* withoutArchive(source: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  await using input = new PieceReader(source);
  if (!(await input.hasText(`${META}\0`)) || !(await input.hasText(META_START, BLOCK_BYTES)))
    return yield* input.pieces();
  for (;;) {
    const header = await input.peek(BLOCK_BYTES);
    if (header.length < BLOCK_BYTES) return;
    const size = Number.parseInt(
      /^[0-7]+/.exec(header.toString("latin1", AT.size, AT.size + 11))?.[0] ?? "0",
      8,
    );
    const stateBytes = (await input.hasText(`${STATE}\0`)) ? size : 0;
    await input.skip(BLOCK_BYTES);
    yield* input.pieces(stateBytes);
    await input.skip(padded(size) - stateBytes);
  }
}

/** Reads bytes that come in pieces of any size. Each method gives fewer bytes once the source has ended. */
class PieceReader {
  readonly #source: AsyncIterator<Uint8Array>;
  #rest: Buffer = Buffer.alloc(0);

  constructor(source: AsyncIterable<Uint8Array>) {
    this.#source = source[Symbol.asyncIterator]();
  }

  async peek(length: number): Promise<Buffer> {
    while (this.#rest.length < length) {
      const { done, value } = await this.#source.next();
      if (done === true) break;
      this.#rest =
        this.#rest.length === 0
          ? Buffer.from(value.buffer, value.byteOffset, value.length)
          : Buffer.concat([this.#rest, value]);
    }
    return this.#rest.subarray(0, length);
  }

  async hasText(latin1: string, offset = 0): Promise<boolean> {
    return (await this.peek(offset + latin1.length)).toString("latin1", offset) === latin1;
  }

  async *pieces(length: number = Number.POSITIVE_INFINITY): AsyncGenerator<Uint8Array> {
    for (let left = length; left > 0 && (await this.peek(1)).length > 0; ) {
      const piece = this.#rest.subarray(0, left);
      this.#rest = this.#rest.subarray(piece.length);
      left -= piece.length;
      yield piece;
    }
  }

  async skip(length: number): Promise<void> {
    for await (const _ of this.pieces(length));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#source.return?.();
  }
}
