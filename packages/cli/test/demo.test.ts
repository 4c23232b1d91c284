import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { existsSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, it, type TestContext } from "node:test";
import { promisify } from "node:util";
import { holdsSecret } from "@caucus/base";
import { close, eventually, freePortRow, listen } from "@caucus/base/testing";
import { createClient } from "@caucus/client";
import { EXIT_CODES } from "../src/framework/command/exit-codes.ts";
import { SAME_REQUEST_MS } from "../src/framework/stop-signal.ts";
import {
  CAUCUS_BIN,
  type CaucusProcess,
  gone,
  isAlive,
  startCaucus,
  startProgram,
} from "../testing/caucus-process.ts";
import { installed } from "../testing/installed.ts";
import { runCommand } from "./run-command.ts";

const run = promisify(execFile);

interface Demo {
  readonly portBase: number;
  readonly started: CaucusProcess;
  readonly nodePids: readonly number[];
  readonly dataDir: string;
  readonly curlLines: readonly string[];
}

/** Starts a demo and waits until it has printed what to try. */
async function startDemo(...argv: readonly string[]): Promise<Demo> {
  const portBase = await freePortRow(6);
  // The demo must ignore settings that are meant for the user's own node.
  const environment = { CAUCUS_CONF: "/no/such/file.toml", CAUCUS_ID: "9" };
  const started = startCaucus(["demo", ...portFlags(portBase), ...argv], environment);
  try {
    await started.saw(/Ctrl\+C stops all nodes\.\n/);
  } catch (error) {
    await started[Symbol.asyncDispose]();
    throw error;
  }
  const { out } = started.output();
  return {
    portBase,
    started,
    nodePids: nodePidsOf(started),
    dataDir: /^Data: (.*)$/m.exec(out)?.[1] ?? assert.fail("no data directory is named"),
    curlLines: [...out.matchAll(/^ {2}(curl .*)$/gm)].map(([, line]) => line ?? ""),
  };
}

/** For six ports in a row. */
function portFlags(first: number): string[] {
  return [`--port-base=${first}`, `--etcd-port-base=${first + 3}`];
}

/** Runs the line for etcdctl as printed. */
async function assertEtcdctlReads(t: TestContext, started: CaucusProcess): Promise<void> {
  const [, line] = /^ {2}(.*etcdctl .*)$/m.exec(started.output().out) ?? assert.fail("no line");
  if (installed("etcdctl") === undefined)
    t.diagnostic("etcdctl is not installed, so it is not run");
  else assert.equal(await shell(line), "hello\nworld\n");
}

function nodePidsOf(started: CaucusProcess): readonly number[] {
  const { out } = started.output();
  const pids = [...out.matchAll(/^ {2}node \d .* pid (\d+)$/gm)].map(([, pid]) => Number(pid));
  assert.equal(pids.length, 3);
  return pids;
}

