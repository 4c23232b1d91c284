/** Reads the state page by page, and turns the pages into the frames of a backup. */
import { createHash } from "node:crypto";
import { promisify } from "node:util";
import { deflateRaw } from "node:zlib";
import { CaucusError } from "@caucus/base";
import {
  type BackupPage,
  backupPages,
  digestedBytes,
  keyAfter,
  SnapshotChunkWriter,
  type StateRecord,
} from "@caucus/kv";
import type { PinnedSnapshot } from "../replica/pinned-snapshot.ts";
import type { NodeContext } from "../runtime/node-context.ts";
import type { TimeSlices } from "../runtime/time-slices.ts";
import { type BackupManifest, type BackupTrailer, encodeFrame, MAGIC } from "./backup-format.ts";
import type { Witnesses } from "./witnesses.ts";

/** The fastest level, because the node serves clients meanwhile. */
const COMPRESSION = { level: 1, chunkSize: 128 * 1_024 } as const;

/**
 * Yields a backup, and reads a page only when the one before has been taken. If anything fails, the
 * last frame says why, and the error is thrown after it.
 */
export async function* writeBackup(
  manifest: BackupManifest,
  pages: AsyncIterable<BackupPage> | Iterable<BackupPage>,
  witnesses: Pick<Witnesses, "confirm" | "verdict">,
): AsyncGenerator<Uint8Array> {
  const chunks = new SnapshotChunkWriter(manifest.stateLevel);
  const [ofFile, ofKeys] = [createHash("sha256"), createHash("sha256")];
  const hashed = (bytes: Uint8Array): Uint8Array => {
    ofFile.update(bytes);
    return bytes;
  };
  const frameOf = async (records: readonly StateRecord[]): Promise<Uint8Array> =>
    hashed(encodeFrame("records", await promisify(deflateRaw)(chunks.chunk(records), COMPRESSION)));
  yield hashed(Buffer.concat([MAGIC, encodeFrame("manifest", JSON.stringify(manifest))]));
  try {
    let keys = 0;
    for await (const { entries, records } of pages) {
      const digested = digestedBytes(entries);
      ofKeys.update(digested);
      keys += entries.length;
      const last = entries.at(-1);
      const confirmed = last && witnesses.confirm(keyAfter(last.key), digested);
      const [frame] = await Promise.all([frameOf(records), confirmed]);
      yield frame;
    }
    await witnesses.confirm(undefined, digestedBytes([]));
    yield await frameOf([]);
    const trailer: BackupTrailer = {
      keys,
      digest: ofKeys.digest("hex"),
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
  readonly slices: Pick<TimeSlices, "call">;
}

/**
 * Reads one page of a backup per turn of the event loop, and closes the snapshot afterwards. Throws
 * CaucusError if it has closed before.
 */
export async function* readPages(turns: Turns, pinned: PinnedSnapshot): AsyncGenerator<BackupPage> {
  try {
    const pages = pinned.read(backupPages);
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
