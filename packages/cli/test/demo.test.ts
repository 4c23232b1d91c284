import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { Resolver } from "node:dns/promises";
import { existsSync } from "node:fs";
import { describe, it, type TestContext } from "node:test";
import { promisify } from "node:util";
import { holdsSecret } from "@caucus/base";
import { close, eventually, freePortRow, installed, listen, needs } from "@caucus/base/testing";
import { EXIT_CODES } from "@caucus/cli-base";
import { createClient } from "@caucus/client";
import { type CaucusProcess, isAlive, startCaucus } from "../testing/caucus-process.ts";
import { runCommand } from "../testing/run-command.ts";
import { type Demo, startDemo } from "./demo-process.ts";

const run = promisify(execFile);

/** Runs the line for etcdctl as printed. */
async function assertEtcdctlReads(t: TestContext, started: CaucusProcess): Promise<void> {
  const [, line] = /^ {2}(.*etcdctl .*)$/m.exec(started.output().out) ?? assert.fail("no line");
  if (installed("etcdctl") === undefined)
    t.diagnostic("etcdctl is not installed, so it is not run");
  else assert.equal(await shell(line), "hello\nworld\n");
}

/** Runs the line that registers, and asks what the line for dig asks. */
async function assertDnsFinds(started: CaucusProcess, register: string | undefined): Promise<void> {
  assert.match(await shell(register), /"node":"node-1"/);
  const [, host, port, name = ""] =
    /^ {2}dig @(\S+) -p (\d+) \+short (\S+) SRV$/m.exec(started.output().out) ?? [];
  const resolver = new Resolver();
  resolver.setServers([`${host}:${port}`]);
  const found = await eventually("DNS has it", () => resolver.resolveSrv(name));
  assert.deepEqual(
    found.map((each) => `${each.name}:${each.port}`),
    ["node-1.node.dc1.consul:8080"],
  );
}

describe("caucus demo", { concurrency: false }, () => {
  it(
    "prints curl lines that work as printed, and leaves nothing after Ctrl+C",
    needs("curl"),
    async (t) => {
      const demo = await startDemo();
      await using started = demo.started;
      const [write, consistentRead, read, cluster, register, ...more] = demo.curlLines;
      assert.deepEqual(more, []);
      assert.doesNotMatch(started.output().out, /INFO.*The cluster is ready/s);
      const warnings = started.output().out.match(/(?<= WARN: ).*/g) ?? [];
      assert.ok(warnings.filter((text) => text.startsWith("Node.js")).length <= 1, `${warnings}`);
      assert.match(await shell(write), /"success":true/);
      assert.match(await shell(consistentRead), /"value":"world"/);
      // A local read may lag for a moment, but the printed command works immediately.
      assert.match(await shell(read), /"key":"hello"/);
      await eventually("world", async () => /"world"/.test(await shell(read)));
      assert.match(await shell(cluster), /"members":\[\{.*"role":"voter"/);
      await assertEtcdctlReads(t, started);
      await assertDnsFinds(started, register);
      await servesClient(demo.portBase);
      await showsStatus(demo.portBase);
      const revived = await revives(demo);

      assert.ok(existsSync(demo.dataDir));
      started.child.kill("SIGINT");
      assert.deepEqual(await started.ended, { code: 0, signal: null });
      assert.deepEqual([...demo.nodePids, revived].filter(isAlive), []);
      assert.ok(!existsSync(demo.dataDir), "the temporary directory is removed");
      assert.equal(started.output().err, "");
    },
  );

  it("prints lines that work with --secure, but no token", needs("curl"), async (t) => {
    const demo = await startDemo("--secure");
    await using started = demo.started;
    const [write, read, , , register, anonymous] = demo.curlLines;
    assert.match(await shell(write), /"success":true/);
    assert.match(await shell(read), /"value":"world"/);
    assert.match(await shell(anonymous), /"status":401/);
    await assertEtcdctlReads(t, started);
    await assertDnsFinds(started, register);
    const [get, list] =
      started.printed().match(/(?<=^ {2}(npx caucus|node .*caucus\.js'?) ).*/gm) ?? [];
    assert.match((await runCommand(`${get}`.split(" "))).out, /^world/);
    assert.match((await runCommand(`${list}`.split(" "))).out, / demo +admin /);
    started.child.kill("SIGINT");
    assert.deepEqual(await started.ended, { code: 0, signal: null });
    assert.ok(!holdsSecret(started.printed()) && !existsSync(demo.dataDir));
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
