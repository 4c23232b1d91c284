import assert from "node:assert/strict";
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { eventually } from "@caucus/base/testing";
import { gone, isAlive, RegistryCluster, runCommand } from "@caucus/cli/testing";
import { type CheckBody, ConsulApi } from "../consul/consul-api.ts";
import { temporaryFolder } from "../testing/programs.ts";

const ALLOW = "--local-script-checks";

/** A folder of service files, beside the files that their scripts write. */
function filesIn(folder: string) {
  const at = (name: string) => join(folder, name);
  mkdirSync(at("consul.d"), { recursive: true });
  return {
    at,
    flags: ["--consul-config-dir", at("consul.d")],
    write: (content: object) => writeFileSync(at("consul.d/a.json"), JSON.stringify(content)),
    /** A check that adds the ids of its processes to a file, and then hangs. */
    hanging: (id: string) => ({
      id,
      args: ["sh", "-c", 'sleep 600 & echo $$ $! >> "$0"; wait', at(id)],
      interval: "1s",
      timeout: "10m",
    }),
    /** Resolves with the processes of that run of such a check. */
    run: (id: string, number: number) =>
      eventually(`run ${number} of ${id}`, () => {
        const line = readFileSync(at(id), "utf8").split("\n")[number - 1];
        return (line || assert.fail("not yet")).split(" ").map(Number);
      }),
  };
}

/** Waits until the catalog has exactly these checks on the node, each as `id type status output`. */
function becomes(api: ConsulApi, node: string, ...wanted: string[]) {
  return eventually(wanted.join(), async () => {
    const checks = await api.ok<(CheckBody & { Type: string })[]>(`health/node/${node}`);
    const shown = checks
      .filter(({ CheckID }) => CheckID !== "serfHealth")
      .map(({ CheckID, Output, Status, Type }) => `${CheckID} ${Type} ${Status} ${Output}`.trim());
    assert.deepEqual(new Set(shown), new Set(wanted));
  });
}

const saying = (id: string, text: string, code = 0) => ({
  id,
  args: ["sh", "-c", `echo ${text}; exit ${code}`],
  interval: "1s",
});

test("V34: only the option starts scripts, which then follow the files and outlast what clients do", async () => {
  await using folder = await temporaryFolder();
  const { flags, write } = filesIn(folder.path);
  const declare = (...checks: object[]) =>
    write({ enable_local_script_checks: true, service: { name: "web", checks } });
  declare(saying("a", "down", 2));
  await using cluster = await RegistryCluster.start();
  const agent = await cluster.addAgent("edge", flags);
  const api = new ConsulApi(agent);
  const has = (...wanted: string[]) => becomes(api, "edge", ...wanted);
  await has(`a  critical Caucus runs a check with args only if its node has ${ALLOW}`);
  assert.match(agent.output, /enable_local_script_checks.* has no effect: .*--local-script-checks/);
  const restart = async () => {
    await agent.kill("SIGTERM");
    await agent.start();
  };
  agent.flags = [...agent.flags, ALLOW];
  await restart();
  await has("a script critical down");

  declare(saying("a", "up"), saying("b", "slow", 1));
  await api.ok("PUT agent/reload");
  await has("a script passing up", "b script warning slow");
  declare(saying("a", "up"));
  await api.ok("PUT agent/reload");
  await has("a script passing up");
  const own = await api.ok("/api/services/web");
  assert.match(JSON.stringify(own), /"type":"ttl","target":"script","interval_ms":1000,/);

  // Consumers notice neither a reload nor a restart.
  const { index } = await api.ask("health/service/web");
  await api.ok("PUT agent/reload");
  await restart();
  await api.settled();
  await api.ok("PUT agent/reload");
  assert.equal((await api.ask("health/service/web?consistent")).index, index);

  await api.refuses(400, /of type script/, "PUT agent/check/fail/a");
  await api.refuses(400, /of type script/, "PUT agent/check/update/a", { Status: "critical" });
  await api.ok("PUT agent/service/maintenance/web?enable=true");
  declare(saying("a", "tired", 1));
  await api.ok("PUT agent/reload");
  await has("_service_maintenance:web maintenance critical", "a script warning tired");
  await api.ok("PUT agent/service/maintenance/web?enable=false");

  // An instance that a client has taken over stays, but its check must not go on passing.
  await api.register({ Name: "web", Port: 81 });
  await has("a script warning tired");
  write({});
  await api.ok("PUT agent/reload");
  await has("a script critical the files of its node have no command for this check");
});

test("V34: a hung script holds up no other check, and ends with its check and with its node", async () => {
  await using folder = await temporaryFolder();
  const { flags, hanging, run, write } = filesIn(folder.path);
  const noisy = { id: "noisy", args: ["yes"], interval: "1s", timeout: "10m" };
  const declare = (hung: object, text = "up") =>
    write({ service: { name: "web", checks: [hung] }, checks: [noisy, saying("quick", text)] });
  declare(hanging("hung"));
  await using cluster = await RegistryCluster.start();
  const agent = await cluster.addAgent("edge", [...flags, ALLOW]);
  const api = new ConsulApi(agent);
  let runs = 0;
  const endsBy = async (change: () => unknown) => {
    const pids = await run("hung", ++runs);
    assert.ok(pids.every(isAlive));
    await change();
    await gone(pids);
  };
  const reload = () => api.ok("PUT agent/reload");
  await endsBy(async () => {
    declare(hanging("hung"), "again");
    await reload();
    await eventually("the other script runs", async () =>
      assert.match((await api.ask("agent/checks")).text, /again/),
    );
    assert.ok((await run("hung", 1)).every(isAlive), "a reload keeps what it does not change");
    await api.ok("PUT agent/service/deregister/web");
  });
  await reload();
  await endsBy(() =>
    api.ok("PUT agent/check/register", { Name: "hung", ServiceID: "web", TTL: "1h" }),
  );
  await api.ok("PUT agent/check/pass/hung");
  await reload();
  await endsBy(() => new ConsulApi(cluster.members.node(1)).ok("PUT agent/force-leave/edge"));
  await endsBy(() => agent.kill("SIGKILL"));
  await agent.start();
  await endsBy(() => agent.kill("SIGTERM"));
  await agent.start();
  await endsBy(async () => {
    write({});
    await reload();
  });
});

