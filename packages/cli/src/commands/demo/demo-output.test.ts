import assert from "node:assert/strict";
import { test } from "node:test";
import { commandAsStarted } from "./demo-output.ts";

test("the demo suggests the command in the way that it was started", () => {
  assert.equal(commandAsStarted("/usr/local/bin/caucus", {}), "caucus");
  assert.equal(commandAsStarted("/my files/bin/caucus.js", {}), "node '/my files/bin/caucus.js'");
  assert.equal(commandAsStarted("/app/bin/caucus.js", { npm_command: "start" }), "npx caucus");
});
