import assert from "node:assert/strict";
import { test } from "node:test";
import { commandAsStarted, createDemoOutput } from "./demo-output.ts";

test("the demo suggests the command in the way that it was started", () => {
  assert.equal(commandAsStarted("/usr/local/bin/caucus", {}), "caucus");
  assert.equal(commandAsStarted("/my files/bin/caucus.js", {}), "node '/my files/bin/caucus.js'");
  assert.equal(commandAsStarted("/app/bin/caucus.js", { npm_command: "start" }), "npx caucus");
  const ofDownload = "/my files/lib/node_modules/@caucus/cli/bin/caucus.js";
  assert.equal(commandAsStarted(ofDownload, {}), "'/my files/bin/caucus'");
});

type Logged = readonly [label: number, message: string, second?: number, level?: number];

/** The prefix and the message of each line that the demo shows. */
function shownOf(lines: readonly Logged[], isQuiet = true): string[] {
  const shown: string[] = [];
  const write = (text: string): void => void shown.push(text.replace(/\|.*: /, "").trim());
  const output = createDemoOutput({ write }, "1", isQuiet);
  for (const [label, msg, second = 0, level = 40] of lines)
    output.nodeLine(label, JSON.stringify({ level, time: new Date(second * 1000), msg }));
  return shown;
}

test("a warning that several nodes give is shown once, except for debugging", () => {
  const lines: Logged[] = [
    [2, "old"],
    [1, "old", 1],
    [1, "full", 2],
    [3, "old", 3],
  ];
  assert.deepEqual(shownOf(lines), ["n2 old", "n1 full"]);
  assert.equal(shownOf(lines, false).length, 4);
});

test("a warning is shown again if the same node repeats it, or another gives it much later", () => {
  assert.deepEqual(
    shownOf([
      [1, "slow"],
      [1, "slow", 1],
      [2, "slow", 61],
    ]),
    ["n1 slow", "n1 slow", "n2 slow"],
  );
});

test("each node's errors are shown", () => {
  assert.deepEqual(
    shownOf([
      [1, "broken", 0, 50],
      [2, "broken", 0, 50],
    ]),
    ["n1 broken", "n2 broken"],
  );
});
