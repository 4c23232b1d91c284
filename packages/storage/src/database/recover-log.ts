import { DecodeError } from "@caucus/base";
import { type DataDirectory, unusable } from "../data-directory.ts";
import { LogTail } from "../log/log-tail.ts";
import type { Database } from "./engine.ts";
import { ENTRIES_TO, entryIndex, entryKey, META_KEY } from "./key-layout.ts";
import { decodeLogRecord } from "./log-record.ts";
import { decodeMetaRecord, type MetaRecord } from "./meta-record.ts";

const PAGE_BYTES: number = 4 * 1024 * 1024;

/** Returns undefined if the database was never written. */
export function readMeta(database: Database, directory: DataDirectory): MetaRecord | undefined {
  const record = database.get("log", META_KEY);
  if (record === undefined) return undefined;
  return decoding(
    directory,
    () => "the meta record is damaged",
    () => decodeMetaRecord(record),
  );
}

/**
 * S10: reads and checks the whole log. Indexes must follow the compacted one without a gap, and
 * all checksums must match. Skips compacted entries that a crash left behind. Yields to the
 * event loop after each page.
 */
export async function recoverLog(
  database: Database,
  directory: DataDirectory,
  meta: MetaRecord,
): Promise<LogTail> {
  const tail = new LogTail(meta.compacted, meta.hardState);
  for (let more = true; more; ) {
    more = recoverSome(database, directory, tail);
    await new Promise<void>((resolve) => setImmediate(resolve));
  }
  return tail;
}

/** Reads one page of the log. Returns false at the end of the log. */
function recoverSome(database: Database, directory: DataDirectory, tail: LogTail): boolean {
  let count = 0;
  const from = entryKey(tail.last.index + 1);
  database.readValues("log", from, ENTRIES_TO, PAGE_BYTES, (values) => {
    count = values.length;
    for (const value of values) {
      const { index, term } = tail.last;
      const entry = decoding(directory, missingOrDamaged(database, index + 1), () => {
        return decodeLogRecord(index + 1, value);
      });
      if (entry.term < term) {
        throw unusable(
          directory,
          `log entry ${entry.index} in ${directory.database} has term ${entry.term}, but the one before it has term ${term}`,
        );
      }
      tail.recover(entry.index, entry.term);
    }
    return false;
  });
  return count > 0;
}

/**
 * Determines whether an entry is missing or damaged. The checksum of an entry covers its index, so
 * a missing entry at first looks like a damaged one.
 */
function missingOrDamaged(database: Database, index: number): () => string {
  return () => {
    const iterator = database.iterate("log", entryKey(index), ENTRIES_TO, 1);
    try {
      const found = iterator.next(1)[0];
      const next = found === undefined ? index : entryIndex(found.key);
      return next > index
        ? `log entry ${index} is missing, but entry ${next} exists`
        : `log entry ${index} is damaged`;
    } finally {
      iterator.close();
    }
  };
}

function decoding<T>(directory: DataDirectory, what: () => string, decode: () => T): T {
  try {
    return decode();
  } catch (error) {
    if (!(error instanceof DecodeError)) throw error;
    const message = `in ${directory.database}, ${what()} (${error.message})`;
    throw unusable(directory, message, error);
  }
}
