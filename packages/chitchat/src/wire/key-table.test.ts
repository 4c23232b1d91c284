import assert from "node:assert/strict";
import { test } from "node:test";
import { DecodeError, encodeUtf8, utf8At } from "@caucus/base";
import * as fc from "fast-check";
import { KeyTable } from "./key-table.ts";

function outcomeOf(read: () => string): string | undefined {
  try {
    return read();
  } catch (error) {
    assert.ok(error instanceof DecodeError, String(error));
    return undefined;
  }
}

test("whatever was read before, a key is the text of its bytes, and bytes that are no text are refused", async () => {
  const table = new KeyTable();
  const bytes = fc.oneof(
    fc.uint8Array({ maxLength: 3 }),
    fc.string({ unit: "grapheme", maxLength: 70 }).map(encodeUtf8),
  );
  await fc.assert(
    fc.property(bytes, (key) => {
      const text = outcomeOf(() => utf8At(key, 0, key.length));
      for (let time = 0; time < 2; time++) {
        assert.equal(
          outcomeOf(() => table.read(key, 0, key.length)),
          text,
        );
      }
    }),
    { numRuns: 5_000 },
  );
});
