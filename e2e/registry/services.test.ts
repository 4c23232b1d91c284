/** The client and `caucus service`, with a real member and a real agent. */
import assert from "node:assert/strict";
import { writeFile } from "node:fs/promises";
import { after, before, test } from "node:test";
import { eventually } from "@caucus/base/testing";
import {
  type AgentProcess,
  ask,
  gone,
  type Ran,
  RegistryCluster,
  runCommand,
  startCaucus,
} from "@caucus/cli/testing";
import { type Client, createClient, webTransport } from "@caucus/client";

let cluster: RegistryCluster;
let agent: AgentProcess;
let client: Client;
before(async () => {
  cluster = await RegistryCluster.start();
  const conf = `${cluster.members.secretFile}.toml`;
  const check = `[[services.checks]]\ntcp = "${cluster.members.node(1).apiAddress}"`;
  await writeFile(
    conf,
    `[[services]]\nname = "filed"\nport = 5432\nmeta = { myKey = "v" }\n${check}`,
  );
  agent = await cluster.addAgent("one", ["--conf", conf, "--service", "storage"]);
  client = createClient({ endpoints: [`http://${agent.apiAddress}`] });
  await eventually("the agent", async () => (await client.discover("filed")).length === 1);
});
after(() => cluster[Symbol.asyncDispose]());

function service(line: string, ...more: readonly string[]): Promise<Ran> {
  return runCommand(["service", ...line.split(" "), "--endpoint", agent.apiAddress, ...more]);
}

const statusesOf = async (name: string): Promise<string> =>
  (await client.services.show(name)).instances.map(({ status }) => status).join();
const becomes = (name: string, statuses: string) =>
  eventually(`${name}: ${statuses}`, async () => assert.equal(await statusesOf(name), statuses));

test("the services of the file, of --service and of /update_service are in the registry", async () => {
  const [filed] = JSON.parse((await service("show filed --json")).out).instances;
  assert.deepEqual(
    [filed.node, filed.port, filed.meta, filed.declared, filed.node_down],
    ["one", 5432, { myKey: "v" }, true, false],
  );
  await becomes("storage", "passing");
  assert.equal(
    (await ask(agent, "/update_service?service_type=searcher&host=127.0.0.1:7000")).status,
    200,
  );
  await becomes("searcher", "passing");
  const [announced] = await client.discover("searcher");
  assert.deepEqual([announced?.node, announced?.port], ["one", 7000]);
  assert.equal(await statusesOf("storage"), "");
  assert.match(JSON.stringify((await ask(agent, "/members")).body), /searcher/i);
});

test("a registration outlives its time to live, comes back if it is removed, and goes when disposed", async () => {
  {
    await using instance = await client.register("kept", { port: 80, ttlMs: 1_000 });
    assert.deepEqual(
      [instance.node, instance.address, await statusesOf("kept")],
      ["one", "127.0.0.1", "passing"],
    );
    await client.services.register("clock", { checks: [{ ttlMs: 1_100, status: "passing" }] });
    await becomes("clock", "critical");
    assert.equal(await statusesOf("kept"), "passing");
    instance.report("warning", "slow");
    await becomes("kept", "warning");
    await client.services.deregister(instance);
    await becomes("kept", "warning");
  }
  assert.equal(await statusesOf("kept"), "");
  await assert.rejects(client.register("kept", { port: -1 }), { code: "invalid_argument" });
  await assert.rejects(
    client.register("kept", { checks: [{ ttl: 5 } as object] }),
    /unknown field "ttl"/,
  );
});

test("a check that fails from its start says why, and later outputs are not written", async () => {
  const instance = { service: "never", id: "never" };
  await client.services.register("never", { checks: [{ ttlMs: 60_000 }] });
  for (const output of ["no database", "still none"]) {
    await client.services.heartbeat(instance, { status: "critical", output });
    const { instances } = await client.services.show("never");
    assert.equal(instances[0]?.checks?.[0]?.output, "no database");
  }
});

test("a balancer and a watch follow a service, also by the transport of browsers", async () => {
  const web = createClient({
    endpoints: [`http://${agent.apiAddress}`],
    transport: webTransport(),
  });
  await using balancer = await web.balancer("a/b", { tags: ["x", "y"] });
  const updates = web.services.watch({ services: ["a/b"] })[Symbol.asyncIterator]();
  assert.deepEqual([balancer.pick(), (await updates.next()).value.instances], [undefined, []]);
  await using heavy = await web.register("a/b", { tags: ["x", "y"], weight: 9 });
  await using _light = await web.register("a/b", { tags: ["x", "y"] });
  await using _other = await web.register("a/b", { tags: ["x"] });
  await eventually("both", () => balancer.instances.length === 2);
  const picks = Array.from({ length: 10_000 }, () => balancer.pick()?.id).filter(
    (id) => id === heavy.id,
  );
  assert.ok(Math.abs(picks.length - 9_000) < 300, `${picks.length}`);
  await client.services.setMaintenance(heavy, "disk");
  await eventually(
    "one",
    () => balancer.instances.length === 1 && balancer.pick()?.id !== heavy.id,
  );
  while ((await updates.next()).value.critical === 0);
  await updates.return?.();
});

