import assert from "node:assert/strict";
import fs from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { test } from "node:test";
import { withInodes } from "./inodes.ts";

test("the error of a full disk names inodes if the file system has none left", (t) => {
  const full = Object.assign(new Error("no space left"), { code: "ENOSPC" });
  const found = { files: 100, ffree: 0 };
  t.mock.method(fs, "statfsSync", () => found);
  syncBuiltinESMExports();
  assert.match(String(withInodes("/data", full)), /no space left .only 0 inodes are free/);
  // Some file systems do not count their inodes.
  found.files = 0;
  assert.equal(withInodes("/data", full), full);
});
