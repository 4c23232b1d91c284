/** Holds one entry open on all members of a secured cluster, and tries every call that must go on. */
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { eventually, freePorts } from "@caucus/base/testing";
import {
  CAUCUS_BIN,
  type Endpoint,
  type NodeProcess,
  RegistryCluster,
  startCaucus,
} from "@caucus/cli/testing";
import { nodeTransport } from "@caucus/client";
import { createSecret } from "@caucus/security";
import { requestHttps } from "@caucus/security/testing";
import { Etcd3 } from "etcd3";
import { ConsulApi } from "../consul/consul-api.ts";

/** N102: a little longer than a member trusts the rights that it has last confirmed. */
const RIGHTS_STALE_MS = 10_500;
const ACL_RULES = 'session_prefix "" { policy = "write" }\nkey_prefix "" { policy = "read" }';

/** What the clients have. The entries behind the held one end all that is `doomed`. */
interface Scene {
  readonly cluster: RegistryCluster;
  readonly etcdPorts: readonly number[];
  readonly token: string;
  readonly aclToken: string;
  readonly lease: string;
  readonly session: string;
  readonly doomed: Readonly<Record<"lease" | "session" | "token" | "leaseOfToken", string>>;
}

function apiOf(node: Endpoint, token: string): ConsulApi {
  return new ConsulApi(node, {
    authorization: `Bearer ${token}`,
    "content-type": "application/json",
  });
}

async function prepare(cluster: RegistryCluster, etcdPorts: readonly number[]): Promise<Scene> {
  const member = cluster.members.node(1);
  const token = await cluster.token(
    "app",
    "read,write,delete=*",
    "discover=*",
    "register=*",
    "backup",
    "auth:manage",
    "leases:manage",
  );
  const other = await cluster.token("other", "read,write=*");
  const passwords = `${cluster.members.secretFile}.passwords`;
  writeFileSync(passwords, "app:secret\n");
  await cluster.caucus("auth", "user", "set", "user:app", "--roles", "app");
  await cluster.caucus("auth", "user", "passwords", passwords);
  const api = apiOf(member, token);
  await apiOf(await cluster.addAgent("edge"), token).settled();
  await api.ok("PUT kv/a", "1");
  await api.ok("PUT acl/policy", { Name: "app", Rules: ACL_RULES });
  const acl = await api.ok<{ SecretID: string }>("PUT acl/token", { Policies: [{ Name: "app" }] });
  const grant = async (owner: string): Promise<string> =>
    (await apiOf(member, owner).ok<{ id: string }>("POST /api/leases", { ttl_ms: 90_000 })).id;
  const create = async (): Promise<string> =>
    (await api.ok<{ ID: string }>("PUT session/create", { Node: "edge", TTL: "90s" })).ID;
  const doomed = {
    lease: await grant(token),
    session: await create(),
    token: other,
    leaseOfToken: await grant(other),
  };
  const [lease, session] = [await grant(token), await create()];
  return { cluster, etcdPorts, token, aclToken: acl.SecretID, lease, session, doomed };
}

async function tryHttp({ aclToken, lease, session, token }: Scene, node: Endpoint): Promise<void> {
  const api = apiOf(node, token);
  await api.ok(`POST /api/leases/${lease}/keep-alive`, {});
  for (const path of ["/readyz", "/api/read/a", "/api/kv?consistency=local", "/api/services"])
    await api.ok(path);
  for (const consul of [api, apiOf(node, aclToken)]) {
    await consul.ok(`PUT session/renew/${session}`, {});
    const { index } = await consul.ask("kv/a?stale");
    await consul.ok(`kv/?recurse&stale&index=${index}&wait=10ms`);
    await consul.ok(`session/info/${session}?stale`);
    await consul.ok("catalog/services?stale");
  }
  const url = `${node.tls ? "https" : "http"}://${node.apiAddress}`;
  const transport = nodeTransport({ ca: node.tls?.ca });
  const cluster = String((await api.ask("/api/read/a")).headers["caucus-cluster"]);
  const watch = { kind: "watch", cluster, key: "a", revision: 2 } as const;
  for await (const message of transport.subscribe(url, watch, AbortSignal.timeout(5_000), token))
    if (Object(message).kind === "events") return;
  assert.fail("a new watch must get the events that its node has");
}

function etcdOf(
  { etcdPorts }: Scene,
  node: NodeProcess,
  username: string,
  password: string,
): Etcd3 {
  return new Etcd3({
    hosts: `https://localhost:${etcdPorts[node.label - 1]}`,
    credentials: { rootCertificate: Buffer.from(node.tls?.ca ?? "") },
    auth: { username, password },
  });
}

