/** Deletes a prefix in many small revisions, so that other writes get between them. */
import type { TxnOperationBody } from "@caucus/api";
import { CaucusError } from "@caucus/base";
import type { Client, ListEntry, WriteOptions } from "@caucus/client";

/** The most that a page of a list has. */
const PIECE_KEYS_MAX = 1_000;
/** Pieces grow again after a refusal, because a compaction may have freed space since. */
const PIECE_GROWTH = 1.25;

export interface DeletedKeys {
  readonly revision: number;
  readonly deleted: number;
}

/**
 * Goes through the prefix once, in byte order, and yields the sum after each piece. A piece whose
 * history would not fit on the disks is halved.
 * @throws CaucusError `disk_full` if not even one key can be deleted
 */
export async function* deleteInPieces(
  client: Client,
  prefix: string,
  options: WriteOptions,
): AsyncGenerator<DeletedKeys> {
  let limit = PIECE_KEYS_MAX;
  let deleted = 0;
  let last: ListEntry | undefined;
  for (;;) {
    const from = { after: last?.key, afterEncoding: last?.keyEncoding };
    const { entries, more } = await client.list(prefix, { ...from, limit, keysOnly: true });
    try {
      const piece = client.transaction({ success: deletionsOf(entries) });
      const { results, revision } = await piece.commit(options);
      for (const { count } of results) deleted += count;
      yield { revision, deleted };
      if (!more) return;
      last = entries.at(-1);
      limit = Math.min(PIECE_KEYS_MAX, Math.ceil(limit * PIECE_GROWTH));
    } catch (thrown) {
      if (CaucusError.from(thrown).code !== "disk_full" || entries.length <= 1) throw thrown;
      limit = Math.floor(entries.length / 2);
    }
  }
}

/** A range leaves out its end, so the last key is named by itself. */
function deletionsOf(entries: readonly ListEntry[]): TxnOperationBody[] {
  const [from, to] = [entries[0], entries.at(-1)].map(
    (entry) => entry && Buffer.from(entry.key, entry.keyEncoding).toString("base64"),
  );
  if (from === undefined || to === undefined) return [];
  const deletion = { op: "delete", key_encoding: "base64" } as const;
  return [...(from === to ? [] : [{ ...deletion, from, to }]), { ...deletion, key: to }];
}
