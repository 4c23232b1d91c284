import assert from "node:assert/strict";
import { rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { eventually } from "@caucus/base/testing";
import { RegistryCluster } from "@caucus/cli/testing";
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
    /consul.hcl: "datacenter" is ignored.*"acl" is ignored.*web.hcl: the check "service:web" counts as critical/s,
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
