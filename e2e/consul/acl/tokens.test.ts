import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { readdirSync, readFileSync, statSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { eventually } from "@caucus/base/testing";
import { type Endpoint, RegistryCluster, runCommand } from "@caucus/cli/testing";
import { createSecret } from "@caucus/security";
import { temporaryFolder } from "../../testing/programs.ts";
import { ConsulApi } from "../consul-api.ts";
import { type Secured, startSecured } from "./secured-cluster.ts";

const ANONYMOUS = "acl/token/00000000-0000-0000-0000-000000000002";
const FILTERED = "x-consul-results-filtered-by-acls";
const DISCOVER = 'service_prefix "" { policy = "read" } node_prefix "" { policy = "read" }';

async function addAgent({ as, cluster, root }: Secured, flags: string[] = []) {
  const agent = await cluster.addAgent("edge", flags);
  await as(root, agent).settled();
  return agent;
}

test("H185, H187: a list is filtered for the tokens of Consul, and refused to those of Caucus", async () => {
  await using secured = await startSecured();
  const { as, cluster, root, tokenWith } = secured;
  const agent = await addAgent(secured);
  for (const key of ["config/web/a", "config/web/b", "config/webs", "vault/core", "z"])
    await as(root).ok(`PUT kv/${key}`, "x");
  const web = await tokenWith("web", 'key_prefix "config/web/" { policy = "write" }');
  const most = await tokenWith(
    "most",
    'key_prefix "" { policy = "read" }\nkey_prefix "vault/" { policy = "deny" }',
  );
  const ours = await cluster.token("ours", "read=config/web/*");
  for (const node of [cluster.members.node(1), agent]) {
    const listed = await as(web.secret, node).ask("kv/config/web?keys");
    assert.deepEqual(
      [listed.text, listed.headers[FILTERED]],
      ['["config/web/a","config/web/b"]', "true"],
    );
    assert.equal(
      (await as(web.secret, node).ask("kv/config/web/?keys")).headers[FILTERED],
      undefined,
    );
    assert.deepEqual(await as(most.secret, node).ok("kv/?keys&separator=/"), ["config/", "z"]);
    await as(ours, node).refuses(403, /^Permission denied/, "kv/config/web?keys");
    await as(randomUUID(), node).refuses(403, /^ACL not found/, "kv/config/web?keys");
    assert.deepEqual(await as("", node).ok("catalog/services"), {});
    await as("", node).refuses(404, /^$/, "kv/config?recurse");
  }
  const { policy } = await tokenWith("discover", `${DISCOVER} key "z" { policy = "read" }`);
  await as(root).ok(`PUT ${ANONYMOUS}`, { Policies: [{ ID: policy }] });
  for (const node of [cluster.members.node(1), agent]) {
    await eventually(
      "anybody discovers",
      async () => (await as("", node).ids("caucus")).length === 1,
    );
    assert.equal((await as("anonymous", node).ask("kv/z?raw")).text, "x");
    for (const headers of [
      {},
      { authorization: "Bearer anonymous" },
      { "caucus-for-consul": "true" },
    ])
      for (const path of ["/api/kv/z", "/api/services/caucus"])
        assert.equal((await new ConsulApi(node, headers).ask(path)).status, 401, path);
  }
});

test("H186: a deleted token or a narrowed policy ends the open waits, also on an agent", async () => {
  await using secured = await startSecured();
  const { as, cluster, root, tokenWith } = secured;
  const agent = await addAgent(secured);
  await as(root).ok("PUT kv/app/a", "x");
  await as(root).ok("PUT session/create", {});
  const all = `${DISCOVER} key_prefix "app/" { policy = "read" } session_prefix "" { policy = "read" }`;
  const ofState = ["kv/app/a?", "kv/app/?recurse", "kv/?keys", "session/list?"];
  const ofRegistry = ["health/service/caucus?", "catalog/nodes?"];
  const member = cluster.members.node(1);
  const scraper = { authorization: `Bearer ${await cluster.token("scrapers", "metrics")}` };
  const waitingAt = async (node: Endpoint) => {
    const { text } = await new ConsulApi(node, scraper).ask("/metrics/prometheus");
    return /^caucus_registry_reads_waiting (\d+)/m.exec(text)?.[1] ?? text;
  };
  for (const change of ["narrowed", "deleted"]) {
    const { accessor, policy, secret } = await tokenWith(change, all);
    const waits = [];
    // A new agent may count as cut off at first. The end of that wakes its waits, unless they accept stale data.
    for (const [node, mode] of [
      [agent, "stale"],
      [member, ""],
    ] as const)
      for (const path of [...ofState, ...ofRegistry.map((each) => each + mode)]) {
        const { index, status } = await as(secret, node).ask(path);
        assert.equal(status, 200, path);
        waits.push(as(secret, node).ask(`${path}&index=${index}&wait=10m`));
      }
    for (const node of [agent, member])
      await eventually("the last queries wait", async () =>
        assert.equal(await waitingAt(node), "2"),
      );
    if (change === "deleted") await as(root).ok(`DELETE acl/token/${accessor}`);
    else await as(root).ok(`PUT acl/policy/${policy}`, { Name: change, Rules: "" });
    const narrowed = ["403", "404", "200 []", "200 []", "200 []", "200 []"];
    const expected = change === "deleted" ? narrowed.map(() => "403") : narrowed;
    const answers = (await Promise.all(waits)).map(({ status, text }) =>
      status === 200 ? `200 ${text}` : `${status}`,
    );
    assert.deepEqual(answers, [...expected, ...expected]);
  }
});

test("H187: a wait on a filtered list wakes for the keys that it shows, and for no others", async () => {
  await using secured = await startSecured();
  const { as, root, tokenWith } = secured;
  const { secret } = await tokenWith(
    "two",
    'key "a" { policy = "read" } key "c" { policy = "read" }',
  );
  await as(root).ok("PUT kv/a", "x");
  const { index } = await as(secret).ask("kv/?keys");
  await as(root).ok("PUT kv/b", "x");
  assert.equal((await as(secret).ask(`kv/?keys&index=${index}&wait=100ms`)).index, index);
  const woken = as(secret).ask(`kv/?keys&index=${index}&wait=10m`);
  await as(root).ok("PUT kv/c", "x");
  assert.equal((await woken).text, '["a","c"]');
});

test("K143: a secret is shown once, is in no file, and works after a restore", async () => {
  await using folder = await temporaryFolder();
  const [audit, backup, restored] = ["audit", "backup", "restored"].map((name) =>
    join(folder.path, name),
  ) as [string, string, string];
  await using secured = await startSecured([
    "--audit-file",
    audit,
    "--audit-level",
    "reads",
    "--log-level",
    "debug",
  ]);
  const { as, cluster, root, tokenWith } = secured;
  const [SecretID, api] = [randomUUID(), as(root)];
  const { policy } = await tokenWith("p", 'key "k" { policy = "write" }');
  const body = { SecretID, Policies: [{ Name: "P" }] };
  const token = await api.ok<Record<string, unknown>>("PUT acl/token", body);
  assert.deepEqual([token["SecretID"], token["Policies"]], [SecretID, [{ ID: policy, Name: "p" }]]);
  await as(SecretID).ok("PUT kv/k", "kept");
  const path = `acl/token/${token["AccessorID"]}`;
  const said = [
    await api.ask("PUT acl/token", body),
    await api.ask("PUT acl/token", { SecretID: token["AccessorID"] }),
    await api.ask(`PUT ${path}`, { ...body, Description: "changed" }),
    await api.ask(path),
    await api.ask("acl/tokens"),
    await as(SecretID).ask("acl/tokens"),
    await api.ask("PUT acl/bootstrap", ""),
  ];
  assert.deepEqual(
    said.map(({ status }) => status),
    [400, 400, 200, 200, 200, 403, 403],
  );
  assert.ok((await as(SecretID).ask("acl/token/self")).text.includes(SecretID));
  await cluster.caucus("backup", backup);
  const restoring = await runCommand(["restore", backup, "--data-dir", restored]);
  assert.equal(restoring.code, 0, restoring.err);
  const member = cluster.members.node(1);
  await member.kill("SIGTERM");
  const files = [folder.path, member.dataDirectory]
    .flatMap((top) =>
      readdirSync(top, { recursive: true, encoding: "utf8" }).map((name) => join(top, name)),
    )
    .filter((each) => statSync(each).isFile());
  const texts = [
    member.output,
    ...said.map(({ text }) => text),
    ...files.map((each) => readFileSync(each, "latin1")),
  ];
  assert.match(readFileSync(audit, "utf8"), /PUT \/v1\/acl\/token/);
  for (const secret of [SecretID, root]) assert.ok(!texts.some((text) => text.includes(secret)));

  await using again = await RegistryCluster.start({
    secret: createSecret(),
    dataDirectories: [restored],
    formedBy: () => [],
  });
  const after = new ConsulApi(again.members.node(1), { "x-consul-token": SecretID });
  assert.equal((await after.ask("kv/k?raw")).text, "kept");
  await after.refuses(403, /^Permission denied/, "kv/other");
});

test("H189: an agent's default token serves only Consul's API, and replaces no other token", async () => {
  await using folder = await temporaryFolder();
  await using secured = await startSecured();
  const { as, root, tokenWith } = secured;
  const file = join(folder.path, "token");
  await writeFile(
    file,
    `${(await tokenWith("usual", `${DISCOVER} key "k" { policy = "read" }`)).secret}\n`,
  );
  await as(root).ok("PUT kv/k", "x");
  const agent = await addAgent(secured, ["--consul-default-token-file", file]);
  assert.equal((await as("", agent).ask("kv/k?raw")).text, "x");
  assert.deepEqual(await as("", agent).ids("caucus"), ["caucus"]);
  await as(randomUUID(), agent).refuses(403, /^ACL not found/, "kv/k");
  for (const [sent, shown] of [
    [{}, "<hidden>"],
    [{ connection: "via" }, "<hidden>"],
    [{ "x-consul-token": root }, root],
    [{ authorization: `Bearer ${root}` }, root],
  ] as const)
    assert.equal(
      (await new ConsulApi(agent, sent).ok<{ SecretID: string }>("acl/token/self")).SecretID,
      shown,
    );
  await new ConsulApi(agent, { authorization: "Basic eDp5" }).ok("kv/k");
  await new ConsulApi(agent, { "x-forwarded-for": "192.0.2.1" }).refuses(403, /denied/, "kv/k");
  for (const path of ["/api/kv/k", "/api/services/caucus"])
    assert.equal((await as("", agent).ask(path)).status, 401);
  const own = agent.flags[agent.flags.indexOf("--agent-token-file") + 1] ?? "";
  const refused = await runCommand([
    "node",
    ...agent.flags.slice(0, -1),
    own,
    "--listen",
    agent.apiAddress.replace(/^127.0.0.1/, "127.0.0.2"),
  ]);
  assert.match(refused.err, /must not hold the agent's own token/);
});

test("without a secret, ACLs are off", async () => {
  await using cluster = await RegistryCluster.start();
  const api = new ConsulApi(cluster.members.node(1), { "x-consul-token": randomUUID() });
  for (const line of ["acl/token/self", "acl/policies", "PUT acl/bootstrap", "POST acl/login"])
    await api.refuses(401, /^ACL support disabled$/, line, line.includes(" ") ? "{}" : undefined);
  await api.ok("PUT kv/k", "x");
});
