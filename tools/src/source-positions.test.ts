import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { withSourcePositions } from "./source-positions.ts";

const lineIn = (url: URL): number =>
  readFileSync(url, "utf8")
    .split("\n")
    .findIndex((line) => line.startsWith("test(")) + 1;

test("a position in a compiled file becomes that in its source, and others stay", () => {
  const compiled = new URL(import.meta.url);
  const source = new URL("../../src/source-positions.test.ts", compiled);
  assert.notEqual(lineIn(compiled), lineIn(source));
  const text = withSourcePositions(`at f (${compiled}:${lineIn(compiled)}:1)`);
  assert.ok(text.endsWith(`source-positions.test.ts:${lineIn(source)}:1)`), text);
  assert.equal(withSourcePositions("at file:///no/map.js:1:2"), "at file:///no/map.js:1:2");
});
