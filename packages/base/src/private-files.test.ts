import assert from "node:assert/strict";
import { mkdtemp, readdir, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { makeDirectory } from "./private-files.ts";

test("a directory is made even if somebody else makes its parent at the same time", async (t) => {
  const root = await mkdtemp(join(tmpdir(), "caucus-files-"));
  t.after(() => rm(root, { recursive: true }));
  for (let round = 0; round < 50; round++) {
    const parent = join(root, `${round}`);
    await Promise.all([makeDirectory(join(parent, "node")), makeDirectory(parent)]);
    assert.deepEqual(await readdir(parent), ["node"]);
  }
});
