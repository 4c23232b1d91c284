import assert from "node:assert/strict";
import { ChildProcess, spawn } from "node:child_process";
import { existsSync, readdirSync, writeFileSync } from "node:fs";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { eventually } from "@caucus/base/testing";
import { createClient, nodeTransport } from "@caucus/client";
import { createSecret } from "@caucus/security";
import { startCluster, startNode } from "../src/index.ts";
import { gone, isAlive, startProgram } from "../testing/caucus-process.ts";
import { runCommand } from "../testing/run-command.ts";

test("a secured cluster outlasts its leader, which comes back with its data", async (t) => {
  const secretFile = join(await folderOf(t), "secret");
  writeFileSync(secretFile, createSecret().reveal(), { mode: 0o600 });
  const logged = new Set();
  await using cluster = await startCluster({
    size: 3,
    secretFile,
    onLog: (_, id) => logged.add(id),
  });
  await cluster.client.write("k", "v");
  assert.throws(() => cluster.credentials, /needs startCluster/);
  assert.equal({ ...cluster }.nodes.length, 3);
  const first = await cluster.leader();
  await first.kill();
  assert.deepEqual([first.pid, (await first.ended).signal], [undefined, "SIGKILL"]);
  await assert.rejects(first.ready(), /has ended: signal SIGKILL/);
  assert.notEqual(await cluster.leader(), first);
  await first.restart();
  await first.ready();
  assert.equal((await first.client.get("k"))?.value, "v");
  const frozen = await cluster.leader();
  process.kill(frozen.pid ?? assert.fail(), "SIGSTOP");
  assert.notEqual(await cluster.leader({ timeoutMs: 30_000 }), frozen);
  const pids = cluster.nodes.map(({ pid }) => pid ?? assert.fail("a node is down"));
  await cluster.stop();
  assert.deepEqual([pids.filter(isAlive), [...logged].sort()], [[], [1, 2, 3]]);
  await assert.rejects(first.restart(), /stopped for good/);
});

test("secure refuses a client without the token, and a node joins by the cluster's endpoints", async () => {
  await using cluster = await startCluster({ secure: true, storage: "memory" });
  const {
    credentials: { ca, secretFile, token },
    endpoints,
    nodes,
  } = cluster;
  const access = { endpoints: [`https://${nodes[0].address}`], transport: nodeTransport({ ca }) };
  await assert.rejects(createClient(access).get("k"), { code: "unauthenticated" });
  await createClient({ ...access, token }).write("k", "v");
  await using node = await startNode({
    id: 2,
    join: endpoints,
    seed: endpoints,
    secretFile,
    storage: "memory",
  });
  await node.ready();
  assert.equal((await node.client.get("k"))?.value, "v");
  await using agent = await startNode({ seed: endpoints, secretFile });
  await agent.ready();
  assert.equal((await cluster.client.auth.listTokens()).length, 1);
  assert.equal((await agent.client.get("k"))?.value, "v");
  await cluster.stop();
  assert.equal(existsSync(secretFile), false);
});

