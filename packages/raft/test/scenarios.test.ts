import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { SCENARIOS, scenarioNames } from "./scenario/folder.ts";
import { play } from "./scenario/play.ts";

for (const name of scenarioNames()) {
  test(`scenarios/${name} tells what happens`, () => {
    const told = readFileSync(new URL(name, SCENARIOS), "utf8");
    assert.equal(
      play(told),
      told,
      "when the new text is right: npm run record-scenarios -w @caucus/raft",
    );
  });
}

test("a line that is no command is refused with its word", () => {
  assert.throws(
    () => play("> elekt 1"),
    /^Error: the command must be one of start, option.*, not "elekt"/,
  );
});
