import assert from "node:assert/strict";
import { mkdtempDisposableSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, it } from "node:test";
import { eventually, freePortRow } from "@caucus/base/testing";
import { EXIT_CODES } from "@caucus/cli-base";
import { SAME_REQUEST_MS } from "@caucus/cli-base/process";
import { CAUCUS_BIN, gone, isAlive, startCaucus, startProgram } from "../testing/caucus-process.ts";
import { nodePidsOf, portFlags, startDemo } from "./demo-process.ts";

/** Simulates a platform for which the RocksDB binding has no build. */
const BLOCK_ROCKSDB = `
const { Module } = require("node:module");
const load = Module._load;
Module._load = function (request, ...rest) {
  if (request.startsWith("@nxtedition/rocksdb")) throw new Error("no build for this platform");
  return load.call(this, request, ...rest);
};
`;

describe("caucus demo", () => {
  it("uses LMDB where RocksDB has no build, and fails when no node is left", async () => {
    using temporary = mkdtempDisposableSync(join(tmpdir(), "caucus-test-"));
    const directory = temporary.path;
    const block = join(directory, "block-rocksdb.cjs");
    writeFileSync(block, BLOCK_ROCKSDB);
    const portBase = await freePortRow(6);
    await using started = startCaucus(["demo", ...portFlags(portBase)], {
      NODE_OPTIONS: `--require ${block}`,
    });
    await started.saw(/Ctrl\+C stops all nodes\.\n/);
    const cluster = await fetch(`http://127.0.0.1:${portBase}/api/cluster`);
    assert.match(await cluster.text(), /"storage":"lmdb"/);
    for (const pid of nodePidsOf(started)) process.kill(pid, "SIGKILL");
    assert.equal((await started.ended).code, EXIT_CODES.failure.code);
    assert.match(started.output().err, /^caucus: all nodes have ended\n$/);
  });
});

describe("nothing of caucus demo is left", { concurrency: false }, () => {
  it("takes its nodes with it when it is killed", async () => {
    const demo = await startDemo("--storage", "memory");
    await using started = demo.started;
    started.child.kill("SIGKILL");
    await gone(demo.nodePids);
    rmSync(demo.dataDir, { recursive: true, force: true });
  });

  it("stops when the shell that has started it is gone, as after a signal to npm", async () => {
    const ports = portFlags(await freePortRow(6)).join(" ");
    const line = `"$0" "$1" demo --storage memory ${ports}; true`;
    await using shell = startProgram("sh", ["-c", line, process.execPath, CAUCUS_BIN]);
    await shell.saw(/Ctrl\+C stops all nodes\.\n/);
    shell.child.kill("SIGTERM");
    // The demo keeps the shell's output pipe open, so this waits for the demo to end.
    await shell.ended;
    assert.match(shell.output().out, /demo \| stopping \(parent\)/);
    assert.deepEqual(nodePidsOf(shell).filter(isAlive), []);
  });

  it("reports a node that dies, and kills one that does not stop at the second Ctrl+C", async () => {
    const demo = await startDemo("--storage", "memory");
    await using started = demo.started;
    const [first = 0, stuck = 0, last = 0] = demo.nodePids;
    process.kill(first, "SIGKILL");
    await started.saw(/node 1 has ended \(signal SIGKILL\)/);
    assert.deepEqual([stuck, last].map(isAlive), [true, true]);
    process.kill(stuck, "SIGSTOP");
    started.child.kill("SIGINT");
    await started.saw(/stopping \(SIGINT\)/);
    // The demo had the first signal before it printed that. A third one could meet it when it is
    // exiting, and has no handler any more.
    const firstMs = performance.now();
    await eventually(
      "a signal to count again",
      () => performance.now() - firstMs > SAME_REQUEST_MS,
    );
    started.child.kill("SIGINT");
    await started.saw(/node 2 has ended \(signal SIGKILL\)/);
    assert.equal((await started.ended).code, EXIT_CODES.interrupted.code);
    assert.deepEqual(demo.nodePids.filter(isAlive), []);
  });
});
