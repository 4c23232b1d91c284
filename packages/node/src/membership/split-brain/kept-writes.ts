import {
  applyEnvelope,
  type KeyEntry,
  listRecords,
  PendingState,
  readAppliedPosition,
  type StateReader,
} from "@caucus/kv";
import type { LogIndex, LogReader } from "@caucus/raft";

/** Maximum number of records in memory at a time. kv's `LIST_BYTES_MAX` limits a page as well. */
const PAGE_RECORDS = 500;

/** How many bytes to read from the log at a time. */
const LOG_BYTES = 4 * 1024 * 1024;

/**
 * The state with all log entries up to `lastIndex` applied, committed or not. After a cluster has
 * ended, its remaining members may be too few to elect a leader. They then can't find out which
 * entries were committed and acknowledged, so all entries are kept.
 */
export function stateWithLog(state: StateReader, log: LogReader, lastIndex: LogIndex): StateReader {
  const whole = new PendingState(state);
  for (let from = readAppliedPosition(state).index + 1; from <= lastIndex; ) {
    const entries = log.entries(from, lastIndex + 1, LOG_BYTES);
    for (const { data, kind } of entries) if (kind === "command") applyEnvelope(whole, data);
    from += entries.length;
  }
  return whole;
}

/**
 * Everything in a state, one line per key, read page by page. Each line is a request body for `POST
 * /api/write`. The only exception is a key that is not UTF-8, which can't be written through the
 * API: it appears as `key_base64`.
 */
export function* writeLines(state: StateReader): Generator<string> {
  let from: Uint8Array | undefined = new Uint8Array(0);
  while (from !== undefined) {
    const { entries, next } = listRecords(state, { from, to: undefined, limit: PAGE_RECORDS });
    if (entries.length > 0) yield entries.map(lineOf).join("");
    from = next;
  }
}

function lineOf({ key, record }: KeyEntry): string {
  const name = textOf(key);
  const value = textOf(record.value);
  const line = {
    ...(name === undefined ? { key_base64: base64Of(key) } : { key: name }),
    value: value ?? base64Of(record.value),
    encoding: value === undefined ? "base64" : "utf-8",
  };
  return `${JSON.stringify(line)}\n`;
}

const decoder = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });

/** Undefined if the bytes are not UTF-8. */
function textOf(bytes: Uint8Array): string | undefined {
  try {
    return decoder.decode(bytes);
  } catch {
    return undefined;
  }
}

function base64Of(bytes: Uint8Array): string {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength).toString("base64");
}
