import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { applyEnvelope } from "../src/core/apply.ts";
import { PendingState } from "../src/core/pending-state.ts";
import { MapStateStore } from "./map-state-store.ts";

/** Number of entries between two checksums of the fixture. */
const STRIDE = 20;

interface Recorded {
  readonly entries: readonly string[];
  readonly checksums: readonly number[];
}

/**
 * The fixture has all kinds of commands, sessions that expire, and leaders whose clocks differ. It
 * was recorded with the 0.1.0 build, together with CRC-32 checksums of the whole state. It must
 * never change: a new meaning needs a new state level.
 */
test("K31: entries of Caucus 0.1.0 give the state that they gave there, byte for byte", () => {
  const url = new URL("./fixtures/caucus-0.1.0.json", import.meta.url);
  const { checksums, entries } = JSON.parse(readFileSync(url, "utf8")) as Recorded;
  const store = new MapStateStore();
  for (const [place, entry] of entries.entries()) {
    const pending = new PendingState(store);
    assert.equal(applyEnvelope(pending, Buffer.from(entry, "base64")).kind, "applied");
    store.write(pending.changes());
    if (place % STRIDE !== STRIDE - 1) continue;
    const expected = checksums[Math.floor(place / STRIDE)];
    assert.equal(store.checksum(), expected, `after entry ${place}`);
  }
  assert.equal(checksums.length * STRIDE, entries.length);
});
