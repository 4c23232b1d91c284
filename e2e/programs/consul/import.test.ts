import assert from "node:assert/strict";
import { once } from "node:events";
import { existsSync } from "node:fs";
import { createServer, request } from "node:http";
import { join } from "node:path";
import { test } from "node:test";
import { eventually, freePorts, installed, portOf } from "@caucus/base/testing";
import { ProcessCluster, runCommand } from "@caucus/cli/testing";
import { createSecret } from "@caucus/security";
import { ConsulApi } from "../../consul/consul-api.ts";
import { call, type Stage, withPrograms } from "../stage.ts";
import { AS_ROOT, ROOT_TOKEN, startConsul, WITH_ACLS } from "./consul-stage.ts";

const DB = { Node: "DB.example", Address: "192.0.2.1", NodeMeta: { rack: "a" } };

const OF_SERVICES = "--accept-losses=services";

async function startWithTls(stage: Stage) {
  const [https] = await freePorts(1);
  const run = (...argv: string[]) =>
    stage.start("sh", ["-c", 'cd "$HOME" && exec "$@"', "-", installed("consul") ?? "", ...argv])
      .ended;
  await run("tls", "ca", "create");
  await run("tls", "cert", "create", "-server", "-dc=west");
  const [ca = "", cert = "", key = ""] = [
    "consul-agent-ca",
    "west-server-consul-0",
    "west-server-consul-0-key",
  ].map((name) => join(stage.folder, `${name}.pem`));
  const { address } = await startConsul(stage, {
    ...WITH_ACLS,
    node_name: "old",
    datacenter: "west",
    enable_script_checks: true,
    ports: { https },
    ca_file: ca,
    cert_file: cert,
    key_file: key,
    verify_incoming_https: true,
  });
  const tls = [
    `127.0.0.1:${https}`,
    "--consul-ca-file",
    ca,
    "--consul-cert-file",
    cert,
    "--consul-key-file",
    key,
  ];
  const put = <Answer>(path: string, body?: object) =>
    call<Answer>(`PUT ${address}/v1/${path}`, body, AS_ROOT);
  const asRoot = ["--consul-token-file", await stage.write("token", `${ROOT_TOKEN}\n`)];
  return { address, tls, put, asRoot };
}

async function text(address: string, path: string): Promise<string> {
  return (await fetch(`http://${address}/v1/${path}`, { headers: AS_ROOT })).text();
}

type Consul = Awaited<ReturnType<typeof startWithTls>>;

const from = (...argv: string[]) => runCommand(["import", "--from-consul", ...argv]);

async function fill({ address, put }: Consul): Promise<void> {
  const { ID: session } = await eventually("a session begins", () =>
    put<{ ID: string }>("session/create", { Name: "mine" }),
  );
  await put(`kv/lock?acquire=${session}&flags=3304740253564472344`, {});
  const { ID: brief } = await put<{ ID: string }>("session/create", { Behavior: "delete" });
  await put(`kv/leader?acquire=${brief}`, {});
  await put("kv/most?flags=18446744073709551615");
  await put("kv/%C3%A4%22%5C%EF%BF%BD/", { large: "x".repeat(400_000) });
  for (let page = 0; page < 17; page++)
    await put(
      "txn",
      Array.from({ length: 64 }, (_, at) => ({
        KV: { Verb: "set", Key: `k/${page}/${at}`, Value: "AP8=" },
      })),
    );
  const Checks = [
    { CheckID: "up", Status: "warning" },
    { CheckID: "sql", ServiceID: "pg1", Status: "passing" },
  ];
  await put("catalog/register", {
    ...DB,
    Service: { ID: "pg1", Service: "pg", Port: 5432, Tags: ["main"] },
    Checks,
  });
  await put("catalog/register", {
    ...DB,
    Service: { Service: "mesh", Connect: { Native: true } },
  });
  for (const [Node, CheckID, ServiceID] of [
    ["drained", "_node_maintenance", ""],
    ["paused", "_service_maintenance:cache", "cache"],
  ])
    await put("catalog/register", {
      Node,
      Address: "192.0.2.3",
      Service: { Service: "cache" },
      Check: { CheckID, ServiceID, Status: "critical" },
    });
  await put("catalog/register", { Node: "no!name", Address: "192.0.2.2" });
  await put("agent/service/register", {
    Name: "web",
    Check: { Args: ["/bin/true"], Interval: "1h" },
  });
  await eventually("the agent has told its check", async () =>
    assert.match(await text(address, "health/checks/web"), /service:web/),
  );
}

