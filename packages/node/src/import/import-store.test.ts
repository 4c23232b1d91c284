import assert from "node:assert/strict";
import { test } from "node:test";
import { type ImportSource, importStore } from "./import-store.ts";

/** Has a key without a lease, and one for each of the leases 1 and 2. Then lease 1 ends, and `left` remain. */
function sourceOf(left: readonly bigint[]): ImportSource {
  let heads = 0;
  const leasesAt = (revision: number) => (revision === 5 ? [0n, 1n, 2n] : left);
  return {
    async head() {
      const revision = heads++ === 0 ? 5 : 7;
      return { cluster: 1n, revision, keys: leasesAt(revision).length };
    },
    async *pages(revision, keysOnly) {
      const record = { value: new Uint8Array(0), createRevision: 2, modRevision: 2, version: 1 };
      yield leasesAt(revision).map((lease) => ({
        key: Buffer.from(`${lease}`),
        record: { ...record, lease: keysOnly ? 0n : lease },
      }));
    },
    leases: async () => [2n],
    ttlsMs: async (leases) => new Map(leases.includes(2n) ? [[2n, 60_000]] : []),
  };
}

test("the end of a lease is told from a deletion, even if a list of keys omits their leases", async () => {
  const options = { signal: new AbortController().signal, onProgress: () => {} };
  const isOutdated = async (...left: bigint[]) =>
    (await importStore(sourceOf(left), undefined, options)).isOutdated;
  assert.deepEqual(
    [await isOutdated(0n, 2n), await isOutdated(0n), await isOutdated(2n)],
    [false, true, true],
  );
});
