/** What consumers see of restarts, deaths, restores and forged gossip, with real processes. */
import assert from "node:assert/strict";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { eventually, freePorts } from "@caucus/base/testing";
import { AgentProcess, ask, RegistryCluster, runCommand } from "@caucus/cli/testing";
import { createSecret } from "@caucus/security";
import { addDnsAgent, answersDuring } from "./dns-cluster.ts";

async function withTwoInstances(size: number) {
  const cluster = await RegistryCluster.start({ size, flags: ["--gossip-look-ms=0"] });
  try {
    const [a1, a2] = [await addDnsAgent(cluster, "a1"), await addDnsAgent(cluster, "a2")];
    await Promise.all([a1.register(1), a2.register(2)]);
    await Promise.all([a1.gives("1,2"), a2.gives("1,2")]);
    return { cluster, a1, a2, [Symbol.asyncDispose]: () => cluster[Symbol.asyncDispose]() };
  } catch (thrown) {
    await cluster[Symbol.asyncDispose]();
    throw thrown;
  }
}

async function indexAt(node: { apiAddress: string }): Promise<number> {
  const { body, status } = await ask(node, "/api/services/web?consistency=linearizable");
  assert.equal(status, 200);
  return Object(body).index;
}

test("V5: restarting an agent, and all members in turn, changes no answer and no index", async () => {
  await using setUp = await withTwoInstances(3);
  const { a1, a2, cluster } = setUp;
  const index = await indexAt(a1.process);
  const answers = await answersDuring(a1, async () => {
    await a2.process.kill("SIGTERM");
    await a2.process.start();
    const first = await answersDuring(a2, async () => void (await a2.gives("1,2")));
    assert.deepEqual(
      first.filter((answer) => answer !== "ESERVFAIL" && answer !== "1,2"),
      [],
    );
    for (const node of cluster.members.nodes) {
      await node.kill("SIGTERM");
      await node.start();
      await cluster.members.ready();
    }
  });
  assert.deepEqual(
    [answers, await eventually("the index", () => indexAt(a2.process))],
    [["1,2"], index],
  );
  await a2.tell(2, "critical");
  await a1.gives("1");
});

test("V4, V7: a killed agent leaves the answers, with members and without, and the history says why", async () => {
  await using setUp = await withTwoInstances(3);
  const { a1, a2, cluster } = setUp;
  await a2.process.kill();
  await a1.gives("1");
  const { body } = await ask(a1.process, "/api/registry/history?service=web&limit=1");
  assert.match(JSON.stringify(body), /"type":"down".*"node":"a2".*"reason":"it has fallen silent"/);
  await a2.process.start();
  await a1.gives("1,2");
  const answers = await answersDuring(a1, async () => {
    await Promise.all([...cluster.members.nodes, a2.process].map((node) => node.kill()));
    await a1.gives("1");
    await Promise.all(cluster.members.nodes.map((node) => node.start()));
    await eventually(
      "it is recorded",
      async () => Object((await ask(a1.process, "/api/services/web")).body).critical === 1,
    );
  });
  assert.deepEqual(new Set(answers), new Set(["1", "1,2"]));
});

test("an agent without a token works as before, and its gossip adds no instance", async () => {
  await using cluster = await RegistryCluster.start({
    secret: createSecret(),
    flags: ["--gossip-look-ms=0"],
  });
  const token = await cluster.token("all", "register,discover,read,write=*");
  const a1 = await addDnsAgent(cluster, "a1", ["--dns-role", "reader"]);
  await a1.register(1, token);
  const flags = a1.process.flags.slice(0, a1.process.flags.indexOf("--agent-token-file"));
  const forger = new AgentProcess("a3", `127.0.0.1:${await freePorts(1)}`, [
    ...flags,
    "--service",
    "storage",
  ]);
  cluster.agents.push(forger);
  await forger.start();
  const member = cluster.members.node(1);
  await eventually("gossip has it", async () =>
    /"a3".*storage/s.test(JSON.stringify((await ask(member, "/members")).body)),
  );
  const put = (path: string) =>
    fetch(`http://${forger.apiAddress}${path}`, {
      method: "PUT",
      body: "{}",
      headers: { authorization: `Bearer ${token}`, "content-type": "application/json" },
    });
  await eventually("it passes keys on", async () => (await put("/api/kv/k")).ok);
  assert.match(await (await put("/api/services/web/instances/w")).text(), /--agent-token-file/);
  assert.equal((await ask(member, "/api/registry/nodes/a3?consistency=linearizable")).status, 404);
  assert.deepEqual([await a1.ports("storage"), await a1.ports()], ["ENOTFOUND", "1"]);
});

test("K122: a restored cluster has the registry of its backup, and the agents go on with it", async () => {
  await using setUp = await withTwoInstances(1);
  const { a1, a2, cluster } = setUp;
  const old = cluster.members.node(1);
  const [file, dataDirectory] = ["backup", "restored"].map((name) =>
    join(dirname(old.dataDirectory), name),
  ) as [string, string];
  await cluster.caucus("backup", file);
  await a1.register(3);
  const index = await indexAt(a1.process);
  await old.kill();
  const restored = await runCommand(["restore", file, "--data-dir", dataDirectory]);
  assert.equal(restored.code, 0, restored.err);
  const { apiAddress, rpcAddress } = old;
  const member = await cluster.members.add({
    label: 1,
    apiAddress,
    rpcAddress,
    dataDirectory,
    flags: [],
  });
  await member.start();
  await Promise.all([a1.gives("1,2"), a2.gives("1,2")]);
  assert.ok((await eventually("the index", () => indexAt(member))) > index);
  await eventually("a2 runs its checks", () => a2.tell(2, "critical"));
  await a1.gives("1");
  assert.match(
    JSON.stringify((await ask(member, "/api/registry/history?service=web")).body),
    /"registered"/,
  );
});
