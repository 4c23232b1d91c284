/** Finding a runaway client and slowing it down, as the runbook says. */
import assert from "node:assert/strict";
import { Agent } from "node:http";
import { type TestContext, test } from "node:test";
import { eventually, freePorts } from "@caucus/base/testing";
import { RegistryCluster, runCommand } from "@caucus/cli/testing";
import { type Client, createClient, nodeTransport } from "@caucus/client";
import { createSecret, rootCredentials } from "@caucus/security";
import { Etcd3 } from "etcd3";
import { WebSocket } from "ws";
import { ConsulApi } from "../consul/consul-api.ts";

const secret = createSecret();
const root = await rootCredentials([secret]);

const times = <Result>(count: number, call: (at: number) => Promise<Result>) =>
  Promise.all(Array.from({ length: count }, (_, at) => call(at)));

/** The outcomes of twelve calls at once, far more than a throttle of one per second lets through. */
async function burst(call: () => PromiseLike<unknown>): Promise<string> {
  return (await times(12, async () => call().then(() => "", String))).join("");
}

function commandsAt({ members }: RegistryCluster, ...flags: string[]) {
  return async (line: string): Promise<string> => {
    const { err, out } = await runCommand([
      ...line.split(" "),
      `--endpoint=${members.node(1).apiAddress}`,
      "--timeout-ms=20000",
      ...flags,
    ]);
    return out + err;
  };
}

function clientAt({ members }: RegistryCluster, id: number, token?: string): Client {
  const transport = nodeTransport(token === undefined ? root : { ca: root.ca });
  return createClient({
    endpoints: [`https://${members.node(id).apiAddress}`],
    token,
    transport,
    timeoutMs: 20_000,
  });
}

test("H241, H242: among 50 quiet clients, the runbook finds the busy and the large one, and slows the first", async () => {
  await using cluster = await RegistryCluster.start({ size: 3, secret });
  const [agent, admin] = [await cluster.addAgent("edge"), clientAt(cluster, 1)];
  const caucus = commandsAt(cluster, `--secret-file=${cluster.members.secretFile}`);
  const userOf = async (name: string, at: number, roles = ["writer"]) =>
    clientAt(cluster, 1 + (at % 3), (await admin.auth.createToken({ name, roles })).token);
  const [quiet, filler] = [
    await times(50, (at) => userOf(`quiet-${at}`, at)),
    await userOf("filler", 2),
  ];
  const { token } = await admin.auth.createToken({ name: "admin", roles: ["admin"] });
  const { AccessorID, SecretID } = await new ConsulApi(cluster.members.node(1), {
    authorization: `Bearer ${token}`,
  }).ok<Record<"AccessorID" | "SecretID", string>>("PUT acl/bootstrap");
  const hammer = new ConsulApi(agent, { "x-consul-token": SecretID });
  const session = await eventually("a session", () =>
    hammer.ok<{ ID: string }>("PUT session/create", { TTL: "1h" }),
  );
  const hit = () => hammer.ok("PUT kv/jobs/queue/head", "x");
  // A slow machine may take longer than `top` looks back.
  await eventually("top finds both", async () => {
    await Promise.all(quiet.map((client, at) => client.write(`apps/${at}/state`, "ok")));
    await Promise.all([
      times(200, hit),
      times(10, (at) => filler.write(`logs/\u009b\u001b[2J/${at}`, "x".repeat(100_000))),
    ]);
    const top = await caucus("top");
    assert.match(top, new RegExp(`^CALLER.*\nconsul:${AccessorID} [^]*\nPREFIX.*\n"jobs/queue/" `));
    assert.doesNotMatch(top, /[^\n -~]/);
    assert.match(await caucus("top --sort received"), /^CALLER.*\ntoken:filler /);
  });
  assert.match(await caucus("kv usage"), /^PREFIX.*\n"logs\/" +10 +1\.0 MB /);
  assert.match(await caucus("kv usage logs/"), /"logs\/\\u009b\\u001b\[2J\/"/);
  assert.ok(!(await caucus("top --json --limit 100")).includes(SecretID));

  const operator = await userOf("operator", 1, ["operator"]);
  await new ConsulApi(agent).ask("kv/anonymous");
  const seen = await operator.top({ limit: 100 });
  assert.doesNotMatch(seen.callers.map(({ name }) => name).join(), /consul:0{8}-/);
  assert.deepEqual([seen.prefixes, seen.isFiltered], [[], true]);
  await assert.rejects(operator.usage("logs/"), { code: "permission_denied" });
  await assert.rejects(filler.top(), { code: "permission_denied" });
  await assert.rejects(operator.setThrottle(`token:${token}`, 1), /caller must be a name/);

  assert.match(await caucus("throttle set token:fillre --rate 1"), /Is it spelled right/);
  await caucus(`throttle set consul:${AccessorID} --rate 1`);
  assert.match(await caucus("throttle list"), new RegExp(`consul:${AccessorID} +1\n`));
  await eventually("top names it", async () =>
    assert.match(await caucus("top"), new RegExp(`consul:${AccessorID} is throttled to 1 calls/s`)),
  );
  assert.match(await caucus("doctor"), /^warning +throttles +2 callers are throttled\n.*list/m);
  await eventually("it is slowed", async () =>
    assert.match(await burst(hit), /has throttled consul:/),
  );
  assert.equal(await burst(() => hammer.ok(`PUT session/renew/${session.ID}`)), "");
  assert.equal(await burst(() => filler.write("logs/more", "x")), "");
  await caucus(`throttle delete consul:${AccessorID}`);
  await eventually("it is fast again", async () => assert.equal(await burst(hit), ""));

  await cluster.members.node(3).kill();
  await eventually("top names the gap", async () =>
    assert.match(await caucus("top"), /Node 3 is not included: no answer/),
  );
});

