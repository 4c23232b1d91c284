import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { Resolver } from "node:dns/promises";
import { mkdir } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { eventually, freePorts } from "@caucus/base/testing";
import { CAUCUS_BIN, runCommand } from "@caucus/cli/testing";
import { ConsulApi } from "../../consul/consul-api.ts";
import { call, START_MS_MAX, type Stage, stop, withPrograms } from "../stage.ts";
import { initialize, startVault } from "../vault.ts";
import { ROOT_TOKEN, startConsul, WITH_ACLS } from "./consul-stage.ts";

const OF_VAULT = `key_prefix "vault/" { policy = "write" } service "vault" { policy = "write" }
  agent_prefix "" { policy = "read" } session_prefix "" { policy = "write" }`;
const DISCOVER = 'node_prefix "" { policy = "read" } service_prefix "" { policy = "read" }';

async function caucus(...words: string[]): Promise<string> {
  const { code, err, out } = await runCommand(words);
  assert.equal(code, 0, err);
  return out;
}

/** The steps of docs/guides/consul.md. Resolves with the address of the agent's DNS. */
async function move(
  stage: Stage,
  address: string,
  files: string,
  stopConsul: () => Promise<void>,
): Promise<string> {
  const data = join(stage.folder, "data");
  const from = [
    "--from-consul",
    address,
    "--consul-token-file",
    await stage.write("token", ROOT_TOKEN),
  ];
  assert.match(
    await caucus("import", ...from, "--data-dir", data, "--id", "1"),
    /--secret-file SECRET/,
  );
  await stopConsul();
  const [member, dns] = (await freePorts(2)).map((each) => `127.0.0.1:${each}`) as [string, string];
  const first = ["node", "--id", "1", "--data-dir", data, "--listen", member];
  const open = stage.start(process.execPath, [CAUCUS_BIN, ...first]);
  assert.notEqual((await open.ended).code, 0);
  const secret = await stage.write("secret", await caucus("secret", "create"));
  stage.start(process.execPath, [CAUCUS_BIN, ...first, "--secret-file", secret]);
  const asAdmin = ["--endpoint", `https://${member}`, "--secret-file", secret];
  await eventually("a role for agents", () =>
    caucus("auth", "role", "set", "agents", "registry:node", "register=*", ...asAdmin),
  );
  const created = await caucus(
    "auth",
    "token",
    "create",
    "host-1",
    "--role",
    "agents",
    "--ttl",
    "never",
    ...asAdmin,
  );
  stage.start(process.execPath, [
    ...[CAUCUS_BIN, "node", "--node-name", "Host-1", "--listen", address, "--seed", member],
    ...[
      "--secret-file",
      await stage.write("agent-secret", await caucus("secret", "agent", "--secret-file", secret)),
    ],
    ...["--agent-token-file", await stage.write("agent-token", `${/caucus_\S+/.exec(created)}`)],
    ...["--consul-config-dir", files, "--dns-addr", dns, "--dns-anonymous"],
  ]);

  return dns;
}

test(
  "a Consul with default deny, Vault, anonymous discovery and a directory moves by the guide, and no client changes",
  withPrograms(["consul", "vault"], async (stage) => {
    const { address, running: consul } = await startConsul(stage, {
      ...WITH_ACLS,
      node_name: "Host-1",
    });
    const as = (token: string) =>
      new ConsulApi({ apiAddress: address }, { "x-consul-token": token });
    const token = randomUUID();
    for (const [Name, Rules] of Object.entries({ vault: OF_VAULT, discover: DISCOVER }))
      await as(ROOT_TOKEN).ok("PUT acl/policy", { Name, Rules });
    await as(ROOT_TOKEN).ok("PUT acl/token", { SecretID: token, Policies: [{ Name: "vault" }] });
    await as(ROOT_TOKEN).ok("PUT acl/token/00000000-0000-0000-0000-000000000002", {
      Policies: [{ Name: "discover" }],
    });
    const { port } = await stage.startBackend("web");
    const files = join(stage.folder, "consul.d");
    await mkdir(files);
    const web = await stage.write(
      "consul.d/web.hcl",
      `service {\n name = "web"\n port = ${port}\n checks = [{ tcp = "127.0.0.1:${port}", interval = "1s" }]\n}`,
    );
    const environment = { CONSUL_HTTP_ADDR: address, CONSUL_HTTP_TOKEN: ROOT_TOKEN };
    assert.equal(
      (await stage.start("consul", ["services", "register", web], environment).ended).code,
      0,
    );
    const storage = { consul: { address, token } };
    const before = await startVault(stage, storage);
    const { asRoot, key } = await initialize(before.api);
    await stop(before.running);

    const dns = await move(stage, address, files, () => stop(consul));
    await eventually(
      "anybody finds web",
      async () => (await as("").ids("web?passing")).length === 1,
    );
    const resolver = new Resolver();
    resolver.setServers([dns]);
    await eventually("so does DNS", async () =>
      assert.equal((await resolver.resolveSrv("web.service.consul"))[0]?.port, port),
    );
    const { api } = await startVault(stage, storage);
    await call(`PUT ${api}/sys/unseal`, { key });
    await eventually("Vault is active", () => call(`GET ${api}/sys/health`), START_MS_MAX);
    assert.deepEqual(
      (await call<{ data: object }>(`GET ${api}/kept/colour`, undefined, asRoot)).data,
      { is: "blue" },
    );
    await eventually(
      "anybody finds Vault",
      async () => (await as("").ids("vault?passing")).length === 1,
    );
    await as("").refuses(404, /^$/, "kv/vault/?recurse");
    await as("").refuses(403, /^Permission denied/, "kv/vault/core/keyring");
    await stage.write("consul.d/db.json", '{"service": {"name": "db"}}');
    assert.equal((await stage.start("consul", ["reload"], environment).ended).code, 0);
    assert.deepEqual(await as("").ids("db"), ["db"]);
  }),
);
