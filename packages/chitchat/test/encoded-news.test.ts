import assert from "node:assert/strict";
import { test } from "node:test";
import { ByteReader } from "@caucus/base";
import * as fc from "fast-check";
import type { KeyStatus, KeyValueUpdate } from "../src/core/delta.ts";
import { NodeState } from "../src/core/node-state.ts";
import { DeltaWriter, encodeKeyValues, readDelta } from "../src/wire/delta-codec.ts";
import { encodeDelta } from "../src/wire.ts";
import { zstd } from "../src/zstd.ts";

const id = {
  nodeId: "n",
  generationId: 1n,
  gossipAdvertiseAddress: { host: "127.0.0.1", port: 1 },
};

const update = fc.record({
  key: fc.constantFrom("a", "b", "c", "d", "\u00e9"),
  status: fc.constantFrom<KeyStatus>("set", "delete", "delete-after-ttl"),
});

/**
 * A delta as the owner of the keys may send it: versions ascend, with a gap where a key was
 * replaced.
 */
const delta = fc.record({
  updates: fc.array(fc.record({ update, gap: fc.integer({ min: 1, max: 3 }) }), { maxLength: 6 }),
  from: fc.integer({ min: 0, max: 12 }),
  lastGcVersion: fc.integer({ min: 0, max: 12 }),
});

test("news are passed on as if they were encoded anew, whatever was received, asked for and collected", async () => {
  const isAscii = ({ key }: KeyValueUpdate): boolean => key < "\x80";
  const isAny = (): boolean => true;
  await fc.assert(
    fc.property(fc.array(delta, { maxLength: 8 }), fc.nat(600), (deltas, roomBytes) => {
      const state = new NodeState(id);
      for (const [round, { updates, from, lastGcVersion }] of deltas.entries()) {
        let version = BigInt(from);
        const keyValues = updates.map(({ update: { key, status }, gap }) => {
          version += BigInt(gap);
          return { key, status, version, value: `${key}${version}` };
        });
        const bytes = encodeDelta([
          {
            id,
            lastGcVersion: BigInt(lastGcVersion),
            fromVersionExcluded: BigInt(from),
            keyValues,
            maxVersion: version,
          },
        ]);
        const [received] = readDelta(new ByteReader(bytes), zstd, (node) => state.newsAbove(node));
        assert.ok(received);
        state.apply(received, round, (more) => state.bytes + more <= roomBytes);
        if (round % 3 === 2) state.collect(round, 1);
        for (const above of [0n, BigInt(from), 0n]) {
          for (const isSent of [isAscii, isAny]) {
            const held = [...state.entries()].map(([key, entry]) => ({ key, ...entry }));
            const expected = held.filter((entry) => entry.version > above && isSent(entry));
            const news = state.newsSince(above, isSent);
            assert.deepEqual(news.encoded(), encodeKeyValues(expected));
            assert.equal(news.keyValues.length, expected.length);
          }
        }
      }
    }),
    { numRuns: 500 },
  );
});

test("a delta is the same, and ends at the same key, whether its key-values were encoded before or not", async () => {
  const sizes = fc.array(fc.array(fc.integer({ min: 1, max: 6_000 }), { maxLength: 8 }), {
    maxLength: 8,
  });
  await fc.assert(
    fc.property(
      sizes,
      fc.integer({ min: 1, max: 70_000 }),
      fc.nat(70),
      (runs, bytesMax, opsMax) => {
        const write = (isEncoded: boolean): unknown => {
          const writer = new DeltaWriter({ bytesMax, opsMax }, zstd);
          const isWhole = runs.every((lengths) => {
            const keyValues = lengths.map((length, at) => ({
              key: `key-${at}`,
              value: String.fromCharCode(32 + (length % 90)).repeat(length),
              version: BigInt(at + 1),
              status: "set" as const,
            }));
            return writer.tryKeyValues(
              keyValues,
              isEncoded ? encodeKeyValues(keyValues) : undefined,
            );
          });
          return { isWhole, ops: writer.ops, bytes: writer.finish() };
        };
        assert.deepEqual(write(true), write(false));
      },
    ),
    { numRuns: 2_000 },
  );
});