test("a wrong option, or a node that can't start, rejects with its cause", async () => {
  for (const [options, message] of [
    [{ size: 0 }, /size must be an integer from 1 to 9/],
    [{ listen: "127.0.0.1:1" }, /listen must be left to the cluster/],
    [{ conf: "a.toml" }, /"conf" is no option here/],
    [{ nodeMeta: { a: "b" } }, /a list of texts/],
    [{ logLevl: "warn" }, /did you mean logLevel/],
    [{ size: 2, storage: "paper" }, /^storage must be .*rocksdb/],
    [{ nodes: 3 }, /^"nodes" is no option here; there are size, /],
    [{ timeoutMs: "30s" }, /timeoutMs must be a number/],
    [{ onLog: true }, /onLog must be a function/],
    [{ secure: "yes" }, /secure must be true or false/],
    [{ secure: true, insecure: true }, /insecure must be left out with secure/],
    [{ tlsKeyFile: "key" }, /^node 1 can't start: (?!.*--).*tlsKeyFile/],
  ] as const)
    await assert.rejects(startCluster(options as object), { code: "invalid_argument", message });
  await assert.rejects(async () => (await startNode({ id: 1 })).stop(), /id needs dataDir/);
  await using node = await startNode({ id: 1, bootstrapExpect: 3, storage: "memory" });
  await assert.rejects(node.ready({ timeoutMs: 1 }), /node 1 was not ready within 1 ms: ./);
  await assert.rejects(node.ready({ timeoutMs: "30s" as never }), /timeoutMs must be a number/);
  await assert.rejects(startNode({ secure: true } as object), /startCluster takes it/);
  await assert.rejects(startNode({ listen: `${node.host}:${node.port}` }), /in use/);
});

test("neither a process nor a folder outlives a host that is killed, or a start that fails", async (t) => {
  const TMPDIR = await folderOf(t);
  const program = `import { startCluster, startNode } from "${new URL("../src/index.ts", import.meta.url)}";
    await startCluster({ heartbeatMs: -1 }).catch(() => {});
    const [frozen, down, inMemory] = await Promise.all([startNode(), startNode(), startNode({ storage: "memory" })]);
    process.kill(frozen.pid, "SIGSTOP");
    await down.kill();
    console.log("pids " + [frozen.pid, inMemory.pid]);`;
  await using host = startProgram(process.execPath, ["--input-type=module", "--eval", program], {
    TMPDIR,
  });
  const [, ...pids] = await host.saw(/pids (\d+),(\d+)\n/);
  assert.equal(readdirSync(TMPDIR).length, 2);
  host.child.kill("SIGKILL");
  await gone(pids.map(Number));
  await eventually("the folders are gone", () => readdirSync(TMPDIR).length === 0);
});

test("under fake timers, a node starts, and the client reuses connections and keeps its lease", async (t) => {
  t.mock.timers.enable();
  await using cluster = await startCluster();
  const lease = await cluster.client.lease({ ttlMs: 60_000 });
  t.mock.timers.tick(3_600_000);
  for (const value of ["a", "b"]) await cluster.client.write("k", value, { lease });
  assert.deepEqual([lease.isAlive, (await cluster.client.get("k"))?.value], [true, "b"]);
  await lease.revoke();
});

test("on a terminal, members calls an agent an agent, and shows only a service that was chosen", async () => {
  await using member = await startNode();
  await member.ready();
  const shown = async () =>
    (await runCommand(["members", "--endpoint", member.endpoint], { isTTY: true })).out;
  assert.match(
    await shown(),
    /^ID +NAME +ADDRESS +ROLE +STATE +VERSION\n1 +node-1 +\S+ +voter \(leader\)/,
  );
  await using agent = await startNode({
    seed: [`${member.host}:${member.port}`],
    service: "storage",
    shard: 7,
  });
  const row = new RegExp(
    `^- +agent-127-0-0-1-${agent.port} +\\S+ +agent +live +\\S+ +storage, shard 7$`,
    "m",
  );
  await eventually("the agent is listed", async () => assert.match(await shown(), row));
});

test("an agent is ready only once a member answers it", async () => {
  await using member = await startNode();
  await member.kill();
  await using agent = await startNode({ seed: [`${member.host}:${member.port}`] });
  await assert.rejects(agent.ready({ timeoutMs: 0 }), /the agent was not ready/);
  await member.restart();
  await agent.ready();
  assert.equal((await fetch(`${agent.endpoint}/v1/kv/k`)).status, 404);
});

test("the timeout and the signal also end the wait for nodes that never listen", {
  timeout: 30_000,
}, async (t) => {
  const { env } = process;
  t.after(() => Object.assign(process, { env }));
  const hang = "Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 60000)";
  process.env = { ...env, NODE_OPTIONS: `--import=data:text/javascript,${encodeURI(hang)}` };
  await assert.rejects(startCluster({ timeoutMs: 100 }), /within 100 ms: not all nodes listen/);
  await assert.rejects(startNode({ timeoutMs: 100 }), /has not started within 100 ms/);
  await assert.rejects(startCluster({ signal: AbortSignal.timeout(100) }), {
    name: "TimeoutError",
  });
});

test("where signals can't be caught, as on Windows, a node is stopped in order without one", async (t) => {
  await using node = await startNode();
  const [{ platform }, kill] = [process, t.mock.method(ChildProcess.prototype, "kill")];
  Object.defineProperty(process, "platform", { value: "win32" });
  await node
    .kill("SIGTERM")
    .finally(() => Object.defineProperty(process, "platform", { value: platform }));
  assert.deepEqual([(await node.ended).code, kill.mock.callCount()], [0, 0]);
});

async function folderOf(t: TestContext): Promise<string> {
  const folder = await mkdtemp(join(tmpdir(), "caucus-host-"));
  t.after(() => rm(folder, { recursive: true }));
  return folder;
}

test("after Ctrl+C, a node serves its application's clean-up, and ends with that application", async () => {
  const program = `const { startNode } = await import("${new URL("../src/index.ts", import.meta.url)}");
    const node = await startNode({ storage: "memory" });
    await node.ready();
    process.once("SIGINT", async () => {
      for (let count = 0; count < 20; count++) await node.client.write("state", "saved");
      console.log("cleaned up");
    });
    console.log("node", node.pid);`;
  const host = spawn(process.execPath, ["--input-type=module", "--eval", program], {
    detached: true,
  });
  try {
    let printed = "";
    host.stdout.on("data", (text) => {
      printed += text;
    });
    const pid = await eventually(
      "the node",
      () => Number(/node (\d+)/.exec(printed)?.[1]) || false,
    );
    // A terminal signals the whole process group.
    process.kill(-(host.pid ?? assert.fail()), "SIGINT");
    await eventually(
      "the application exits by itself",
      () => host.exitCode !== null && host.stdout.closed,
    );
    assert.deepEqual([host.exitCode, printed.includes("cleaned up")], [0, true]);
    await gone([pid]);
  } finally {
    host.kill("SIGKILL");
  }
});
