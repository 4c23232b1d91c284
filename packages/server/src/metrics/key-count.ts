import { setTimeout as sleep } from "node:timers/promises";
import type { KeyValues } from "@caucus/node";
import type { Sample } from "./series.ts";

/** A scrape waits this long for a new count, and else gets the last one. */
const WAIT_MS = 100;
/** After a count, none begins for so many times its duration. */
const REST_FACTOR = 100;
const REST_MS_MAX = 300_000;

/**
 * Returns the reader of the number of keys, which has no sample before the first count. N363 updates a count
 * from the events since the last one, but scans again after very many writes. So counts have pauses between them.
 */
export function keyCounter(service: Pick<KeyValues, "count">): () => Promise<Sample[]> {
  let keys: number | undefined;
  let nextMs = 0;
  let counting: Promise<void> | undefined;
  async function count(): Promise<void> {
    const beganMs = performance.now();
    const found = await service
      .count({ from: new Uint8Array(0), to: undefined }, { consistency: "local" })
      .catch(() => undefined);
    keys = found?.count ?? keys;
    const nowMs = performance.now();
    nextMs = nowMs + Math.min(REST_MS_MAX, REST_FACTOR * (nowMs - beganMs));
    counting = undefined;
  }
  return async () => {
    if (performance.now() >= nextMs) counting ??= count();
    if (counting) await Promise.race([counting, sleep(WAIT_MS, undefined, { ref: false })]);
    return keys === undefined ? [] : [{ labels: {}, value: keys }];
  };
}