test("V34: a member runs the scripts of its configuration file, and of a client's instance", async () => {
  await using folder = await temporaryFolder();
  const { at, flags, write } = filesIn(folder.path);
  writeFileSync(
    at("caucus.toml"),
    '[[services]]\nname = "db"\n[[services.checks]]\nargs = ["echo", "a-word"]\n',
  );
  const config = ["--config", at("caucus.toml")];
  const refused = await runCommand(["node", ...config]);
  assert.match(refused.err, /"db" has a check with args, which needs --local-script-checks/);
  const { out } = await runCommand(["config", "show", ...config, ALLOW]);
  assert.match(out, /db \(id=db checks=script\)/);
  assert.doesNotMatch(out, /a-word/);
  await using cluster = await RegistryCluster.start({ flags: [...config, ...flags, ALLOW] });
  const api = new ConsulApi(cluster.members.node(1));
  // A new cluster must have no warnings, and a check for a missing instance is one.
  await cluster.members.node(1).kill("SIGTERM");
  write({ check: { ...saying("added", "fine"), service_id: "web" } });
  await cluster.members.node(1).start();
  await api.settled();
  await api.register({ Name: "web" });
  await becomes(api, "node-1", "added script passing fine", "service:db script passing a-word");
});

test("V34: no API, import, restore or other node can start a command", async () => {
  await using folder = await temporaryFolder();
  const { at, flags, write } = filesIn(folder.path);
  const args = ["touch", at("started")];
  // Each node that is tested would run scripts, as its own proves.
  const own = filesIn(at("own"));
  own.write({ check: saying("own", "runs") });
  const willing = [...own.flags, ALLOW];
  await using cluster = await RegistryCluster.start({ flags: willing });
  const member = cluster.members.node(1);
  const api = new ConsulApi(member, { "content-type": "application/json" });
  await becomes(api, "node-1", "own script passing runs");

  for (const command of [{ Args: args }, { ScriptArgs: args }, { Script: args.join(" ") }]) {
    const Check = { Name: "own", Interval: "1s", ...command };
    await api.refuses(400, /own files/, "PUT agent/check/register", Check);
    await api.refuses(400, /own files/, "PUT agent/service/register", { Name: "web", Check });
  }
  for (const check of [{ args }, { ttl_ms: 1_000, args }, { ttl_ms: 1_000, target: "script" }])
    await api.refuses(400, /args|target/, "PUT /api/services/web/instances/a", { checks: [check] });
  const Check = {
    CheckID: "listed",
    Type: "script",
    Definition: { ScriptArgs: args, Interval: "1s" },
  };
  await api.refuses(400, /./, "PUT txn", [{ Check: { Verb: "set", Check } }]);
  // As in Consul, the catalog only stores a definition.
  await api.ok("PUT catalog/register", { Node: "node-1", SkipNodeUpdate: true, Check });
  await api.ok("PUT catalog/register", { Node: "outer", Address: "127.0.0.1", Check });

  // Another node has a script with the same id. It starts the only command that is ever run.
  write({ service: { name: "web", check: { id: "own", args, interval: "1s" } } });
  const other = await cluster.addAgent("edge", [...flags, ALLOW]);
  await becomes(api, "edge", "own script passing");
  await other.kill("SIGTERM");
  await eventually("its last run has ended", () => rmSync(at("started")) === undefined);
  await cluster.caucus("backup", at("backup"));
  const from = `http://${member.apiAddress}`;
  for (const words of [
    ["restore", at("backup"), "--data-dir", at("restored")],
    [
      "import",
      "--from-consul",
      from,
      "--data-dir",
      at("imported"),
      "--id=1",
      "--accept-losses=services",
    ],
  ]) {
    const { code, err } = await runCommand(words);
    assert.equal(code, 0, err);
  }

  for (const [directory, name] of [
    ["restored", "edge"],
    ["imported", "outer"],
  ] as const) {
    await using next = await RegistryCluster.start({
      dataDirectories: [at(directory)],
      formedBy: () => [],
      flags: [...willing, "--insecure"],
    });
    const copy = new ConsulApi(next.members.node(1));
    assert.match((await copy.ask(`health/node/${name}`)).text, /"script"|ScriptArgs/);
    own.write({ check: saying("mine", directory) });
    await next.addAgent(name, willing);
    await eventually(`${name} runs its own script`, async () =>
      assert.match((await copy.ask(`health/node/${name}`)).text, new RegExp(`"${directory}\\\\n`)),
    );
  }
  assert.equal(existsSync(at("started")), false);
});
