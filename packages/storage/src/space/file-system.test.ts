import assert from "node:assert/strict";
import { statfsSync } from "node:fs";
import { tmpdir } from "node:os";
import { test } from "node:test";
import { needs } from "@caucus/base/testing";
import { blockBytes } from "./file-system.ts";

const MIB = 1024 * 1024;

test(
  "blocks are counted in frsize, which the system is asked for if Node.js does not tell",
  needs("Linux", "stat"),
  async () => {
    assert.equal(await blockBytes(tmpdir(), { bsize: MIB, frsize: 512 }), 512);
    assert.equal(await blockBytes(tmpdir(), { bsize: MIB }), statfsSync(tmpdir()).bsize);
    assert.equal(await blockBytes("/no/such/path", { bsize: MIB }), MIB);
  },
);
