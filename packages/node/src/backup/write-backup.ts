/** Reads the state page by page, and turns the pages into the frames of a backup. */
import { createHash } from "node:crypto";
import { crc32 } from "node:zlib";
import { CaucusError } from "@caucus/base";
import {
  type BackupPage,
  backupPages,
  digestedBytes,
  keyAfter,
  SnapshotChunkWriter,
  type StateReader,
  type StateRecord,
} from "@caucus/kv";
import type { PinnedSnapshot } from "../replica/pinned-snapshot.ts";
import type { NodeContext } from "../runtime/node-context.ts";
import type { TimeSlices } from "../runtime/time-slices.ts";
import {
  type BackupManifest,
  type BackupTrailer,
  encodeFrame,
  formatAt,
  magicOf,
} from "./backup-format.ts";
import { compress } from "./compression.ts";
import { ThreadedHash } from "./threaded-hash.ts";
import type { Witnesses } from "./witnesses.ts";

/** So many pages are compressed, hashed and compared while the next is read. Most have 256 KiB, none above 2 MiB. */
const PAGES_AHEAD = 8;

/**
 * Yields a backup, and reads only a few pages ahead of what has been taken. If anything fails, the
 * last frame says why, and the error is thrown after it.
 */
export async function* writeBackup(
  manifest: BackupManifest,
  pages: AsyncIterable<BackupPage> | Iterable<BackupPage>,
  witnesses: Pick<Witnesses, "confirm" | "verdict">,
): AsyncGenerator<Uint8Array> {
  const chunks = new SnapshotChunkWriter(manifest.stateLevel, crc32);
  const ofFile = createHash("sha256");
  using ofKeys = new ThreadedHash();
  const hashed = (bytes: Uint8Array): Uint8Array => {
    ofFile.update(bytes);
    return bytes;
  };
  const frameOf = async (records: readonly StateRecord[]): Promise<Uint8Array> =>
    encodeFrame("records", await compress(chunks.chunk(records), manifest.stateLevel));
  const magic = magicOf(formatAt(manifest.stateLevel));
  yield hashed(Buffer.concat([magic, encodeFrame("manifest", JSON.stringify(manifest))]));
  try {
    const ahead: Promise<Uint8Array>[] = [];
    let confirmed = Promise.resolve();
    let keys = 0;
    for await (const { entries, records } of pages) {
      if (records.length === 0) continue;
      const digested = digestedBytes(entries);
      keys += entries.length;
      const last = entries.at(-1)?.key;
      if (last) confirmed = confirmed.then(() => witnesses.confirm(keyAfter(last), digested));
      const taken = confirmed.then(() => last && ofKeys.update(digested));
      const frame = Promise.all([frameOf(records), taken]).then(([bytes]) => bytes);
      // A failure is thrown when its frame is due.
      frame.catch(() => {});
      if (ahead.push(frame) > PAGES_AHEAD) yield hashed(await (ahead.shift() ?? frame));
    }
    for (const frame of ahead) yield hashed(await frame);
    await witnesses.confirm(undefined, digestedBytes([]));
    yield hashed(await frameOf([]));
    const trailer: BackupTrailer = {
      keys,
      digest: await ofKeys.digest(),
      ...witnesses.verdict(),
      sha256: ofFile.digest("hex"),
    };
    yield encodeFrame("trailer", JSON.stringify(trailer));
  } catch (thrown) {
    yield encodeFrame("failure", CaucusError.from(thrown).message);
    throw thrown;
  }
}

const RETRY_MS = 1_000;

export interface Turns extends Pick<NodeContext, "sleep"> {
  readonly state?: StateReader;
  readonly slices: Pick<TimeSlices, "call">;
}

/**
 * Reads one page of a backup per turn of the event loop, and closes the snapshot afterwards. Throws
 * CaucusError if it has closed before.
 */
export async function* readPages(turns: Turns, pinned: PinnedSnapshot): AsyncGenerator<BackupPage> {
  try {
    const pages = pinned.read((snapshot) => backupPages(snapshot, turns.state));
    for (;;) {
      const page = await inTurn(turns, pinned, () => pages.next().value);
      if (page === undefined) return;
      yield page;
    }
  } finally {
    pinned.close();
  }
}

/** A busy node may refuse a turn, which must not cost the whole backup. */
async function inTurn<Result>(
  { sleep, slices }: Turns,
  pinned: PinnedSnapshot,
  query: () => Result,
): Promise<Result> {
  for (;;) {
    try {
      return await slices.call("long", () => pinned.read(query));
    } catch (thrown) {
      if (!pinned.isOpen || CaucusError.from(thrown).code !== "overloaded") throw thrown;
      await sleep(RETRY_MS);
    }
  }
}
