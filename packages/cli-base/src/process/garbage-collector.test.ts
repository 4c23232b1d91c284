import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { test } from "node:test";
import { promisify } from "node:util";

/** Prints the largest young generation, in MiB, while objects survive and a thread starts, and that of a later thread. */
const PROGRAM = `
  import { MEMORY, setMemory } from "${import.meta.resolve("@caucus/base")}";
  import { limitYoungGeneration } from "${import.meta.resolve("./garbage-collector.js")}";
  setMemory({ ...MEMORY, youngGeneration: 8 * 2 ** 20 });
  limitYoungGeneration(undefined, new AbortController().signal);
  const { Worker } = await import("node:worker_threads");
  const { getHeapSpaceStatistics } = await import("node:v8");
  const kept = [];
  let bytes = 0;
  for (let turn = 0; turn < 400; turn++) {
    kept[turn % 50] = Array.from({ length: 4_000 }, (_, at) => ({ at }));
    if (turn === 150) await new Promise((end) => new Worker("", { eval: true }).on("exit", end));
    await new Promise(setImmediate);
    const young = getHeapSpaceStatistics().find((space) => space.space_name === "new_space");
    bytes = Math.max(bytes, young.space_size);
  }
  const ofThread = new Worker(
    'require("node:worker_threads").parentPort.postMessage(require("node:v8").getHeapSpaceStatistics())',
    { eval: true, execArgv: [], resourceLimits: { maxYoungGenerationSizeMb: 12 } },
  );
  const spaces = await new Promise((resolve) => ofThread.once("message", resolve));
  const { space_available_size, space_used_size } = spaces.find((space) => space.space_name === "new_space");
  process.stdout.write(JSON.stringify([bytes / 2 ** 20, (space_available_size + space_used_size) / 2 ** 20]));
`;

async function youngMib(...flags: string[]): Promise<[own: number, ofThread: number]> {
  const args = [...flags, "--input-type=module", "--eval", PROGRAM];
  return JSON.parse((await promisify(execFile)(process.execPath, args)).stdout);
}

const skip = !process.versions.v8.startsWith("13.") && "only for Node.js 24";

test("the young generation stops at its share, unless the user has sized it", {
  skip,
}, async () => {
  const [limited, ofThread] = await youngMib();
  assert.ok(ofThread > 3, `a later thread began with ${ofThread} MiB, and can't grow`);
  assert.ok(limited >= 8 && limited < 16, `it had ${limited} MiB`);
  assert.ok((await youngMib("--max-semi-space-size=16"))[0] >= 16);
});