describe("caucus demo", { concurrency: false }, () => {
  it("prints curl lines that work as printed, and leaves nothing after Ctrl+C", async (t) => {
    const demo = await startDemo();
    await using started = demo.started;
    const [write, consistentRead, read, cluster, ...more] = demo.curlLines;
    assert.deepEqual(more, []);
    assert.match(await shell(write), /"success":true/);
    assert.match(await shell(consistentRead), /"value":"world"/);
    // A local read may lag for a moment, but the printed command works immediately.
    assert.match(await shell(read), /"key":"hello"/);
    await eventually("world", async () => /"world"/.test(await shell(read)));
    assert.match(await shell(cluster), /"members":\[\{.*"role":"voter"/);
    await assertEtcdctlReads(t, started);
    await servesClient(demo.portBase);
    await showsStatus(demo.portBase);
    const revived = await revives(demo);

    assert.ok(existsSync(demo.dataDir));
    started.child.kill("SIGINT");
    assert.deepEqual(await started.ended, { code: 0, signal: null });
    assert.deepEqual([...demo.nodePids, revived].filter(isAlive), []);
    assert.ok(!existsSync(demo.dataDir), "the temporary directory is removed");
    assert.equal(started.output().err, "");
  });

  it("prints lines that work with --secure, but no token", async (t) => {
    const demo = await startDemo("--secure");
    await using started = demo.started;
    const [write, read, , , anonymous] = demo.curlLines;
    assert.match(await shell(write), /"success":true/);
    assert.match(await shell(read), /"value":"world"/);
    assert.match(await shell(anonymous), /"status":401/);
    await assertEtcdctlReads(t, started);
    const [get, list] = started.printed().match(/(?<=npx caucus ).*/g) ?? [];
    assert.match((await runCommand(`${get}`.split(" "))).out, /^world/);
    assert.match((await runCommand(`${list}`.split(" "))).out, / demo +admin /);
    started.child.kill("SIGINT");
    assert.deepEqual(await started.ended, { code: 0, signal: null });
    assert.ok(!holdsSecret(started.printed()) && !existsSync(demo.dataDir));
  });

  it("uses LMDB where RocksDB has no build, and fails when no node is left", async () => {
    const directory = mkdtempSync(join(tmpdir(), "caucus-test-"));
    try {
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
    } finally {
      rmSync(directory, { recursive: true });
    }
  });

  it("names a taken port and the option to change it, and starts nothing", async () => {
    const portBase = await freePortRow(3);
    const taken = await listen(portBase + 1);
    try {
      await using started = startCaucus(["demo", "--port-base", String(portBase)]);
      assert.equal((await started.ended).code, EXIT_CODES.addressInUse.code);
      assert.deepEqual(started.output(), {
        out: "",
        err: `caucus: 127.0.0.1:${portBase + 1} is in use by another program; choose 3 others with --port-base (now ${portBase})\n`,
      });
    } finally {
      await close(taken);
    }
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

/** Simulates a platform for which the RocksDB binding has no build. */
const BLOCK_ROCKSDB = `
const { Module } = require("node:module");
const load = Module._load;
Module._load = function (request, ...rest) {
  if (request.startsWith("@nxtedition/rocksdb")) throw new Error("no build for this platform");
  return load.call(this, request, ...rest);
};
`;

/** Runs a line exactly as printed. */
async function shell(line: string | undefined): Promise<string> {
  const { stdout } = await run("sh", ["-c", line ?? "exit 1"]);
  return stdout;
}

/**
 * Kills node 1, runs the command that the demo prints to start it again, and returns its new
 * process id.
 */
async function revives({ nodePids: [first = 0], portBase, started }: Demo): Promise<number> {
  process.kill(first, "SIGKILL");
  await started.saw(/node 1 has ended \(signal SIGKILL\)\n.*to start it again: kill .*\n/);
  const { out } = started.output();
  await shell(/to start it again: (kill -USR2 \d+)$/m.exec(out)?.[1]);
  await started.saw(/node 1 is starting again, pid \d+\n/);
  const client = createClient({ endpoints: [`http://127.0.0.1:${portBase}`], timeoutMs: 30_000 });
  assert.equal((await client.get("hello"))?.value, "world");
  return Number(/node 1 is starting again, pid (\d+)/.exec(started.output().out)?.[1]);
}

async function servesClient(portBase: number): Promise<void> {
  const endpoints = [0, 1, 2].map((index) => `http://127.0.0.1:${portBase + index}`);
  const [first = "", second = ""] = endpoints;
  const key = "a/b ../é😀";
  const { revision } = await createClient({ endpoints: [first] }).write(key, "1");
  const client = createClient({ endpoints: [second] });
  const found = await client.get(key);
  assert.deepEqual([found?.value, found?.modRevision, found?.version], ["1", revision, 1]);
  assert.equal((await client.delete(key)).deleted, true);
  assert.equal(await createClient({ endpoints }).get(key), undefined);
}

async function showsStatus(portBase: number): Promise<void> {
  await using readable = startCaucus(["status", "--endpoint", `127.0.0.1:${portBase + 2}`]);
  assert.equal((await readable.ended).code, 0);
  const { out } = readable.output();
  assert.match(out, /^cluster \S+, leader node [123], term \d+, revision \d+\n/);
  assert.equal(out.match(/^[123] .* voter +(leader|follower) /gm)?.length, 3, out);

  await using json = startCaucus(["status", "--json", "--endpoint", `127.0.0.1:${portBase}`]);
  await json.ended;
  const parsed = JSON.parse(json.output().out) as { nodes: readonly { role: string }[] };
  assert.equal(parsed.nodes.filter((node) => node.role === "leader").length, 1);
}
