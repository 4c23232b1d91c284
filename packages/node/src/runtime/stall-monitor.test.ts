import assert from "node:assert/strict";
import { test } from "node:test";
import { StallMonitor } from "./stall-monitor.ts";

test("N51: what is read soon after a stall counts as having waited since its beginning", () => {
  let nowMs = 1_000;
  const stalls = new StallMonitor({ monotonicMs: () => nowMs, wallMs: () => 0 });
  const at = (ms: number): number => {
    nowMs = ms;
    return stalls.arrivedMs();
  };
  const tickAt = (ms: number): void => {
    nowMs = ms;
    stalls.tick();
  };
  tickAt(1_010);
  assert.equal(at(1_090), 1_090);
  // The process stood still until 7,000. It reads the first request before the first tick.
  assert.equal(at(7_000), 1_010);
  tickAt(7_001);
  assert.equal(at(7_002), 1_010);
  for (let ms = 7_010; ms < 8_010; ms += 10) tickAt(ms);
  assert.equal(at(8_000), 1_010);
  assert.equal(at(8_002), 8_002);
  // After a short stall, requests count as old for a shorter time.
  tickAt(8_010);
  tickAt(8_210);
  assert.equal(at(8_300), 8_010);
  tickAt(8_310);
  tickAt(8_410);
  assert.equal(at(8_411), 8_411);
});
