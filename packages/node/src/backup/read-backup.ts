import { CaucusError, DecodeError, printable } from "@caucus/base";
import {
  checkRecord,
  NewerFormatError,
  readAppliedPosition,
  readCounters,
  SnapshotChunkReader,
  type StateRecord,
} from "@caucus/kv";
import { type Fields, parseJson, problemWith } from "../admin/json-fields.ts";
import {
  type BackupManifest,
  type BackupTrailer,
  MANIFEST_FIELDS,
  TRAILER_FIELDS,
} from "./backup-format.ts";
import { decompress } from "./compression.ts";
import { unwrapped } from "./consul-archive.ts";
import { FrameReader } from "./frame-reader.ts";

export interface BackupSummary extends BackupManifest, BackupTrailer {
  readonly bytes: number;
}

export type RecordSink = (records: readonly StateRecord[]) => Promise<void>;

/**
 * Reads a backup to its end, one frame at a time, and decodes every record. What `sink` was given
 * counts only once this has resolved.
 * @throws CaucusError with the offset and the reason: `unsupported` for a newer format, otherwise
 * `internal`. Errors of `source` and `sink` pass unchanged.
 */
export function readBackup(
  source: AsyncIterable<Uint8Array>,
  sink?: RecordSink,
): Promise<BackupSummary> {
  return withFrames(source, async (frames, manifest, format) => {
    const chunks = new SnapshotChunkReader();
    let keys = 0;
    let ahead: Promise<Uint8Array> | undefined;
    while (!chunks.finished) {
      const payload = await frames.next("records");
      const chunk = await (ahead ?? decompress(payload, format));
      // The thread pool decompresses the next frame meanwhile. It is used only once `next` has checked it.
      const following = await frames.peek("records");
      ahead = following && decompress(following, format);
      ahead?.catch(() => {});
      const records = chunks.read(chunk);
      for (const record of records) if (checkRecord(record) === "data") keys++;
      await sink?.(records);
    }
    const sha256 = frames.sha256();
    const trailer = await nextJson(frames, "trailer", TRAILER_FIELDS);
    const { level: stateLevel, revision } = readCounters(chunks);
    const found = { sha256, keys, stateLevel, revision, ...readAppliedPosition(chunks) };
    const said = { ...manifest, ...trailer };
    for (const field of Object.keys(found) as (keyof typeof found)[]) {
      if (found[field] === said[field]) continue;
      throw new DecodeError(`${field} must be ${said[field]}, as it says, not ${found[field]}`);
    }
    await frames.end();
    return { ...said, bytes: frames.offset };
  });
}

/** Reads only the beginning of a backup. Throws like {@link readBackup}. */
export function readManifest(source: AsyncIterable<Uint8Array>): Promise<BackupManifest> {
  return withFrames(source, async (_, manifest) => manifest);
}

async function withFrames<Result>(
  source: AsyncIterable<Uint8Array>,
  read: (frames: FrameReader, manifest: BackupManifest, format: number) => Promise<Result>,
): Promise<Result> {
  const pieces = unwrapped(source);
  const frames = new FrameReader(pieces);
  try {
    const format = await frames.begin();
    return await read(frames, await nextJson(frames, "manifest", MANIFEST_FIELDS), format);
  } catch (thrown) {
    if (!(thrown instanceof DecodeError)) throw thrown;
    throw new CaucusError(
      thrown instanceof NewerFormatError ? "unsupported" : "internal",
      `the backup fails at offset ${frames.offset}: ${printable(thrown.message)}`,
    );
  } finally {
    await pieces.return(undefined);
  }
}

/** Leaves out the fields that this build does not know. */
async function nextJson<Part>(
  frames: FrameReader,
  kind: "manifest" | "trailer",
  fields: Fields<Part>,
): Promise<Part> {
  const json = parseJson((await frames.next(kind)).toString());
  const problem = problemWith(fields, json, `the ${kind}`);
  if (problem !== undefined) throw new DecodeError(problem);
  const known = Object.entries(json as object).filter(([name]) => Object.hasOwn(fields, name));
  return Object.fromEntries(known) as Part;
}
