import assert from "node:assert/strict";
import { Resolver } from "node:dns/promises";
import { rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { eventually, freePorts } from "@caucus/base/testing";
import { RegistryCluster, runCommand } from "@caucus/cli/testing";
import { temporaryFolder } from "../testing/programs.ts";
import { type CheckBody, ConsulApi } from "./consul-api.ts";

test("V21: an agent has the services and checks of its directory, after a reload, SIGHUP and a restart", async () => {
  await using folder = await temporaryFolder();
  const write = (name: string, text: string) => writeFile(join(folder.path, name), text);
  await write("consul.hcl", 'datacenter = "dc1"\nacl { tokens { agent = "a-secret" } }');
  await write(
    "web.hcl",
    'service {\n name = "web"\n check { args = ["/bin/true"], interval = "1s" }\n}',
  );
  await write("disk.json", '{"check": {"name": "disk", "ttl": "1h", "status": "passing"}}');
  await write("notes.txt", "anything");
  await using cluster = await RegistryCluster.start();
  const agent = await cluster.addAgent("edge", ["--consul-config-dir", folder.path]);
  const api = new ConsulApi(agent);
  const checks = async () =>
    Object.values(await api.ok<Record<string, CheckBody>>("agent/checks"))
      .map(({ CheckID, Status }) => `${CheckID} ${Status}`)
      .sort();
  const becomes = (...wanted: string[]) =>
    eventually(wanted.join(), async () => assert.deepEqual(await checks(), wanted));
  await becomes("disk passing", "service:web critical");
  assert.match(
    agent.output.replaceAll("\\", ""),
    /web.hcl: the check "service:web" counts as critical/s,
  );
  assert.doesNotMatch(agent.output, /a-secret/);

  await api.ok("PUT agent/check/register", { Name: "by-api", TTL: "1h" });
  await write("web.hcl", 'services = [{ name = "db", checks = [{ id = "sql", ttl = "1h" }] }]');
  await api.ok("PUT agent/reload");
  assert.deepEqual(await checks(), ["by-api critical", "disk passing", "sql critical"]);

  await write("web.hcl", "service {");
  await api.refuses(400, /web.hcl: line 1 /, "PUT agent/reload");
  assert.deepEqual(await api.ids("db"), ["db"]);
  await rm(join(folder.path, "web.hcl"));
  process.kill(agent.pid, "SIGHUP");
  await becomes("by-api critical", "disk passing");

  await agent.kill("SIGTERM");
  await write("disk.json", '{"checks": [{"id": "memory", "ttl": "1h"}]}');
  await agent.start();
  await becomes("by-api critical", "memory critical");
  await api.ok("PUT agent/leave");
  await agent.kill("SIGTERM");
  await agent.start();
  await becomes("memory critical");
});

test("V21: a mistake in a file is refused by a reload, and makes its instance critical at a start", async () => {
  await using folder = await temporaryFolder();
  const write = (word: string) =>
    writeFile(
      join(folder.path, "a.hcl"),
      `service { name = "db" } service { name = "web" ${word} { ttl = "1h" } }`,
    );
  await write("check");
  await using cluster = await RegistryCluster.start();
  const agent = await cluster.addAgent("edge", ["--consul-config-dir", folder.path]);
  const api = new ConsulApi(agent);
  const hasOnly = (id: string) =>
    eventually(id, async () =>
      assert.deepEqual(Object.keys(await api.ok<object>("agent/checks")), [id]),
    );
  await hasOnly("service:web");
  await write("chek");
  await api.refuses(400, /a.hcl: the service "web": "chek" is unknown/, "PUT agent/reload");
  await hasOnly("service:web");

  await agent.kill("SIGTERM");
  await agent.start();
  await hasOnly("_file_mistake:web");
  assert.match(agent.output, /has a mistake: a.hcl.*the instance web is critical/s);
  assert.deepEqual([await api.ids("web?passing"), await api.ids("db?passing")], [[], ["db"]]);
  await write("check");
  await api.ok("PUT agent/reload");
  await hasOnly("service:web");
});

test("V21: a node is in maintenance for as long as the registry can't take a check of its files", async () => {
  await using folder = await temporaryFolder();
  await using cluster = await RegistryCluster.start({
    flags: ["--consul-config-dir", folder.path],
  });
  const api = new ConsulApi(cluster.members.node(1));
  await api.settled();
  const checks = Array.from({ length: 64 }, (_, at) => ({
    name: `c${at}`,
    ttl: "1h",
    status: "passing",
  }));
  await api.ok("PUT agent/check/register", { ...checks[0], name: "by-api" });
  await writeFile(join(folder.path, "a.json"), JSON.stringify({ checks }));
  await api.refuses(400, /at most \d+ checks/, "PUT agent/reload");
  assert.deepEqual(await api.ids("caucus?passing"), []);
  await api.ok("PUT agent/check/deregister/by-api");
  await eventually("all checks fit", () => api.ok("PUT agent/reload"));
  assert.deepEqual(await api.ids("caucus?passing"), ["caucus"]);
});

test("V21: a check in a file runs for a service from the API, in each life of that service", async () => {
  await using folder = await temporaryFolder();
  const write = (...checks: object[]) =>
    writeFile(join(folder.path, "a.json"), JSON.stringify({ checks }));
  const beat = { name: "beat", service_id: "web", ttl: "1h" };
  const port = { name: "port", service_id: "web", http: "http://127.0.0.1:1/", interval: "1h" };
  await write(beat, port);
  await using cluster = await RegistryCluster.start();
  const agent = await cluster.addAgent("edge", ["--consul-config-dir", folder.path]);
  const api = new ConsulApi(agent);
  const becomes = (wanted: string) =>
    eventually(wanted, async () => {
      const checks = Object.values(await api.ok<Record<string, CheckBody>>("agent/checks"));
      const shown = checks.map(({ CheckID, Status }) => `${CheckID} ${Status}`);
      assert.equal(shown.sort().join(), wanted);
    });
  await api.settled();
  await becomes("_file_mistake_service_id critical");
  await api.ok("PUT agent/reload");
  await write(beat, { ...port, service_id: "wbe" });
  await api.refuses(400, /"port" has the service_id "wbe"/, "PUT agent/reload");
  await write(beat, port);

  await api.register({ Name: "web" });
  await becomes("beat critical,port critical");
  await api.ok("PUT agent/service/deregister/web");
  await api.register({ Name: "web", Check: { CheckID: "own", TTL: "1h" } });
  await becomes("beat critical,own critical,port critical");
  await api.ok("PUT agent/check/pass/beat");

  await agent.kill("SIGTERM");
  await write(beat);
  await agent.start();
  await becomes("beat passing,own critical");
  await write();
  await api.ok("PUT agent/reload");
  await becomes("own critical");
});

test("V21: a misspelt service_id lets no instance pass, until the file is corrected", async () => {
  await using folder = await temporaryFolder();
  const write = (id: string, service_id: string) => {
    const check = { name: "beat", service_id, ttl: "1h", status: "passing" };
    const text = JSON.stringify({ service: { name: "web", id }, check });
    return writeFile(join(folder.path, "a.json"), text);
  };
  await write("web", "wbe");
  await using cluster = await RegistryCluster.start();
  const agent = await cluster.addAgent("edge", ["--consul-config-dir", folder.path]);
  const api = new ConsulApi(agent);
  const becomes = (all: string[], passing: string[]) =>
    eventually(`${all} with ${passing} passing`, async () =>
      assert.deepEqual([await api.ids("web"), await api.ids("web?passing")], [all, passing]),
    );
  await becomes(["web"], []);
  assert.match(agent.output.replaceAll("\\", ""), /"beat" has the service_id "wbe".* is critical/);
  const { out } = await runCommand(["doctor", "--endpoint", agent.apiAddress]);
  assert.match(out, /problem +agents .*"beat" has the service_id "wbe"/);
  await write("web", "web");
  await api.ok("PUT agent/reload");
  await becomes(["web"], ["web"]);

  // The old id is still in the registry when the node starts.
  await agent.kill("SIGTERM");
  await write("web-1", "web");
  await agent.start();
  await becomes(["web-1"], []);
});

test("V31: DNS follows only_passing in a file, and the doctor names the settings that have no effect", async () => {
  await using folder = await temporaryFolder();
  const db = (id: number, status: string) =>
    `services { name = "db" id = "db${id}" address = "192.0.2.${id}" check { ttl = "1h" status = "${status}" } }`;
  const write = (settings: string) =>
    writeFile(join(folder.path, "a.hcl"), `${settings} ${db(1, "passing")} ${db(2, "warning")}`);
  await write("dns_config { only_passing = true } server = true");
  const [port] = await freePorts(1);
  await using cluster = await RegistryCluster.start({
    flags: ["--consul-config-dir", folder.path, `--dns-addr=127.0.0.1:${port}`],
  });
  const member = cluster.members.node(1);
  const api = new ConsulApi(member);
  const resolver = new Resolver();
  resolver.setServers([`127.0.0.1:${port}`]);
  const resolved = async () => (await resolver.resolve4("db.service.consul")).sort();
  const named = async () =>
    (await runCommand(["doctor", "--endpoint", member.apiAddress])).out.match(
      /(?<=warning +settings .*--consul-config-dir: )"[^"]+"/g,
    );
  await eventually("both are registered", async () => (await api.ids("db")).length === 2);
  assert.deepEqual([await resolved(), await named()], [["192.0.2.1"], null]);
  await write('watches = [{ type = "services" }]');
  await api.ok("PUT agent/reload");
  assert.deepEqual([await resolved(), await named()], [["192.0.2.1", "192.0.2.2"], ['"watches"']]);
});