async function startOpenMember(t: TestContext) {
  const hosts = `127.0.0.1:${(await freePorts(1))[0]}`;
  const cluster = await RegistryCluster.start({ flags: [`--etcd-addr=${hosts}`] });
  const node = cluster.members.node(1);
  // By default, this client repeats failed calls and then stops calling.
  const once = () => ({ execute: (call: () => unknown) => call() }) as never;
  const etcd = new Etcd3({ hosts, faultHandling: { host: once, global: once() } });
  t.after(() => etcd.close());
  t.after(() => cluster[Symbol.asyncDispose]());
  const client = createClient({ endpoints: [`http://${node.apiAddress}`], timeoutMs: 20_000 });
  return { client, cluster, etcd, node, gateway: { apiAddress: hosts }, http: new ConsulApi(node) };
}

async function countsEveryApi({
  gateway,
  client,
  etcd,
  http,
  node,
}: Awaited<ReturnType<typeof startOpenMember>>) {
  const having = async (measure: "watches" | "sent" | "received") =>
    (await client.top()).prefixes
      .filter((row) => row[measure] > 5_000 * row.calls * Number(measure !== "watches"))
      .map(({ name }) => name)
      .sort()
      .join(" ");
  const value = "x".repeat(100_000);
  await client.write("own/k", value);
  await client.transaction().put("own/txn/k", value).commit();
  await etcd.put("etcd/k").value(value);
  await etcd.if("x", "Version", "==", 0).then(etcd.put("etcd/txn/k").value(value)).commit();
  await http.ok("PUT kv/consul/k", value);
  await http.ok("PUT txn", [{ KV: { Verb: "set", Key: "consul/txn/k", Value: value } }]);
  assert.equal(await having("received"), "consul/ consul/txn/ etcd/ etcd/txn/ own/ own/txn/");
  await Promise.all([
    client.list("own/"),
    etcd.getAll().prefix("etcd/").strings(),
    http.ok("kv/consul/?recurse"),
  ]);
  assert.equal(await having("sent"), "consul/ etcd/ own/");
  await eventually("the keys are counted", async () =>
    assert.match(
      (await http.ask("/metrics/prometheus")).text,
      /^caucus_kv_keys 6$.*^etcd_debugging_mvcc_keys_total 6$/ms,
    ),
  );

  const waiting = new Agent();
  new ConsulApi(gateway, {}, waiting)
    .ask("POST /v3/watch", { create_request: { key: btoa("w/etcd/k") } })
    .catch(() => {});
  const { index } = await http.ask("kv/w/consul/k");
  for (const path of [`kv/w/consul/k?index=${index}`, "/api/watch?prefix=w/events/"])
    new ConsulApi(node, {}, waiting).ask(path).catch(() => {});
  const socket = await openSocket(node.apiAddress);
  socket.send(JSON.stringify({ kind: "watch", id: "a", prefix: "w/socket/" }));
  await eventually("all watch", async () =>
    assert.equal(await having("watches"), "w/consul/ w/etcd/ w/events/ w/socket/"),
  );
  await client.write("w/socket/k", value);
  await eventually("the event counts", async () => assert.match(await having("sent"), /w\/socket/));
  waiting.destroy();
  socket.terminate();
  await eventually("none watches", async () => (await client.top()).total.watches === 0);
}