async function assertWritesAreNoticed({ address, asRoot, put }: Consul, directory: string) {
  const changes = [
    () => put("kv/new"),
    () => call(`DELETE ${address}/v1/kv/new`, undefined, AS_ROOT),
    () => put("catalog/deregister", { Node: DB.Node }),
    () => put("acl/token", {}),
  ];
  for (const [at, change] of changes.entries()) {
    let readings = 0;
    const relay = createServer(async ({ headers, url = "" }, answer) => {
      if (url.includes("recurse") && ++readings === 2) await change();
      request(`http://${address}${url}`, { headers }, (got) =>
        got.pipe(answer.writeHead(got.statusCode ?? 0, got.headers)),
      ).end();
    });
    await once(relay.listen(0, "127.0.0.1"), "listening");
    const during = await from(
      `127.0.0.1:${portOf(relay)}`,
      "--data-dir",
      `${directory}${at}`,
      OF_SERVICES,
      ...asRoot,
    );
    relay.close().closeAllConnections();
    assert.match(`${during.code} ${during.err}`, /^11 .*\n {2}later-writes: /);
    assert.ok(!existsSync(`${directory}${at}`));
  }
}

async function assertServed({ address }: Consul, directory: string, digest: string) {
  const cluster = await ProcessCluster.start({
    size: 1,
    ports: "shared",
    formedBy: () => ["--bootstrap-expect=1"],
    dataDirectories: [directory],
    secret: createSecret(),
  });
  try {
    const moved = new ConsulApi(cluster.node(1), AS_ROOT);
    const endpoint = [
      "--endpoint",
      `https://${cluster.node(1).apiAddress}`,
      "--secret-file",
      cluster.secretFile,
    ];
    // Parsing them as numbers would round the flags.
    const theirs = (await text(address, "kv/?recurse")).replace(/"Flags": ?(\d+)/g, '"Flags":"$1"');
    const ours = (await runCommand(["export", ...endpoint])).out.trim().split("\n");
    const hex = (value: string | null, encoding: BufferEncoding = "utf-8") =>
      Buffer.from(value ?? "", encoding).toString("hex");
    assert.deepEqual(
      ours
        .map((line) => JSON.parse(line))
        .map(({ encoding, flags = "0", key, value }) => `${key} ${flags} ${hex(value, encoding)}`),
      JSON.parse(theirs)
        .filter(({ Key }: { Key: string }) => Key !== "leader")
        .map(
          ({ Flags, Key, Value }: Record<"Flags" | "Key" | "Value", string>) =>
            `${Key} ${Flags} ${hex(Value, "base64")}`,
        ),
    );
    assert.doesNotMatch((await moved.ask("kv/lock")).text, /Session/);
    assert.match(
      (await moved.ask("health/service/pg?consistent")).text,
      /"DB.example".*"192.0.2.1".*"rack":"a".*"main".*5432.*"up".*"warning".*"sql".*"passing"/,
    );
    assert.deepEqual(
      [await moved.ids("cache"), await moved.ids("cache?passing")],
      [["cache", "cache"], []],
    );
    // The digest was taken of what Consul sent, flags included, and a restore checks it.
    await runCommand(["backup", `${directory}.backup`, ...endpoint]);
    const restored = await runCommand([
      "restore",
      `${directory}.backup`,
      "--data-dir",
      `${directory}.restored`,
    ]);
    assert.match(restored.out, new RegExp(`digest +${digest}`), restored.err);
  } finally {
    await cluster.stop();
  }
}

