/** A backup in the archive that `consul snapshot save` verifies (docs/wire/backup.md). */
import { createHash, hash } from "node:crypto";
import { pipeline, Readable } from "node:stream";
import { createGunzip, createGzip } from "node:zlib";
import { CaucusError, DecodeError, peek, SIGNATURE_BYTES } from "@caucus/base";
import type { BackupManifest } from "./backup-format.ts";

type Bytes = AsyncIterable<Uint8Array>;

const [META, STATE, SUMS] = ["meta.json", "state.bin", "SHA256SUMS"];
/** Tells our `meta.json` from Consul's own. */
const META_START = '{"ID":"caucus-';
const ZLIB_CHUNK_BYTES: number = 256 * 1_024;

export function asConsulArchive(backup: Bytes, manifest: BackupManifest): Readable {
  // The frames are compressed already. An error reaches the reader of the last stream.
  const gzip = createGzip({ level: 0, chunkSize: ZLIB_CHUNK_BYTES });
  return pipeline(tarOf(backup, manifest), gzip, () => {});
}

/** tar needs the size of an entry first, so each piece is an entry. Consul joins those of one name. */
async function* tarOf(backup: Bytes, { cluster, revision, term }: BackupManifest): Bytes {
  const tar = (await import("tar-stream")).pack();
  const add = (name: string, content: Uint8Array | string): Promise<void> =>
    new Promise((resolve, reject) => {
      const done = (error?: Error | null): void => (error ? reject(error) : resolve());
      tar.entry({ name, mode: 0o600 }, content, done).on("error", done);
    });
  async function fill(): Promise<void> {
    // The wrong size makes a real Consul refuse to restore this, before it touches its own state.
    const meta = `${META_START}${cluster}","Version":1,"Index":${revision},"Term":${term},"Size":0}`;
    await add(META, meta);
    const ofState = createHash("sha256");
    for await (const bytes of backup) {
      ofState.update(bytes);
      await add(STATE, bytes);
    }
    await add(SUMS, `${hash("sha256", meta)}  ${META}\n${ofState.digest("hex")}  ${STATE}\n`);
    tar.finalize();
  }
  fill().catch((thrown) => tar.destroy(thrown));
  yield* tar as Bytes;
}

/** Takes off gzip, and then the archive, if there are such. Anything else passes. Throws DecodeError. */
export function unwrapped(source: Bytes): AsyncGenerator<Uint8Array> {
  return withoutArchive(withoutGzip(source));
}

async function* withoutGzip(source: Bytes): Bytes {
  const [head, all] = await peek(source, 2);
  if (head[0] !== 0x1f || head[1] !== 0x8b) return yield* all;
  try {
    yield* pipeline(all, createGunzip({ chunkSize: ZLIB_CHUNK_BYTES }), () => {});
  } catch (thrown) {
    if (!String(Object(thrown).code).startsWith("Z_")) throw thrown;
    throw new DecodeError(`its gzip is damaged or cut off: ${CaucusError.from(thrown).message}`);
  }
}

/** The sums of the archive are passed over, because the backup has its own. */
async function* withoutArchive(source: Bytes): AsyncGenerator<Uint8Array> {
  const [name, named] = await peek(source, META.length);
  if (!Buffer.from(name).includes(META)) return yield* named;
  const [head, all] = await peek(named, SIGNATURE_BYTES);
  if (!Buffer.from(head).includes(META_START)) return yield* all;
  const tar = (await import("tar-stream")).extract();
  const input = Readable.from(all, { objectMode: false });
  try {
    for await (const entry of pipeline(input, tar as never, () => {}) as typeof tar)
      for await (const bytes of entry as Bytes) if (entry.header.name === STATE) yield bytes;
  } catch (thrown) {
    if (thrown === input.errored) throw thrown;
    throw new DecodeError(`its tar is damaged or cut off: ${CaucusError.from(thrown).message}`);
  }
}
