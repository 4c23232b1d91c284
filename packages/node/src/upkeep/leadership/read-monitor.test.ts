import assert from "node:assert/strict";
import { test } from "node:test";
import { ReadMonitor } from "./read-monitor.ts";

test("N332: a stall of two seconds is logged once, names the follower, and its end is logged", async () => {
  const durations = [0, 1_500, 2_000, 9_000, 0];
  const stop = new AbortController();
  const logged: string[] = [];
  const warnings: (string | undefined)[] = [];
  const log = (line: string) => void logged.push(line);
  const monitor: ReadMonitor = new ReadMonitor({
    logger: { warn: log, info: log },
    signal: stop.signal,
    raft: {
      configuration: () => ({ members: [{ key: "b", label: 2 }] }),
      driver: {
        view: () => ({ role: "leader" }),
        readStall: () => (durations[0] ? { durationMs: durations[0], awaited: "b" } : undefined),
      },
    },
    async rest() {
      warnings.push(monitor.warning);
      durations.shift();
      if (durations.length === 0) stop.abort();
    },
  } as never);
  await monitor.run();
  assert.deepEqual(warnings.map(Boolean), [false, false, true, true, false]);
  assert.deepEqual(logged, [warnings[2], "the leader confirms reads again"]);
  assert.match(`${warnings[2]}`, /can't confirm reads .* node 2 may have committed/);
});