test(
  "import --from-consul moves keys, flags and external services, and says what it leaves",
  withPrograms(["consul"], async (stage) => {
    const consul = await startWithTls(stage);
    const { address, asRoot, put, tls } = consul;
    assert.match((await from(address, "--dry-run", ...asRoot)).out, /keys +0\n/);
    await fill(consul);

    const directory = join(stage.folder, "data");
    const { SecretID: weak } = await put<{ SecretID: string }>("acl/token", {});
    for (const flags of [[], ["--consul-token-file", await stage.write("weak", weak)]]) {
      const { code, err } = await from(address, "--data-dir", directory, ...flags);
      assert.equal(code, 14, err);
      assert.match(err, /global-management/);
    }
    assert.equal((await from(...tls.slice(0, 3), "--data-dir", directory, ...asRoot)).code, 6);
    assert.ok(!existsSync(directory));

    await put("acl/role", { Name: "admins", Policies: [{ Name: "global-management" }] });
    const { SecretID: ofRole } = await put<{ SecretID: string }>("acl/token", {
      Roles: [{ Name: "admins" }],
    });
    const byRole = ["--consul-token-file", await stage.write("of-role", ofRole)];
    const refused = await from(...tls, "--data-dir", directory, ...byRole);
    assert.deepEqual([refused.code, refused.out, existsSync(directory)], [11, "", false]);
    assert.equal(refused.err.match(/^ {2}services: .*(mesh|no!name)"$/gm)?.length, 2, refused.err);
    const { code, err, out } = await from(...tls, "--data-dir", directory, ...byRole, OF_SERVICES);
    assert.equal(code, 0, err);
    assert.match(
      out,
      /keys +1091\nexternal nodes +3\ntheir instances +3\ntokens; policies +4; 0\n.*\nmeanwhile +not written to/,
    );
    for (const line of [
      /end with their sessions: "leader"\n/,
      /sessions: .*"mine"/,
      /--secret-file/,
      /unlocked: "lock"\n/,
      /run commands.*"old\/service:web"/,
      /Connect: "DB.example\/mesh"/,
      /of agents.*"old\/web"\n/,
      /DNS labels.*"no!name"/,
      /--datacenter west/,
    ])
      assert.match(out, line);
    await assertServed(consul, directory, /digest +(\w+)/.exec(out)?.[1] ?? "none");
    await assertWritesAreNoticed(consul, directory);

    await put("kv/bad%FF");
    assert.match(
      (await from(address, "--dry-run", ...asRoot)).err,
      /"bad\ufffd", whose name is not UTF-8/,
    );
  }),
);

test(
  "E19: an import from Consul fails for a policy that stays behind, and for all that it can't see",
  withPrograms(["consul"], async (stage) => {
    const { address } = await startConsul(stage, WITH_ACLS);
    const answers = new Map<string, readonly [status: number, body: string]>();
    const relay = createServer(({ headers, url = "" }, answer) => {
      const [status, body] = answers.get(url) ?? [];
      if (status !== undefined) return void answer.writeHead(status).end(body);
      request(`http://${address}${url}`, { headers }, (got) =>
        got.pipe(answer.writeHead(got.statusCode ?? 0, got.headers)),
      ).end();
    });
    stage.defer(() => relay.close().closeAllConnections());
    await once(relay.listen(0, "127.0.0.1"), "listening");
    const [directory, token] = [join(stage.folder, "data"), await stage.write("token", ROOT_TOKEN)];
    const refusal = async (): Promise<string> => {
      const at = `127.0.0.1:${portOf(relay)}`;
      const { code, err } = await from(at, "--data-dir", directory, "--consul-token-file", token);
      assert.ok(!existsSync(directory), err);
      return `${code} ${err}`;
    };
    answers.set("/v1/query", [500, "No cluster leader"]);
    assert.match(await refusal(), /^6 .*No cluster leader/);
    answers.clear();
    // Only Consul Enterprise has namespaces.
    answers.set("/v1/namespaces", [200, '[{"Name":"default"},{"Name":"team"}]']);
    assert.match(await refusal(), /^11 .*\n {2}keys: .*namespaces: "team"\n/);
    answers.clear();
    const put = (path: string, body: object) => call(`PUT ${address}/v1/${path}`, body, AS_ROOT);
    await put("acl/policy", { Name: "odd", Rules: 'key "a" { policy = "Write" }' });
    await put("acl/token", { Description: "app", Policies: [{ Name: "odd" }] });
    await put("catalog/register", {
      ...DB,
      Check: {
        CheckID: "up",
        Status: "passing",
        Definition: { TCP: "192.0.2.1:1", Interval: "1h" },
      },
    });
    assert.match(await refusal(), /^11 .*access: .*"odd".*access: .* app".*services: the probes/s);
  }),
);
