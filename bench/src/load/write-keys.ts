import type { Address } from "@caucus/base";
import { type HttpRequest, runHttpLoad } from "./http-load.ts";

export const KEYS_PER_REQUEST = 500;

/** Writes `count` keys, a multiple of 500, over four connections. */
export async function writeKeys(
  target: Address,
  count: number,
  keyOf: (number: number) => string,
): Promise<void> {
  let next = 0;
  await runHttpLoad({
    ...{ targets: [target], connections: 4, durationMs: Number.POSITIVE_INFINITY },
    request: () => (next < count ? batchOf(KEYS_PER_REQUEST, () => keyOf(next++)) : undefined),
  });
}

function batchOf(length: number, nextKey: () => string): HttpRequest {
  const keys = Array.from({ length }, nextKey);
  return batchWrite(keys.map((key) => ({ key, value: `value-${key.slice(-6)}` })));
}

export function batchWrite(pairs: readonly { key: string; value: string }[]): HttpRequest {
  const operations = pairs.map(({ key, value }) => ({ op: "set", key, value }));
  return { method: "POST", path: "/batch_write", body: JSON.stringify({ operations }) };
}