async function openSocket(address: string): Promise<WebSocket> {
  const socket = new WebSocket(`ws://${address}/api/socket`).on("error", () => {});
  await new Promise((resolve) => socket.once("open", resolve));
  return socket;
}

test("H241: top counts every API, and a throttled address keeps its leases and can undo its throttle", async (t) => {
  const member = await startOpenMember(t);
  const { client, cluster, etcd, http, node } = member;
  const caucus = commandsAt(cluster);
  await countsEveryApi(member);
  const { ID: id } = await etcd.leaseClient.leaseGrant({ TTL: 600 });
  assert.match(await caucus("throttle set user:ann --rate 1"), /has no users/);
  assert.match(await caucus("throttle set ::FFFF:127.0.0.1 --rate 1"), /^address:127.0.0.1 +1$/m);
  await eventually("all APIs are slowed", async () => {
    const calls = [
      () => http.ok("kv/consul/k"),
      () => http.ok("/api/read/own/k"),
      () => etcd.get("k").string(),
    ];
    for (const outcome of await Promise.all(calls.map(burst)))
      assert.match(outcome, /has throttled/);
  });
  assert.ok((await client.top()).total.errors > 0);
  for (const spared of [
    () => new ConsulApi(member.gateway).ok("POST /v3/lease/keepalive", { ID: id }),
    () => http.ok(`POST /api/leases/${id}/keep-alive`),
    () => http.ok("/readyz"),
    () => http.ok("/api/throttles"),
  ])
    assert.equal(await burst(spared), "");
  const [socket, heard] = [await openSocket(node.apiAddress), [] as string[]];
  socket.on("message", (data) => heard.push(String(data)));
  for (let at = 0; at < 150; at++)
    socket.send(JSON.stringify({ kind: "watch", id: `${at}`, key: "k" }));
  socket.send(JSON.stringify({ kind: "renew", leases: [id] }));
  await eventually("the socket renews", () => /has throttled.*"renewed"/.test(heard.join()));
  assert.equal(await caucus("throttle delete address:127.0.0.1"), "CALLER  CALLS/S\n");
  // A member reads the list of throttles four times a second.
  await eventually("it has ended", async () => !/throttled/.test(await caucus("doctor")));
});

test("N51: a write whose time has passed in a throttle is not applied", async (t) => {
  const { client, node } = await startOpenMember(t);
  await client.setThrottle("address:127.0.0.1", 1);
  let number = 0;
  const put = async () => {
    const url = `http://${node.apiAddress}/api/kv/late-${++number}`;
    const response = await fetch(`${url}?timeout_ms=200`, { method: "PUT", body: "x" });
    return { url, body: await response.text() };
  };
  const late = await eventually("a put has waited for longer than its timeout", async () => {
    const answers = await times(3, put);
    return answers.find(({ body }) => /timed out before/.test(body)) ?? assert.fail();
  });
  assert.match(late.body, /not_applied/);
  await eventually("it is absent", async () => assert.equal((await fetch(late.url)).status, 404));
});
