import assert from "node:assert/strict";
import { describe, it, test } from "node:test";
import * as fc from "fast-check";
import {
  CLOCK_FRESH_MS,
  CLOCK_TOLERANCE_MS,
  type ClockReading,
  clockErrorMs,
  VoterClocks,
} from "./voter-clocks.ts";

const KEYS = ["a", "b", "c", "d", "e", "f", "g"];
const YEAR_MS = 365 * 24 * 3_600_000;

function exactly(offsetMs: number): ClockReading {
  return { lowMs: offsetMs, highMs: offsetMs };
}

/**
 * The agreed time as computed by node `a`. An `undefined` offset stands for a
 * voter that does not respond.
 */
function agreedOf(offsets: readonly (number | undefined)[], outgoing: readonly string[] = []) {
  const clocks = new VoterClocks();
  offsets.forEach((offsetMs, place) => {
    const key = KEYS[place] ?? "";
    if (place > 0 && offsetMs !== undefined) clocks.heard(key, offsetMs + 1_000, 1_000, 1_000);
  });
  const configuration = { voters: KEYS.slice(0, offsets.length), outgoing };
  return clocks.agreed(configuration, "a", exactly(offsets[0] ?? 0), 1_000)?.lowMs;
}

describe("what the clocks of the voters agree on", () => {
  const cases: readonly (readonly [string, readonly (number | undefined)[], number | undefined])[] =
    [
      ["the median", [30, 10, 20], 20],
      ["not a clock that is years ahead", [YEAR_MS, 10, 20], 20],
      ["not a clock that is years behind", [-YEAR_MS, 10, 20], 10],
      ["the lower of two that answer", [30, 10, undefined], 10],
      ["nothing when only one of three answers", [30, undefined, undefined], undefined],
      ["nothing when all differ", [0, YEAR_MS, -YEAR_MS], undefined],
      ["the own clock when there is no other voter", [7], 7],
    ];
  for (const [what, offsets, expected] of cases) {
    it(`N61: is ${what}`, () => assert.equal(agreedOf(offsets), expected));
  }

  it("N61: is never above the true median, and no more than the tolerance below it", async () => {
    const offset = fc.oneof(fc.integer({ min: 0, max: 9_000 }), fc.constantFrom(-YEAR_MS, YEAR_MS));
    await fc.assert(
      fc.property(
        fc.array(fc.tuple(offset, fc.boolean()), { minLength: 1, maxLength: 7 }),
        (voters) => {
          const heard = voters.map(([value, answers], place) =>
            answers || place === 0 ? value : undefined,
          );
          const agreed = agreedOf(heard);
          if (agreed === undefined) return;
          const all = voters.map(([value]) => value).sort((a, b) => a - b);
          const median = all[Math.floor((all.length - 1) / 2)] ?? 0;
          assert.ok(agreed <= median && agreed >= median - CLOCK_TOLERANCE_MS);
        },
      ),
    );
  });

  it("N61: needs both sets of voters while they change", () => {
    assert.equal(agreedOf([20, 20, 20], ["a"]), 20);
    assert.equal(agreedOf([20, 20, 20], ["x", "y", "z"]), undefined);
  });

  it("N61: forgets what was not heard for long, as the clock may have been set since", () => {
    const clocks = new VoterClocks();
    clocks.heard("b", 10, 0, 0);
    const agreed = (nowMs: number) =>
      clocks.agreed({ voters: ["a", "b"], outgoing: [] }, "a", exactly(10), nowMs);
    assert.equal(agreed(CLOCK_FRESH_MS)?.lowMs, 10);
    assert.equal(agreed(CLOCK_FRESH_MS + 1), undefined);
  });
});

test("N60: an error is told beyond the tolerance only, and never larger than is certain", () => {
  const agreed = { lowMs: 0, highMs: 900 };
  assert.equal(clockErrorMs(exactly(CLOCK_TOLERANCE_MS + 900), agreed), 0);
  assert.equal(clockErrorMs(exactly(CLOCK_TOLERANCE_MS + 901), agreed), CLOCK_TOLERANCE_MS + 1);
  assert.equal(clockErrorMs(exactly(-CLOCK_TOLERANCE_MS), agreed), 0);
  assert.equal(clockErrorMs(exactly(-CLOCK_TOLERANCE_MS - 1), agreed), -CLOCK_TOLERANCE_MS - 1);
});
