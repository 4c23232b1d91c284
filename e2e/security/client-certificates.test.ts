import assert from "node:assert/strict";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { request } from "node:https";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { eventually } from "@caucus/base/testing";
import { RegistryCluster, runCommand, scratchFolder, startCaucus } from "@caucus/cli/testing";
import { AGENT_PROOF_HEADER, agentProofOf, authorityBundle, createSecret } from "@caucus/security";
import { certificateFor, type HttpsOptions, requestHttps } from "@caucus/security/testing";
import { ConsulApi } from "../consul/consul-api.ts";
import { freeAddress } from "../etcd/moving.ts";

const ANONYMOUS = "/v1/acl/token/00000000-0000-0000-0000-000000000002";
const RELAY = { connection: "upgrade", upgrade: "caucus-relay/1" };
const SOCKET = {
  connection: "upgrade",
  upgrade: "websocket",
  "sec-websocket-version": "13",
  "sec-websocket-key": "AAAAAAAAAAAAAAAAAAAAAA==",
};

/** A member that demands certificates, and whose anonymous token may do everything. */
async function start(t: TestContext) {
  const folder = scratchFolder(t);
  const file = (name: string, text: string): string => {
    writeFileSync(join(folder, name), text, { mode: 0o600 });
    return join(folder, name);
  };
  const [secret, company] = [createSecret(), createSecret()];
  const ca = await authorityBundle([secret, company]);
  const demand = [
    "--client-cert-auth",
    `--client-ca-file=${file("clients", await authorityBundle([company]))}`,
  ];
  const [etcd, health] = [await freeAddress(), await freeAddress()];
  const flags = [...demand, `--etcd-addr=${etcd}`, `--health-addr=${health}`];
  const cluster = await RegistryCluster.start({ secret, flags });
  t.after(() => cluster[Symbol.asyncDispose]());
  const { apiAddress: member, tls: root } = cluster.members.node(1);
  const ask = (place: string, options: HttpsOptions = {}) =>
    requestHttps(`https://${place}`, { ca, ...options });
  const status = async (place: string, options?: HttpsOptions) =>
    (await ask(place, options)).status;
  const put = async (path: string, json: unknown) =>
    assert.equal(await status(member + path, { ...root, method: "PUT", json }), 200);
  await eventually("ACLs work", () =>
    put(ANONYMOUS, { Policies: [{ Name: "global-management" }] }),
  );
  await put("/v1/kv/a", 1);
  const app = await certificateFor(company, "127.0.0.1");
  const ofApp = [`cert-file=${file("cert", app.cert)}`, `key-file=${file("key", app.key)}`];
  return {
    app,
    ask,
    ca,
    cluster,
    company,
    demand,
    etcd,
    file,
    health,
    member,
    ofApp,
    secret,
    status,
  };
}

type Setting = Awaited<ReturnType<typeof start>>;

async function guardsAllRoutes({
  app,
  ask,
  ca,
  cluster,
  etcd,
  file,
  health,
  member,
  ofApp,
  status,
}: Setting) {
  const token = await cluster.token("all", "read=*", "cluster:view");
  const headers = { authorization: `Bearer ${token}` };
  const { paths } = JSON.parse((await ask(`${member}/spec`, app)).text) as {
    paths: Record<string, object>;
  };
  const served: string[] = [];
  for (const [path, methods] of Object.entries({ ...paths, "/v1/kv/a": { get: {} } })) {
    for (const method of Object.keys(methods)) {
      const answer = await ask(member + path.replace(/{.*?}/g, "a"), { method, headers });
      if (answer.status !== 401) served.push(path);
    }
  }
  assert.deepEqual(
    served.sort((a, b) => a.localeCompare(b)),
    ["/api/auth/invitations/redeem", "/api/ca", "/healthz", "/leader", "/livez", "/readyz"],
  );
  const foreign = { [AGENT_PROOF_HEADER]: agentProofOf(createSecret()) };
  assert.equal(await status(`${member}/api/relay`, { headers: { ...RELAY, ...foreign } }), 401);
  assert.equal(
    await status(`${member}/api/cluster/events`, { headers: { ...SOCKET, ...headers } }),
    401,
  );
  assert.match(
    (await ask(`${etcd}/v3/kv/range`, { headers, json: {} })).text,
    /requires a client certificate/,
  );
  assert.equal((await fetch(`http://${health}/metrics`, { method: "HEAD" })).status, 200);
  const get = [
    "kv",
    "get",
    "a",
    `--endpoint=${member}`,
    `--ca-file=${file("ca", ca)}`,
    `--token-file=${file("token", token)}`,
  ];
  assert.match((await runCommand(get)).err, /requires a client certificate/);
  assert.equal((await runCommand([...get, ...ofApp.map((flag) => `--${flag}`)])).out.trim(), "1");
}

