/**
 * A threshold that no seed crosses hides an algorithm from every checker. This test plants a probe in each
 * such branch, as mutants are planted, so the code under test needs no hooks.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { mutant, type Patch, patchesOf } from "../src/kernel/mutant.ts";
import { runSeedProcesses } from "../src/run/seed-processes.ts";

const SEEDS_MIN = 10;
const SEEDS_MAX = 50;

/** For each file, expressions of its source. A branch was taken once its expression had a truthy value. */
const BRANCHES: Readonly<Record<string, readonly string[]>> = {
  "kv/core/pending-state": ["new PackedChanges()", "this.#changes = newer"],
  "kv/model/packed-changes": ["leaf.splice(THRESHOLDS.leafChangesMax / 2)"],
  "kv/core/history/history-ahead": [
    "readEach(store, keys, dataKey)",
    "values?.length === keys.length",
  ],
  "kv/core/history/event-index": [
    "firstPartOf(revision, last)",
    "places.length === limit",
    "events >= this.#limits.segmentEvents",
    "this.#made.shift()",
  ],
  "kv/core/history/next-change": ["ended < first"],
  "kv/core/history/history-hash": ["count === THRESHOLDS.hashStepRecordsMax"],
  "kv/core/keys/recent-keys": ["latest - revision > revisionsMax", "left < 0", "changes.slice(at)"],
  "kv/core/keys/key-changes": [
    "record.value.length > SMALL_VALUE_BYTES",
    "this.#eventKeyBytes >= PART_BYTES_MAX",
    "this.#state.copiesLater(old.stateKey)",
  ],
  "kv/core/keys/key-counts": [
    "revisions > 3 * count + limit",
    "isWithinReach(deletion, range)",
    "values.length > 0",
    "bytesLeft <= 0",
  ],
  "kv/core/keys/find-keys": ["from = keyAfter(last)", "quick !== undefined"],
  "kv/core/txn/txn-limits": ["overlap(part, range)"],
  "node/pages/segments": ["count += segment.count", "this.bytes > bytesMax"],
  "node/replica/kv-state-machine": [
    "outcome === undefined",
    "pending.workBytes >= THRESHOLDS.batchWorkBytesMax",
    "inTurns(preparing, turnWorkBytes)",
  ],
  "node/watch/batch-reader": [
    "isFar && stride === 0",
    "this.cache.batch(name)",
    "open.bytes + bytes > messageBytesMax",
    "this.#bytes >= batchBytesMax",
  ],
  "node/watch/event-cache": [
    "this.#youngBytes + entry.bytes > generationBytes()",
    "old !== undefined",
  ],
  "node/watch/feed": ["length > Math.min(placesMax, placesPerWatch * this.#watches)"],
  "node/watch/watch-hub": ["paced.dueMs <= this.#parts.nowMs()"],
};

/** The branches that the simulator can count from outside. */
const COUNTERS = [
  "entry applied in turns",
  "history ahead lost",
  "restart with history ahead",
  "snapshot with history ahead",
  "large deletion copies",
  "large deletion compacts",
  "large deletion is refused",
  "deletion sliced",
];

const PROBES: ReadonlyMap<string, Patch> = new Map(
  Object.entries(BRANCHES).flatMap(([path, expressions]) => {
    const [folder = "", ...file] = path.split("/");
    return expressions.map((find) => {
      const name = `${path}: ${find}`;
      return [name, patchesOf(folder)(file.join("/"), find, `probe("${name}", ${find})`)] as const;
    });
  }),
);

const COLLECTOR: Patch = patchesOf("sim")(
  "run/seed-worker",
  "const result = await simulate({ seed: from + at * stride, steps });",
  `const taken = {};
  globalThis.probe = (name, value) => { if (value) taken[name] = 1; return value; };
  const result = await simulate({ seed: from + at * stride, steps });
  Object.assign(result.counts, taken);`,
);

test("the first seeds of Raft break no property, and take the branches behind thresholds", async () => {
  const missing = new Set([...PROBES.keys(), ...COUNTERS]);
  const failures: string[] = [];
  const problem = await runSeedProcesses(
    { kind: "raft", from: 1, seeds: SEEDS_MAX, steps: 10_000, jobs: 1 },
    {
      mutant: mutant("probes", COLLECTOR, ...PROBES.values()),
      silenceMs: 120_000,
      onResult({ counts, seed, violation }) {
        if (violation !== undefined) failures.push(`npm run sim -- --raft --seed ${seed}`);
        for (const name of missing) if (counts[name]) missing.delete(name);
        return seed < SEEDS_MIN || missing.size > 0;
      },
    },
  );
  assert.equal(problem, undefined);
  assert.deepEqual(failures, []);
  assert.deepEqual([...missing], [], `never taken in ${SEEDS_MAX} seeds`);
});
