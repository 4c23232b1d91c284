/** Reads the writes that only a yielding cluster has, so that an operator can repeat them. */
import { assert } from "@caucus/base";
import {
  isBeingDeleted,
  type KeyEntry,
  listRecords,
  PendingState,
  type StateChange,
  type StateReader,
  type StateStore,
} from "@caucus/kv";
import type { LogIndex, LogReader } from "@caucus/raft";
import { replayLog } from "../../replica/replay-log.ts";

/** Maximum number of records in memory at a time. kv's `LIST_BYTES_MAX` limits a page as well. */
const PAGE_RECORDS = 500;

/**
 * The state with all log entries up to `lastIndex` applied, committed or not. After a cluster has
 * ended, its remaining members may be too few to elect a leader. They then can't find out which
 * entries were committed and acknowledged, so all entries are kept. `pause` is awaited between the
 * turns of a long entry.
 */
export async function stateWithLog(
  state: StateReader,
  log: LogReader,
  lastIndex: LogIndex,
  pause: () => Promise<void>,
): Promise<StateReader> {
  const overlay = overlayOn(state);
  for (const step of replayLog(overlay, log, lastIndex)) if (step === "working") await pause();
  return overlay;
}

/** Keeps its writes in memory. Raft opens the real store again after a restart, so that must get no uncommitted entry. */
function overlayOn(state: StateReader): StateStore {
  const pending = new PendingState(state);
  const write = (changes: Iterable<StateChange>): void => {
    for (const { key, value } of changes) {
      if (value === undefined) pending.delete(key);
      else pending.put(key, value);
      pending.pack();
    }
  };
  const noSnapshots = (): never => {
    assert(false, "replaying a log needs no snapshot");
  };
  return {
    get: (key, text) => pending.get(key, text),
    scan: (range) => pending.scan(range),
    write,
    // Without this, a large deletion would come as an array, with an object for each key.
    *prepare(changes) {
      yield 0;
      return () => write(changes);
    },
    durableWrites: () => 0,
    snapshot: noSnapshots,
    beginInstall: noSnapshots,
  };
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
    const kept = entries.filter(({ key }) => !isBeingDeleted(state, key));
    if (kept.length > 0) yield kept.map(lineOf).join("");
    from = next;
  }
}

function lineOf({ key, record }: KeyEntry): string {
  const name = textOf(key);
  const value = textOf(record.value);
  const line = {
    ...(name === undefined ? { key_base64: key.toBase64() } : { key: name }),
    value: value ?? record.value.toBase64(),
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
