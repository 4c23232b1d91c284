import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { test } from "node:test";
import { promisify } from "node:util";

/** Prints the semi-space, in MiB, after objects have survived and a thread has started, and that of a later thread. */
const PROGRAM = `
  import { MEMORY, setMemory } from "${import.meta.resolve("@caucus/base")}";
  import { limitYoungGeneration } from "${import.meta.resolve("./garbage-collector.ts")}";
  setMemory({ ...MEMORY, youngGeneration: 8 * 2 ** 20 });
  limitYoungGeneration(undefined, new AbortController().signal);
  const { Worker } = await import("node:worker_threads");
  const { getHeapSpaceStatistics } = await import("node:v8");
  const kept = [];
  const mibOf = (spaces) => {
    const young = spaces.find((space) => space.space_name === "new_space");
    return Math.round((young.space_available_size + young.space_used_size) / 2 ** 20);
  };
  const sizes = [];
  for (let turn = 0; turn < 400; turn++) {
    kept[turn % 50] = Array.from({ length: 4_000 }, (_, at) => ({ at }));
    if (turn === 150) await new Promise((end) => new Worker("", { eval: true }).on("exit", end));
    await new Promise(setImmediate);
    sizes.push(mibOf(getHeapSpaceStatistics()));
  }
  const ofThread = new Worker(
    'require("node:worker_threads").parentPort.postMessage(require("node:v8").getHeapSpaceStatistics())',
    { eval: true, execArgv: [], resourceLimits: { maxYoungGenerationSizeMb: 12 } },
  );
  const spaces = await new Promise((resolve) => ofThread.once("message", resolve));
  // It overflows for a while when V8 marks the whole heap, so the least of the last turns is its size.
  process.stdout.write(JSON.stringify([Math.min(...sizes.slice(-100)), mibOf(spaces)]));
`;

async function youngMib(...flags: string[]): Promise<[own: number, ofThread: number]> {
  const args = [...flags, "--input-type=module", "--eval", PROGRAM];
  return JSON.parse((await promisify(execFile)(process.execPath, args)).stdout);
}

test("the young generation stops at its share, unless the user has sized it", async () => {
  const [limited, ofThread] = await youngMib();
  assert.ok(ofThread > 3, `a later thread began with ${ofThread} MiB, and can't grow`);
  assert.equal(limited, 4);
  assert.ok((await youngMib("--max-semi-space-size=16"))[0] >= 8);
});
