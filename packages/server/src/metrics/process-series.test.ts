import assert from "node:assert/strict";
import { test } from "node:test";
import { noteLag } from "@caucus/base";
import { processRegistry } from "./process-series.ts";

test("the process counts its CPU time from its start, and has no lag without samples", async () => {
  const { system, user } = process.cpuUsage();
  // The second scrape begins in the same turn, so it has no samples even if it is not the first.
  for (const text of await Promise.all([
    processRegistry().metrics(),
    processRegistry().metrics(),
  ])) {
    const cpuSeconds = Number(/^process_cpu_seconds_total (.*)$/m.exec(text)?.[1]);
    assert.ok(cpuSeconds >= (system + user) / 1e6, `${cpuSeconds}`);
    const lags = [...text.matchAll(/^nodejs_eventloop_lag\S+ (.*)$/gm)];
    assert.equal(lags.length, 8);
    for (const [line, seconds] of lags) assert.ok(Number(seconds) < 3_600, line);
  }
});

test("a timer that fires late shows as lag in the next scrape only", async () => {
  const longest = async () =>
    Number(/^nodejs_eventloop_lag_max_seconds (.*)$/m.exec(await processRegistry().metrics())?.[1]);
  await longest();
  noteLag(performance.now() - 3_600_000);
  assert.ok((await longest()) >= 3_600);
  assert.ok((await longest()) < 3_600);
});
