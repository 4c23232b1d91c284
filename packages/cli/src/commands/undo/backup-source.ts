import { isUtf8 } from "node:buffer";
import { setImmediate as nextTurn } from "node:timers/promises";
import type { ListEntry } from "@caucus/client";
import { type KeyEntry, keyAfter, prefixEnd } from "@caucus/node";
import {
  FIND_REVISION,
  LIST_CHANGES,
  readConsulSession,
  readList,
  runInPlace,
  withBackupState,
} from "@caucus/node/internal";
import type { CommandContext } from "../../framework/command/command.ts";
import { ExitError } from "../../framework/command/exit-codes.ts";
import { timeText } from "../../framework/command/given-time.ts";
import { withLeastMemory } from "../../framework/garbage-collector.ts";
import { bytesWithProgress, interruptible } from "../backup/interruptible.ts";
import type { KeySource, Selection } from "./key-source.ts";

/** Small pages are garbage before the collector moves them to its old generation. */
const PAGE_KEYS = 100;

/** A signal fails `read`, so that the unpacked keys are removed. */
export function withBackupSource<Result>(
  file: string,
  { isExact, prefix }: Selection,
  context: CommandContext,
  read: (source: KeySource) => Promise<Result>,
): Promise<Result> {
  const first = new TextEncoder().encode(prefix);
  const range = { from: first, to: isExact ? keyAfter(first) : prefixEnd(first) };
  const unpack = (signal: AbortSignal): Promise<Result> =>
    withBackupState(bytesWithProgress(file, context, signal), range, (state, backup) =>
      read({
        origin: backup.cluster,
        latest: async () => backup.revision,
        async revisionAt(time) {
          if (Number(time) > backup.createdAtMs)
            throw new ExitError(
              "usage",
              `the backup ends at ${timeText(backup.createdAtMs)}, before ${timeText(Number(time))}; without a time, its last revision is read`,
            );
          const { dateMs, revision } = runInPlace(FIND_REVISION, state, Number(time));
          return { revision, timeMs: dateMs };
        },
        async *pages(revision) {
          for (let from: Uint8Array | undefined = range.from; from; await nextTurn(0, { signal })) {
            const { entries, next } = readList(state, { from, to: range.to }, PAGE_KEYS, {
              revision,
            });
            yield entries.map(listEntryOf);
            from = next;
          }
        },
        async *changes(revision, until) {
          let from = revision === undefined ? undefined : { revision, part: 0 };
          do {
            const page = runInPlace(LIST_CHANGES, state, { range, from, until });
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
      }),
    );
  return withLeastMemory(context.environment["NODE_OPTIONS"], () => interruptible(unpack));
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