async function lendsAnonymousToken({ app, cluster, company, member, status }: Setting) {
  assert.equal(await status(`${member}/v1/kv/a`, app), 200);
  assert.equal(await status(`${member}/api/kv/a`, app), 403);
  await cluster.caucus("auth", "user", "set", "cert:watcher", "--roles", "monitor");
  await cluster.caucus("auth", "user", "set", "cert:gone", "--disabled");
  for (const name of ["watcher", "gone"])
    assert.equal(await status(`${member}/v1/kv/a`, await certificateFor(company, name)), 403);
}

async function servesAgents({ app, ask, cluster, demand, ofApp, status }: Setting) {
  const agent = await cluster.addAgent("edge");
  await eventually("it serves loopback", () => new ConsulApi(agent).ok("kv/a"));
  const withTls = (name: string, listen: string, more: readonly string[]) =>
    startCaucus([
      "node",
      `--node-name=${name}`,
      `--listen=${listen}`,
      ...agent.flags,
      ...ofApp.map((flag) => `--tls-${flag}`),
      ...more,
    ]);
  const [open, guarded] = [await freeAddress(), await freeAddress()];
  await using _open = withTls("open", open, []);
  await using _guarded = withTls("guarded", guarded, demand);
  for (const path of ["/v1/kv/a", "/v1/catalog/nodes"]) {
    await eventually(path, async () => assert.equal(await status(guarded + path, app), 200));
    assert.equal(await status(guarded + path), 401);
  }
  await eventually("the member refuses the open agent", async () =>
    assert.match((await ask(`${open}/v1/kv/a`)).text, /needs --client-cert-auth itself/),
  );
  const plain = await cluster.addAgent("plain", ["--plain-http-networks=172.17.0.0/16"]);
  await eventually("the member refuses an agent with plain networks", async () => {
    const answer = await fetch(`http://${plain.apiAddress}/v1/kv/a`);
    assert.match(await answer.text(), /none may have --plain-http-networks/);
  });
  assert.equal((await fetch(`http://${plain.apiAddress}/v1/catalog/nodes`)).ok, false);
}

async function endsWithSecret({ ca, cluster, member, secret }: Setting) {
  const headers = { ...RELAY, [AGENT_PROOF_HEADER]: agentProofOf(secret.agent) };
  const [, socket] = await once(
    request(`https://${member}/api/relay`, { ca, headers }).end(),
    "upgrade",
  );
  socket.on("error", () => {}).resume();
  writeFileSync(cluster.members.secretFile, createSecret().reveal());
  await eventually("the relay is closed", () => socket.destroyed);
}

test("--client-cert-auth", async (t) => {
  const setting = await start(t);
  await t.test("without a certificate, a token opens no route with data", () =>
    guardsAllRoutes(setting),
  );
  await t.test("H185: below /v1, only a certificate without a role has the anonymous token", () =>
    lendsAnonymousToken(setting),
  );
  await t.test("an agent passes only if it serves loopback, or demands certificates too", () =>
    servesAgents(setting),
  );
  await t.test("an agent's relay ends with its secret", () => endsWithSecret(setting));
});
