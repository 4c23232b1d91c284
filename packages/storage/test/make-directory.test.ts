import assert from "node:assert/strict";
import { readdir } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { makeDirectory } from "../src/atomic-file.ts";
import { temporaryDirectory } from "./child-process.ts";

test("a directory is made even if somebody else makes its parent at the same time", async (t) => {
  const root = await temporaryDirectory();
  t.after(root.remove);
  for (let round = 0; round < 50; round++) {
    const parent = join(root.path, `${round}`);
    await Promise.all([makeDirectory(join(parent, "node")), makeDirectory(parent)]);
    assert.deepEqual(await readdir(parent), ["node"]);
  }
});
