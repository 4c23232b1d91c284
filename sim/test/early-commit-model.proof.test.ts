/** Searches the model of the early commits: as it is, and without each of its conditions. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { needs } from "@caucus/base/testing";
import { MODEL, REMOVALS } from "./early-commit-removals.ts";
import { type SearchOptions, search } from "./spin.ts";

const SPIN = needs("spin", "gcc");

/** The removals use these bounds too, which shows that this search can find their faults. */
const LARGE = { TERMS: 3, ENTRIES: 3, EVERY_READ: false };
const MORE_TERMS = { TERMS: 3, ENTRIES: 2, EVERY_READ: true };
const MORE_ENTRIES = { TERMS: 2, ENTRIES: 3, EVERY_READ: true };

/** A model that has lost a step would pass with few states. Each complete search here has more than this. */
const STATES_MIN = 500_000;

/** Returns the number of states. Fails unless the search was complete and found nothing. */
async function assertHolds(options: Omit<SearchOptions, "model">): Promise<number> {
  const outcome = await search({ model: MODEL, ...options });
  assert.ok(outcome.kind === "holds", JSON.stringify(outcome));
  assert.ok(outcome.states > STATES_MIN, `only ${outcome.states} states`);
  return outcome.states;
}

async function searchAll(context: TestContext, macros: SearchOptions["macros"]): Promise<void> {
  context.diagnostic(`${await assertHolds({ macros })} states`);
}

for (const macros of [MORE_TERMS, MORE_ENTRIES, LARGE]) {
  const reads = macros.EVERY_READ ? "every read" : "the reads that could be stale";
  const bounds = `${macros.TERMS} terms, ${macros.ENTRIES} entries and ${reads}`;
  test(`R50, R51, R52, R53: the model holds with ${bounds}`, SPIN, (context) =>
    searchAll(context, macros),
  );
}

for (const [REMOVED, removal] of Object.entries(REMOVALS)) {
  if (removal.kind === "harmless") {
    test(`the model still holds without ${REMOVED}`, SPIN, (context) =>
      searchAll(context, { ...MORE_TERMS, REMOVED }),
    );
    continue;
  }
  test(`the model violates ${removal.violates} without ${REMOVED}`, SPIN, async () => {
    const outcome = await search({
      model: MODEL,
      macros: { ...LARGE, REMOVED },
      isOptimized: false,
    });
    assert.deepEqual(outcome, { kind: "violated", assertion: removal.violates });
  });
}

for (const [what, limit, reason] of [
  ["runs out of memory", { megabytesMax: 150 }, /"reason":"memory"/],
  ["is cut off at a depth", { depthMax: 10 }, /"reason":"depth"/],
  // On a busy machine, the signal can end the program before it is ready to print anything.
  ["is interrupted", { timeoutMs: 1_000 }, /"reason":"(interrupted|unexpected output)/],
] as const) {
  test(`a search that ${what} fails`, SPIN, () =>
    assert.rejects(assertHolds({ macros: LARGE, isOptimized: false, ...limit }), reason),
  );
}

test("a removal that the model does not know is refused", SPIN, () =>
  assert.rejects(search({ model: MODEL, macros: { REMOVED: "no_such" } }), /refuses.*no_such/s),
);
