import assert from "node:assert/strict";
import { test } from "node:test";
import { LeaseTime } from "./lease-time.ts";

test("N81: the time of leases loses exactly a stall of reads, and never runs backwards", () => {
  const time = new LeaseTime();
  // The stall lasts from 1,000 to 5,000 ms, and is noticed after 600.
  const stallsAt = (ms: number) => (ms < 1_600 ? 0 : Math.min(ms, 5_000) - 1_000);
  const shown = new Map<number, number>();
  for (let ms = 0; ms <= 8_000; ms += 100) {
    shown.set(ms, time.at(ms, stallsAt(ms)));
    assert.ok((shown.get(ms) ?? 0) >= (shown.get(ms - 100) ?? 0));
  }
  assert.deepEqual(
    [1_500, 3_000, 5_500, 8_000].map((ms) => shown.get(ms)),
    [1_500, 1_500, 1_500, 4_000],
  );
});