test("V21: a reload that renames a service is rejected while a check names its old id", async () => {
  await using folder = await temporaryFolder();
  const write = (id: string, service_id: string) => {
    const check = { name: "beat", service_id, ttl: "1h" };
    return writeFile(
      join(folder.path, "a.json"),
      JSON.stringify({ service: { name: "web", id }, check }),
    );
  };
  await write("web", "web");
  await using cluster = await RegistryCluster.start();
  const agent = await cluster.addAgent("edge", ["--consul-config-dir", folder.path]);
  const api = new ConsulApi(agent);
  await eventually("it is registered", async () => (await api.ids("web")).join() === "web");
  await write("web-1", "web");
  await api.refuses(400, /"beat" has the service_id "web"/, "PUT agent/reload");
  assert.deepEqual([await api.ids("web"), await api.ids("web?passing")], [["web"], []]);
  await write("web-1", "web-1");
  await eventually("the check has moved", () => api.ok("PUT agent/reload"));
  assert.deepEqual([await api.ids("web"), await api.ids("web?passing")], [["web-1"], []]);

  await api.refuses(400, /Bogus/, "PUT agent/service/register", { Name: "lost", Bogus: 1 });
  const { out } = await runCommand(["doctor", "--endpoint", agent.apiAddress]);
  assert.match(out, /warning +clients +the agent at .*\(a registration\).*"Bogus"/);
});
