/** A range that is sorted or filtered. It is known only after its last page, so it can't be streamed. */
import type { Scheduler } from "@caucus/base";
import type { KeyEntry } from "@caucus/kv";
import type { ResponseMemory } from "@caucus/server";
import { Status } from "../../calls/status.ts";
import { encodeKeyValues } from "../key-value-writer.ts";
import { KVS } from "./range-formats.ts";
import type { RangeQuery } from "./range-query.ts";

const CHOSEN_BYTES_MAX: number = 256 * 1_024 * 1_024;
/** Sorting blocks the node. */
const CHOSEN_KEYS_MAX = 100_000;
const ENCODED_KEYS = 500;

export async function chooseKeys(
  query: RangeQuery,
  pages: AsyncIterable<readonly KeyEntry[]>,
  memory: ResponseMemory,
  slices: Scheduler,
): Promise<{ readonly pieces: Uint8Array[]; readonly more: boolean }> {
  const { limit } = query;
  let kept: KeyEntry[] = [];
  let bytes = 0;
  for await (const page of pages) {
    const chosen = query.choose(page).slice(0, limit + 1);
    // The entries of a page share a buffer, which a few of them should not keep in memory.
    kept.push(...(chosen.length < page.length ? chosen.map(copyOf) : chosen));
    bytes += bytesOf(chosen);
    // One more than the limit tells whether there are more.
    if (kept.length > 2 * limit) {
      kept = query.choose(kept).slice(0, limit + 1);
      bytes = bytesOf(kept);
    }
    if (bytes > CHOSEN_BYTES_MAX)
      throw tooLarge(`${CHOSEN_BYTES_MAX} bytes if it is sorted or filtered`);
    if (kept.length > CHOSEN_KEYS_MAX)
      throw tooLarge(`${CHOSEN_KEYS_MAX} keys if it is sorted or filtered`);
    memory.require(bytes);
  }
  const entries = query.choose(kept).slice(0, limit);
  const pieces: Uint8Array[] = [];
  for (let at = 0; at < entries.length; at += ENCODED_KEYS) {
    const shown = query.shown(entries.slice(at, at + ENCODED_KEYS));
    pieces.push(await slices.call("long", () => encodeKeyValues(KVS, shown)));
  }
  return { pieces, more: kept.length > limit };
}

export function tooLarge(limit: string): Status {
  const message = `caucus: an answer can have at most ${limit}; read the range in pages, with a limit`;
  return new Status("resourceExhausted", message);
}

function copyOf({ key, record }: KeyEntry): KeyEntry {
  return { key: new Uint8Array(key), record: { ...record, value: new Uint8Array(record.value) } };
}

function bytesOf(entries: readonly KeyEntry[]): number {
  return entries.reduce((sum, { key, record }) => sum + key.length + record.value.length, 0);
}
