import assert from "node:assert/strict";
import { globSync, readFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { test } from "node:test";

const ROOT = resolve(import.meta.dirname, "../..");

test("no message proposes a recovery in words of its own", () => {
  const naming = globSync("packages/*/src/**/*.{ts,tsx}", { cwd: ROOT, exclude: ["**/*.test.ts"] })
    .filter((path) => readFileSync(join(ROOT, path), "utf8").includes("caucus recover"))
    .toSorted((a, b) => a.localeCompare(b));
  assert.deepEqual(naming, [
    "packages/base/src/recovery-advice.ts",
    "packages/cli/src/commands/backup/recover-command.ts",
    // This one tells how to undo a recovery that was interrupted.
    "packages/storage/src/interrupted-staging.ts",
  ]);
});
