import assert from "node:assert/strict";
import { test } from "node:test";
import { FILES } from "../src/files.ts";
import { ALERTS } from "../src/grafana/alerts.ts";
import { textOf } from "./programs.ts";

test("the generated files are current", () => {
  for (const [path, text] of FILES) assert.ok(textOf(path) === text, `npm run fix writes ${path}`);
});

test("each alert has an entry in the runbook, and a test in which it fires", () => {
  const names = ALERTS.map(({ name }) => name);
  const entries = textOf("docs/operating/runbook.md").split("\n## ").slice(1);
  assert.deepEqual(
    entries.map((entry) => entry.split("\n")[0]),
    names,
  );
  for (const entry of entries) assert.match(entry, /\*\*Look at\*\*.+\*\*Do:\*\*/s);
  const tested = textOf("deploy/test/alerts.long.test.ts").match(/(?<=")Caucus\w+/g);
  assert.deepEqual(new Set(tested), new Set(names));
});
