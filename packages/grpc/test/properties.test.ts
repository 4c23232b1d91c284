/** A short version of `npm run fuzz`, with fixed seeds. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { createSeededRng, nextInteger } from "@caucus/base";
import { exercise } from "./exercise.ts";
import { mutated, RECORDED, type Sample } from "./samples.ts";

function* samples(seed: number, count: number): Generator<Sample> {
  const rng = createSeededRng(seed);
  for (let at = 0; at < count; at++) {
    const sample = RECORDED[at % RECORDED.length] as Sample;
    yield at < RECORDED.length ? sample : mutated(sample, RECORDED, rng);
  }
}

test("F1: nothing that a real peer has sent fails a connection", () => {
  for (const sample of RECORDED) assert.equal(exercise(sample).at(-2), undefined);
});

test("F2: any split of the bytes gives the same events and the same output", () => {
  const rng = createSeededRng(1);
  for (const sample of samples(2, 200)) {
    const bytesMax = 2 ** nextInteger(rng, 8) * Math.ceil(sample.bytes.length / 2_000);
    assert.deepEqual(
      exercise(sample, () => 1 + nextInteger(rng, bytesMax)),
      exercise(sample),
    );
  }
});

test("F4: no damaged traffic throws, passes a limit, or leaves a stream without its end", () => {
  const failures = new Set<unknown>();
  for (const sample of samples(3, 1_500)) failures.add(exercise(sample).at(-2));
  assert.ok(failures.size > 20, `the samples reach only ${failures.size} kinds of faults`);
});