test("the commands change the registry, and print users' text as text", async () => {
  const evil = "\u001b[2J\n\u009b\u202e";
  await using watch = startCaucus([
    "service",
    "watch",
    "cli\u202e",
    "--endpoint",
    agent.apiAddress,
  ]);
  await watch.saw(/has no instances/);
  const register = "register cli\u202e --id c --port 80 --meta a=b=c --node node-1";
  assert.match((await service(register, "--tag", evil)).err, /--tag.*control character/);
  assert.equal((await service(register, "--tag", "a,\u202e")).code, 0);
  assert.deepEqual((await client.discover("cli\u202e"))[0]?.tags, ["a,\u202e"]);
  assert.match((await service("deregister cli\u202e --id c")).err, /no instance "c".*--node/);
  await service("maintenance cli\u202e --id c --node node-1 --reason disk");
  await client.services.register("cli\u202e", {
    tags: [evil],
    checks: [{ ttlMs: 60_000, status: "passing" }],
  });
  await client.services.heartbeat(
    { service: "cli\u202e", id: "cli\u202e" },
    { status: "warning", output: evil },
  );
  await watch.saw(/warning/);
  const texts = [
    (await service("show cli\u202e")).out,
    (await service("list")).out,
    watch.output().out,
  ];
  assert.match(
    texts[0] ?? "",
    /node-1 +c +127.0.0.1:80 +critical .*maintenance: disk.*TIME.*maintenance +disk/s,
  );
  for (const text of texts) assert.doesNotMatch(text, /(?!\n)\p{Cc}|\u202e|2J\n/u);
  await service("maintenance cli\u202e --id c --node node-1 --end");
  await service("maintenance --whole-node --node one");
  assert.equal(await statusesOf("cli\u202e"), "passing,critical");
  assert.match((await service("nodes")).out, /^one +127.0.0.1 +up .* yes$/m);
  await service("maintenance --whole-node --node one --end");
  assert.equal((await service("deregister cli\u202e --id c --node node-1")).code, 0);
  await watch.saw(/node-1\/c .* gone/);
  assert.deepEqual(
    [(await service("show nothing")).code, (await service("maintenance --node one")).code],
    [8, 2],
  );
  assert.equal((await service("register fenced --lock job --lock-token 5")).code, 12);
});

test("service show has the time of each check, and the check that causes a status", async () => {
  const ttl = { ttlMs: 600_000 };
  await client.services.register("pg", { checks: [ttl, ttl] });
  await client.services.heartbeat({ service: "pg", id: "pg" }, { check: "service:pg:1" });
  const { out } = await eventually("the result", async () => {
    const ran = await service("show pg");
    return ran.out.includes("service:pg:1 is passing") && ran;
  });
  const timeOf = (row: string) => new RegExp(`^(\\S+) +one +pg +${row}`, "m").exec(out)?.[1];
  const passed = timeOf("critical +check service:pg:2 is still critical; check service:pg:1 is");
  assert.match(out, new RegExp(`^one +pg +service:pg:1 +passing +${passed}$`, "m"));
  assert.match(out, new RegExp(`^one +pg +service:pg:2 +critical +${timeOf("registered")}$`, "m"));
});

test("a command is registered for as long as it lives", async () => {
  const run = (name: string, ...argv: readonly string[]) =>
    startCaucus([
      "service",
      "run",
      name,
      "--port=80",
      "--ttl-ms=1000",
      "--endpoint",
      agent.apiAddress,
      "--",
      ...argv,
    ]);
  const script = "trap 'exit 7' TERM; echo pid $$; while :; do sleep 0.1; done";
  await using ending = run("ending", "sh", "-c", "exit 3");
  await using missing = run("missing", "/no/such/program");
  await using stopped = run("stopped", "sh", "-c", script);
  // On Linux, this puts the work into another process group.
  const limit = process.platform === "linux" ? "timeout 100" : "";
  await using killed = run("killed", "sh", "-c", `${limit} sh -c "$0"; true`, script);
  const [, pid] = await killed.saw(/pid (\d+)/);
  await stopped.saw(/pid/);
  await becomes("stopped", "passing");
  stopped.child.kill("SIGTERM");
  killed.child.kill("SIGKILL");
  const ends = await Promise.all([ending.ended, missing.ended, stopped.ended]);
  assert.deepEqual(
    ends.map(({ code }) => code),
    [3, 127, 7],
  );
  assert.deepEqual(await Promise.all(["ending", "missing", "stopped"].map(statusesOf)), [
    "",
    "",
    "",
  ]);
  await gone([Number(pid)]);
  await becomes("killed", "critical");
});
