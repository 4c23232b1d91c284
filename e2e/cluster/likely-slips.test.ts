/** A command that would not do what its user meant fails, and names the other way. */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { rm } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { eventually, freePorts } from "@caucus/base/testing";
import {
  clusterView,
  RegistryCluster,
  runCommand,
  scratchFolder,
  withCluster,
} from "@caucus/cli/testing";
import { createSecret } from "@caucus/security";
import { ConsulApi } from "../consul/consul-api.ts";

function asRootOf({ members }: RegistryCluster) {
  const asRoot = [
    `--endpoint=https://${members.node(1).apiAddress}`,
    `--secret-file=${members.secretFile}`,
  ];
  return (line: string) => runCommand([...line.split(" "), ...asRoot]);
}

test("a prefix and a permission that are spelled as the other are refused", async (t) => {
  await using cluster = await RegistryCluster.start({ secret: createSecret() });
  const run = asRootOf(cluster);
  await eventually("a key", () => cluster.caucus("kv", "put", "app/a", "1"));
  const keys = join(scratchFolder(t), "keys.ndjson");
  writeFileSync(keys, '{"key":"b","value":"1"}\n');
  const lines = [
    `import ${keys} --prefix app/* --dry-run`,
    "auth quota set app/* --keys-max 2",
    "auth can read app/* --prefix",
    "export --prefix app/*",
    "kv list app/*",
    "kv usage app/*",
    "kv changes app/*",
    "kv diff app/* --since 1",
    "kv delete app/* --prefix",
    "kv delete app/* --prefix --in-pieces",
    "service list --prefix app/*",
  ];
  for (const line of [...lines, "kv watch app/*", `import ${keys} --prefix app/*`]) {
    const { code, err } = await run(line);
    assert.match(`${code} ${err}`, /^2 .* no wildcards; did you mean "app\/"\? \(--literal/, line);
  }
  assert.match((await run("service list --prefix web-*-eu")).err, /filter .* caucus service list /);
  for (const line of lines) assert.equal((await run(`${line} --literal`)).code, 0, line);
  for (const prefix of ["app/*", "ap/"]) {
    const { code, err } = await run(`kv revert ${prefix} --to 1 --plan-dir ${scratchFolder(t)}`);
    assert.match(`${code} ${err}`, /^2 .*no key begins with/);
  }
  assert.equal((await run("kv get app/a")).code, 0);
  for (const line of ["kv put app/* 1", "kv changes app/* --exact", "auth role set a read=app/*"])
    assert.equal((await run(line)).code, 0, line);
  assert.match((await run("kv list app/* --keys-only")).out, /^app\/\*\n$/);
  assert.match((await run("kv delete app/* --prefix")).out, /keys deleted: 1/);
  assert.equal((await run("auth quota delete app/*")).code, 0);
  assert.match((await run("auth role set b read=app/")).err, /only the one key.*'read=app\/\*'/);
  assert.doesNotMatch((await run("auth role list")).out, /^b /m);
  assert.equal((await run("auth role set b read=app/ --literal")).code, 0);
  assert.equal((await run("auth role set b read=app/ read=app/*")).code, 0);

  await run("auth quota set app/ --keys-max 9");
  await run("throttle set token:app --rate 9");
  for (const line of [
    "auth quota delete app",
    "auth quota delete app/*",
    "throttle delete token:ap",
  ])
    assert.equal((await run(line)).code, 8, line);
  assert.equal((await run("throttle delete token:app")).code, 0);
});

test("a slip about a user or a password fails the command", async (t) => {
  await using cluster = await RegistryCluster.start({ secret: createSecret() });
  const run = asRootOf(cluster);
  await eventually("a token", () =>
    cluster.caucus("auth", "token", "create", "bob", "--roles=reader"),
  );
  const misspelt = await run("auth user set token:bbo --disabled");
  assert.match(`${misspelt.code} ${misspelt.err}`, /^8 .*no token has that name/);
  assert.equal((await run("auth user set token:bob --disabled")).code, 0);

  assert.equal((await run("auth user set cert:app --disabled")).err, "");
  await run("auth settings --etcd-users on");
  const roles = await run("auth user set cert:app --roles reader");
  assert.match(`${roles.code} ${roles.err}`, /^[1-9]\d* .*no effect.*user:COMMON-NAME/);
  for (const line of ["auth user set cert:app", "auth user delete cert:app"])
    assert.match((await run(line)).out, /stays disabled until .* --enabled/);
  assert.equal((await run("auth user set cert:app --enabled")).out, "user cert:app is set\n");
  await run("auth user set user:ann");
  const passwords = join(scratchFolder(t), "passwords");
  writeFileSync(passwords, "ann:secret \n");
  const blank = await run(`auth user passwords ${passwords}`);
  assert.match(`${blank.code} ${blank.err}`, /^2 .*nothing was changed.* line 1 has a blank/);

  const password = join(scratchFolder(t), "password");
  writeFileSync(password, "secret \n");
  const { code, err } = await run(
    `export --etcd-snapshot ${password}.db --root-password-file ${password}`,
  );
  assert.match(`${code} ${err}`, /^2 .*--root-password-file has a blank/);
});

test("V27: an address that DNS can't serve is registered, with a warning", async () => {
  await using cluster = await RegistryCluster.start();
  const agent = await cluster.addAgent("edge");
  const run = (...words: string[]) => runCommand([...words, `--endpoint=${agent.apiAddress}`]);
  const register = (name: string, address: string) =>
    eventually("the agent is ready", async () => {
      const ran = await run("service", "register", name, "--port=80", "--address", address);
      return ran.code === 0 && ran;
    });
  const warning = /"10.0.0.7 172.17.0.1 " of web is not one host, so DNS/;
  assert.match((await register("web", "10.0.0.7 172.17.0.1 ")).err, warning);
  assert.match((await run("service", "show", "web")).err, warning);
  assert.match((await register("typo", "10.0.0.256")).err, /no valid IP address/);
  assert.equal((await register("api", "grpc://10.0.0.7:9000")).err, "");

  const member = cluster.members.node(1);
  await new ConsulApi(agent).ok("PUT agent/service/register", { Name: "db", Address: "a b" });
  const Service = { Service: "pg", Address: "a b" };
  await new ConsulApi(member).ok("PUT catalog/register", { Node: "far", Address: "::1", Service });
  await eventually("the logs", () => {
    assert.match(agent.output, /of db is not one host/);
    assert.match(member.output, /of pg is not one host/);
  });
});

test("a guessed variable, command or port gets the right one", async () => {
  const etcd = `127.0.0.1:${(await freePorts(1))[0]}`;
  await using cluster = await RegistryCluster.start({ flags: ["--etcd-addr", etcd] });
  const { apiAddress } = cluster.members.node(1);
  const { err } = await runCommand(["kv", "get", "a", `--endpoint=${etcd}`]);
  assert.match(err, /port of etcd's API/);
  const environment = { CAUCUS_HTTP_ADDR: apiAddress, CAUCUS_ENDPOINT: apiAddress };
  assert.equal((await runCommand(["kv", "put", "a", "1"], { environment })).err, "");
  assert.deepEqual(await runCommand(["version"]), await runCommand(["--version"]));
});

test("N28: a removal takes the learner that stands by too, unless it is to stay", async () => {
  await withCluster({ flags: ["--replace-after-ms=3600000"] }, async (cluster) => {
    const one = cluster.node(1);
    const ids = async () => (await clusterView(one)).members.map(({ id }) => id).sort();
    for (const [id, more, left] of [
      [3, ["--keep-replacement"], [1, 2, 3]],
      [2, [], [1, 3]],
    ] as const) {
      const node = cluster.node(id);
      await node.kill("SIGTERM");
      await rm(node.dataDirectory, { recursive: true });
      await node.start();
      await eventually("a learner stands by", async () => (await ids()).length === 4);
      const run = (...words: string[]) =>
        runCommand(["cluster", ...words, `${id}`, `--endpoint=${one.apiAddress}`]);
      const { code, err } = await run("remove", ...more);
      assert.deepEqual([code, err, await ids()], [0, "", left]);
      if (id === 3) await eventually("its vote", async () => (await run("promote")).code === 0);
    }
  });
});
