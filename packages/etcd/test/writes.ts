/** Fills a member quickly, past the API under test. */
import type { Member } from "./member.ts";

/** Writes the keys in one revision, and returns that. */
export async function putAll(
  { node }: Member,
  keys: readonly string[],
  valueBytes = 1,
): Promise<number> {
  const value = Buffer.alloc(valueBytes, "v");
  const success = keys.map(
    (key) =>
      ({
        kind: "put",
        key: Buffer.from(key, "latin1"),
        value,
        lease: 0n,
        returnPrevious: false,
      }) as const,
  );
  const txn = { kind: "transact", conditions: [], success, failure: [] } as const;
  return (await node.service.transact(txn, { timeoutMs: 30_000 })).revision;
}

/** Keys that sort like their numbers. */
export function numbered(prefix: string, count: number, first = 0): string[] {
  return Array.from({ length: count }, (_, place) => prefix + `${first + place}`.padStart(6, "0"));
}

export async function fill(
  member: Member,
  prefix: string,
  count: number,
  valueBytes = 1,
): Promise<void> {
  const step = Math.min(1_000, Math.floor(3_000_000 / valueBytes));
  for (let first = 0; first < count; first += step)
    await putAll(member, numbered(prefix, Math.min(step, count - first), first), valueBytes);
}

export function under(prefix: string): { key: string; range_end: string } {
  return { key: prefix, range_end: `${prefix}\xff` };
}
