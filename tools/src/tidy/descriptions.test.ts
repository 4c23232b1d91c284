import assert from "node:assert/strict";
import { test } from "node:test";
import { descriptions } from "./descriptions.ts";
import { Repository } from "./repository.ts";

const LONG = "\n".repeat(101);

function problemsOf(path: string, text: string): number {
  return descriptions(Repository.of({ [path]: text })).length;
}

test("a long file needs a doc comment at its start or at its namesake", () => {
  const path = "packages/node/src/requests/read-path.ts";
  assert.equal(problemsOf(path, `const a = 1;${LONG}`), 1);
  assert.equal(problemsOf(path, `/** Reads. */\nconst a = 1;${LONG}`), 0);
  assert.equal(problemsOf(path, `const a = 1;\n/** Reads. */\nexport class ReadPath {}${LONG}`), 0);
  assert.equal(problemsOf(path, `const a = 1;\n/** Other. */\nexport class Other {}${LONG}`), 1);
});

test("short files and tests need none, but no file begins with //", () => {
  assert.equal(problemsOf("a/b.ts", "const a = 1;\n"), 0);
  assert.equal(problemsOf("a/b.test.ts", `const a = 1;${LONG}`), 0);
  assert.equal(problemsOf("a/b.test.ts", "// Tests.\n"), 1);
  assert.equal(problemsOf("a/b.mjs", "#!/usr/bin/env node\n// Runs.\n"), 1);
});