async function tryEtcd(scene: Scene, node: NodeProcess): Promise<void> {
  const { aclToken, doomed, lease } = scene;
  const etcd = etcdOf(scene, node, "app", "secret");
  const withAclToken = etcdOf(scene, node, "any", aclToken);
  try {
    await withAclToken.kv.range({ key: Buffer.from("a"), serializable: true });
    const { count } = await etcd.kv.range({ key: Buffer.from("a"), serializable: true });
    assert.equal(count, "1");
    await (await etcd.watch().key("a").create()).cancel();
    const stream = await etcd.leaseClient.leaseKeepAlive();
    const answered = new Promise<{ ID: string; TTL: string }>((resolve, reject) => {
      stream.on("data", resolve).on("error", reject);
    });
    // A member sends its first renewal by itself, and the next two in one batch.
    for (const ID of [doomed.lease, doomed.lease, lease]) stream.write({ ID });
    const { ID, TTL } = await answered.finally(() => stream.cancel());
    assert.deepEqual([ID, TTL], [lease, "90"]);
  } finally {
    etcd.close();
    withAclToken.close();
  }
}

async function tryAll(scene: Scene): Promise<void> {
  const { agents, members } = scene.cluster;
  const agentToken = readFileSync(join(members.secretFile, "../edge-token"), "utf8");
  await Promise.all([
    ...[...members.running, ...agents].map((node) => tryHttp(scene, node)),
    ...members.running.map((node) => tryEtcd(scene, node)),
    ...members.running.map((node) =>
      apiOf(node, agentToken).ok("POST /api/registry/presence", { node: "edge" }),
    ),
  ]);
}

/** Each of these must wait for the held entry, and then be refused. */
function tryDoomed({ cluster, doomed, token }: Scene): Promise<{ status: number }>[] {
  return cluster.members.running.flatMap((node) => [
    apiOf(node, token).ask(`POST /api/leases/${doomed.lease}/keep-alive`, {}),
    apiOf(node, token).ask(`PUT session/renew/${doomed.session}`, {}),
    apiOf(node, doomed.token).ask(`POST /api/leases/${doomed.leaseOfToken}/keep-alive`, {}),
    apiOf(node, doomed.token).ask("/api/read/a"),
  ]);
}

/** Resolves once the entry is held, and the ends of all that is doomed are in the log behind it. */
async function holdEntry({ doomed }: Scene, leader: NodeProcess): Promise<void> {
  const submit = async (method: string, path: string): Promise<void> => {
    const url = `https://${leader.apiAddress}${path}`;
    assert.match((await requestHttps(url, { ...leader.tls, method })).text, /"outcome":"unknown"/);
  };
  const remove = (path: string): Promise<unknown> =>
    eventually(`${path} is proposed`, () => submit("DELETE", `${path}?timeout_ms=500`));
  await remove("/api/kv/held-open/1");
  await eventually("the entry is held", () => leader.output.includes("the entry is held"));
  // Consul's API takes no timeout, so this answer would come too late to wait for it.
  void submit("PUT", `/v1/session/destroy/${doomed.session}`).catch(() => {});
  await Promise.all([`/api/leases/${doomed.lease}`, "/api/auth/roles/other"].map(remove));
}

test("N39 N85 N102 N205 N206: what is promised goes on during a long entry, also under a new leader", async (t) => {
  const etcdPorts = await freePorts(3);
  await using cluster = await RegistryCluster.start({
    size: 3,
    secret: createSecret(),
    program: join(CAUCUS_BIN, "../../src/main.ts"),
    nodeOptions: ["--import", new URL("./held-entry.ts", import.meta.url).href],
    formedBy: (addresses, at) => [
      "--join",
      addresses.join(),
      "--etcd-addr",
      `127.0.0.1:${etcdPorts[at]}`,
    ],
  });
  const { members } = cluster;
  const scene = await prepare(cluster, etcdPorts);
  const leader = await members.leader();
  await holdEntry(scene, leader);
  const staleMs = performance.now() + RIGHTS_STALE_MS;
  const follower = members.nodes.find((node) => node !== leader) ?? assert.fail();
  const backup = startCaucus([
    "backup",
    `${members.secretFile}.backup`,
    "--endpoint",
    `https://${follower.apiAddress}`,
    "--secret-file",
    members.secretFile,
  ]);
  t.after(() => backup.child.kill());
  while (performance.now() < staleMs) await tryAll(scene);
  await tryAll(scene);
  assert.equal(
    (await apiOf(follower, scene.token).ask("/api/backup?consistency=local")).status,
    200,
  );

  await leader.kill();
  await members.leader();
  await members.ready();
  const doomed = tryDoomed(scene);
  await tryAll(scene);
  for (const node of members.running) node.signal("SIGURG");
  const waited = (await Promise.all(doomed)).map(({ status }) => status);
  assert.ok(!waited.includes(200), `${waited}`);
  const refusals = (await Promise.all(tryDoomed(scene))).map(({ status }) => status);
  assert.deepEqual(refusals, [404, 404, 403, 403, 404, 404, 403, 403]);
  await tryHttp(scene, follower);
  assert.equal((await backup.ended).code, 0, backup.printed());
  assert.match(backup.printed(), /the backup has not begun yet; waiting/);
});
