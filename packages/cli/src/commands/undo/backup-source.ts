/** A backup as a source of keys and their past. */
import { isUtf8 } from "node:buffer";
import { setImmediate as nextTurn } from "node:timers/promises";
import { type CommandContext, ExitError, timeText, withTemporaryFolder } from "@caucus/cli-base";
import { bytesWithProgress, interruptible, withLeastMemory } from "@caucus/cli-base/process";
import type { ListEntry } from "@caucus/client";
import {
  type BackupState,
  type BackupSummary,
  FIND_REVISION,
  type KeyEntry,
  type KeyRange,
  keyAfter,
  LIST_CHANGES,
  prefixEnd,
  readConsulSession,
  readList,
  runInPlace,
  withBackupState,
} from "@caucus/node";
import type { KeySource, Selection } from "./key-source.ts";

/** Small pages are garbage before the collector moves them to its old generation. */
const PAGE_KEYS = 100;

/** A signal fails `read`, so that the unpacked keys are removed. */
export function withBackupSource<Result>(
  file: string,
  selections: readonly Selection[],
  context: CommandContext,
  read: (source: KeySource) => Promise<Result>,
): Promise<Result> {
  const unpack = (signal: AbortSignal): Promise<Result> =>
    withTemporaryFolder("caucus-backup-", (directory) =>
      withBackupState(
        bytesWithProgress(file, context, signal),
        { directory, ranges: selections.map(rangeOf) },
        (state, backup) => read(sourceOf(state, backup, signal)),
      ),
    );
  return withLeastMemory(context.environment["NODE_OPTIONS"], () => interruptible(unpack));
}

function sourceOf(state: BackupState, backup: BackupSummary, signal: AbortSignal): KeySource {
  return {
    backup,
    latest: async () => backup.revision,
    async revisionAt(time) {
      const query =
        typeof time === "object" && "from" in time
          ? { dateMs: 0, from: time.from }
          : { dateMs: Number(time) };
      const { dateMs, revision } = runInPlace(FIND_REVISION, state, query);
      // The last revisions of a backup can be later than the request for it.
      const endMs = Math.max(backup.createdAtMs, dateMs);
      if (query.dateMs > endMs && revision === backup.revision)
        throw new ExitError(
          "usage",
          `the backup ends at ${timeText(endMs)}, before ${timeText(query.dateMs)}; without a time, its last revision is read`,
        );
      return { revision, timeMs: dateMs };
    },
    async *pages(selection, revision) {
      const range = rangeOf(selection);
      for (let from: Uint8Array | undefined = range.from; from; await nextTurn(0, { signal })) {
        const { entries, next } = readList(state, { from, to: range.to }, PAGE_KEYS, { revision });
        yield entries.map(listEntryOf);
        from = next;
      }
    },
    async *changes(selection, revision, until) {
      let from = revision === undefined ? undefined : { revision, part: 0 };
      do {
        const page = runInPlace(LIST_CHANGES, state, { range: rangeOf(selection), from, until });
        yield* page.revisions.map(({ changes, dateMs, revision, user }) => ({
          revision,
          timeMs: dateMs || undefined,
          user: user || undefined,
          changes: changes.map(({ key, kind }) => ({ type: kind, ...keyOf(key) })),
        }));
        from = await nextTurn(page.next, { signal });
      } while (from !== undefined);
    },
    releasesKeys: async (holder) =>
      readConsulSession(state, holder)?.consulSession.behavior === "release",
  };
}

function rangeOf({ isExact, prefix }: Selection): KeyRange {
  const from = new TextEncoder().encode(prefix);
  return { from, to: isExact ? keyAfter(from) : prefixEnd(from) };
}

function listEntryOf({ key, record }: KeyEntry): ListEntry {
  const { consul, createRevision, lease, modRevision, version } = record;
  return {
    ...keyOf(key),
    ...textOf(record.value),
    createRevision,
    modRevision,
    version,
    lease: lease === 0n ? undefined : String(lease),
    flags: consul?.flags ? String(consul.flags) : undefined,
    holder: consul?.holder || undefined,
  };
}

function keyOf(bytes: Uint8Array): { key: string; keyEncoding: ListEntry["encoding"] } {
  const { encoding, value } = textOf(bytes);
  return { key: value, keyEncoding: encoding };
}

function textOf(bytes: Uint8Array): Pick<ListEntry, "encoding" | "value"> {
  const encoding = isUtf8(bytes) ? "utf-8" : "base64";
  return {
    value: Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString(encoding),
    encoding,
  };
}
