import assert from "node:assert/strict";
import { once } from "node:events";
import { test } from "node:test";
import { Worker } from "node:worker_threads";

/** The most that dead buffers hold in a thread that makes 300 MB of them, and hardly any objects. */
async function peakMb(collects: boolean): Promise<number> {
  const program = `import(${JSON.stringify(import.meta.resolve("./garbage.ts"))}).then((garbage) => {
    let peak = 0;
    for (let made = 0; made < 600; made++) {
      Buffer.allocUnsafeSlow(500_000);
      if (${collects}) garbage.collectNewBuffersIfDue();
      peak = Math.max(peak, require("node:v8").getHeapStatistics().external_memory);
    }
    require("node:worker_threads").parentPort.postMessage(peak / 1e6);
  })`;
  const [peak] = await once(new Worker(program, { eval: true }), "message");
  return peak;
}

test("dead buffers are collected long before V8 would do so", async () => {
  const [ours, byV8] = [await peakMb(true), await peakMb(false)];
  assert.ok(ours < 32, `they held ${ours} MB`);
  assert.ok(byV8 > 60, `V8 collects them by itself, at ${byV8} MB`);
});
