import assert from "node:assert/strict";
import { test } from "node:test";
import { needs } from "@caucus/base/testing";
import { startProgram, temporaryDirectory, WRITER_PROGRAM } from "./child-process.ts";
import { killRounds } from "./kill-rounds.ts";

test(
  "S3, S13: after each of 6 SIGKILLs every acknowledged write is there, and no state ahead of its log",
  needs("rocksdb"),
  async (t) => {
    t.diagnostic(await killRounds("rocksdb", 6));
  },
);

test("a program that closes its storage ends by itself", async () => {
  const directory = await temporaryDirectory();
  const program = startProgram(process.execPath, [WRITER_PROGRAM, directory.path, "auto", "5"]);
  try {
    assert.equal(await program.ended, 0);
    assert.equal(program.lines.filter(({ kind }) => kind === "acked").length, 5);
  } finally {
    program.kill("SIGKILL");
    await directory.remove();
  }
});
