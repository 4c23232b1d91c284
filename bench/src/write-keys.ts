import type { Address } from "@caucus/base";
import { type HttpRequest, runHttpLoad } from "./http-load.ts";

export const KEYS_PER_REQUEST = 500;

const listedKey = (number: number): string => `listed-${String(number).padStart(6, "0")}`;

/**
 * Writes `count` keys, a multiple of 500, over four connections: by default `listed-000000`,
 * `listed-000001` and so on. Returns the keys per second.
 */
export async function writeKeys(
  target: Address,
  count: number,
  keyOf: (number: number) => string = listedKey,
): Promise<number> {
  let next = 0;
  const { perSecond } = await runHttpLoad({
    ...{ targets: [target], connections: 4, durationMs: Number.POSITIVE_INFINITY },
    request: () => (next < count ? batchOf(KEYS_PER_REQUEST, () => keyOf(next++)) : undefined),
  });
  return perSecond * KEYS_PER_REQUEST;
}

function batchOf(length: number, nextKey: () => string): HttpRequest {
  const keys = Array.from({ length }, nextKey);
  return batchWrite(keys.map((key) => ({ key, value: `value-${key.slice(-6)}` })));
}

export function batchWrite(pairs: readonly { key: string; value: string }[]): HttpRequest {
  const operations = pairs.map(({ key, value }) => ({ op: "set", key, value }));
  return { method: "POST", path: "/batch_write", body: JSON.stringify({ operations }) };
}
