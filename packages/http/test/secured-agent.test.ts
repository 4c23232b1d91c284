/** An agent with a secret, in front of members with TLS and real rights. */
import assert from "node:assert/strict";
import { once } from "node:events";
import type { RequestListener } from "node:http";
import { createServer } from "node:https";
import type { AddressInfo, Socket } from "node:net";
import { PassThrough } from "node:stream";
import { type TestContext, test } from "node:test";
import { connect } from "node:tls";
import { memorySizes, setMemory } from "@caucus/base";
import { eventually } from "@caucus/base/testing";
import { createAgentService, startGossip } from "@caucus/node";
import {
  authorityBundle,
  CLUSTER_SERVER_NAME,
  type ClusterSecret,
  createSecret,
  NodeSecurity,
  type NodeSecurityOptions,
} from "@caucus/security";
import { certificateFor, requestHttps } from "@caucus/security/testing";
import { DOWNLOAD_BYTES } from "@caucus/server";
import { WebSocket } from "ws";
import { createHttpServer } from "../src/index.ts";
import { gossiped, startPretender } from "./agent.ts";
import { type Bearer, bearer, root, type SecuredApi, secret, serveSecured } from "./secured-api.ts";
import { SocketClient } from "./socket-client.ts";

const ROLE = {
  grants: [{ allow: ["read", "write"], prefix: "a" }],
  rights: ["cluster:view", "gossip:read"],
};

function portOf({ url }: SecuredApi): number {
  return Number(new URL(url).port);
}

/** Gossip shows members at these ports. The first is preferred. */
async function securedAgent(
  t: TestContext,
  ports: readonly number[],
  options: Partial<NodeSecurityOptions> = {},
) {
  const security = await NodeSecurity.create({ ring: [secret.agent], ...options });
  const about = { apiAddress: "127.0.0.1:1", version: "1.2.3", raft: undefined };
  const { leave, service: gossip } = await startGossip(
    { listenAddress: "127.0.0.1:0", security },
    about,
  );
  t.mock.method(gossip, "members", () =>
    ports.map((port, at) => gossiped(at + 1, port, at === 0 ? "live" : "unknown")),
  );
  const server = await createHttpServer({
    service: createAgentService({ ...about, gossip }),
    gossip,
    security,
    closeGraceMs: 10,
  });
  t.after(() => Promise.all([leave(), server.close()]));
  const address = `127.0.0.1:${(await server.listen("127.0.0.1", 0)).port}`;
  const ask = (line: string, who?: Bearer): Promise<Response> => {
    const [method = "", path, body = null] = line.split(" ");
    return fetch(`http://${address}${path}`, { method, body, headers: { ...who?.headers } });
  };
  const status = async (line: string, who?: Bearer) => (await ask(line, who)).status;
  return { address, ask, gossip, security, status };
}

async function tlsPretender(
  t: TestContext,
  issuer: ClusterSecret,
  answer: RequestListener,
): Promise<number> {
  const server = createServer(await certificateFor(issuer, CLUSTER_SERVER_NAME), answer).listen(
    0,
    "127.0.0.1",
  );
  t.after(() => server.close().closeAllConnections());
  await once(server, "listening");
  return (server.address() as AddressInfo).port;
}

async function followEvents(
  address: string,
  token: string,
): Promise<{ readonly ended: Promise<string> }> {
  const protocols = ["caucus.v1", `caucus.bearer.${Buffer.from(token).toString("base64url")}`];
  const socket = new WebSocket(`ws://${address}/api/cluster/events`, protocols);
  await once(socket, "message");
  return { ended: once(socket, "close").then((end) => end.join(" ")) };
}

test("H130, H131: through an agent, a client may do what its own token allows", async (t) => {
  const member = await serveSecured(t);
  const { ask, gossip, status } = await securedAgent(t, [portOf(member)]);
  const [user, writer] = [
    await member.user("user", ROLE),
    await member.user("setter", { rights: ["gossip:write"] }),
  ];
  assert.ok((await ask("PUT /api/kv/a 1", user)).ok);
  assert.equal(await status("PUT /api/kv/b 1", user), 403);
  assert.equal(await status("GET /members", user), 200);
  assert.equal(await status("GET /set_kv?key=k&value=v", user), 403);
  assert.equal(gossip.get("k"), undefined);
  assert.equal(await status("GET /set_kv?key=k&value=v", writer), 200);
  assert.match(await (await ask("GET /readyz", user)).text(), /passed on/);
  assert.deepEqual(await (await ask("GET /readyz", writer)).json(), { ready: true, reasons: [] });
  await member.json(root, `DELETE /api/auth/tokens/${user.id}`);
  assert.equal(await status("GET /members", user), 401);
});

test("H130, H182: each relayed request is judged by its own token, and only under a current secret", async (t) => {
  const member = await serveSecured(t);
  const { security, status } = await securedAgent(t, [portOf(member)]);
  const user = await member.user("user", ROLE);
  const asked = [
    status("PUT /v1/kv/a 1", user),
    status("PUT /v1/kv/b 1", user),
    status("GET /v1/kv/a"),
    status("GET /v1/kv/a", bearer("x")),
  ];
  assert.deepEqual(await Promise.all(asked), [200, 403, 403, 403]);
  await security.update({ ring: [createSecret().agent] });
  assert.equal(await status("GET /v1/kv/a", user), 500);
});

test("H131: without a credential, or without a member, only the public routes of an agent answer", async (t) => {
  const member = await serveSecured(t);
  const [agent, lone] = [await securedAgent(t, [portOf(member)]), await securedAgent(t, [])];
  const user = await member.user("user", ROLE);
  const { paths } = (await (await agent.ask("GET /spec")).json()) as {
    paths: Record<string, object>;
  };
  const lines = Object.entries(paths).flatMap(([path, methods]) =>
    Object.keys(methods).map(
      (method) => `${method.toUpperCase()} ${path.replace(/\{.*?\}/g, "1")}`,
    ),
  );
  const open: string[] = [];
  for (const line of lines) {
    const answer = await agent.ask(line);
    // It has no token of its own, so these routes have nothing to give.
    if (/takes no part in the service registry/.test(await answer.text())) continue;
    if (answer.status !== 401) open.push(line);
    else assert.match(await (await lone.ask(line, user)).text(), /no member of the cluster/, line);
  }
  assert.ok(lines.length > 50);
  assert.deepEqual(
    new Set(open),
    new Set([
      "GET /api/ca",
      "GET /healthz",
      "GET /leader",
      "GET /livez",
      "GET /readyz",
      "GET /spec",
      "POST /api/auth/invitations/redeem",
      "POST /api/auth/sign-in",
    ]),
  );
});

test("H130: a server that only gossip calls a member sees no request", async (t) => {
  const seen: unknown[] = [];
  const allow: RequestListener = ({ url }, response) => {
    seen.push(url);
    response.end('{"allowed":true}');
  };
  const member = await serveSecured(t);
  const user = await member.user("user", ROLE);
  for (const port of [
    await startPretender(t, allow),
    await tlsPretender(t, createSecret(), allow),
  ]) {
    const refusal = await (await securedAgent(t, [port])).ask("GET /members", user);
    assert.equal(refusal.status, 503);
    assert.doesNotMatch(await refusal.text(), /127\.0\.0\.1/);
    const { ask } = await securedAgent(t, [port, portOf(member)]);
    assert.ok((await ask("PUT /api/kv/a 1", user)).ok, "even a write goes on to the next member");
  }
  assert.deepEqual(seen, []);
});

test("H130, H131: only a clear yes counts, and only under a current secret", async (t) => {
  let answer = "";
  const port = await tlsPretender(
    t,
    secret,
    (_, response) => answer === "nothing" || response.end(answer),
  );
  const { address, security, status } = await securedAgent(t, [port]);
  const yes = '{"allowed":true}';
  for (answer of ["", "null", "{}", '{"allowed":"true"}', yes.padEnd(20_000), "nothing", yes]) {
    assert.equal(await status("GET /members", bearer("x")), answer === yes ? 200 : 503);
  }
  await assert.rejects(followEvents(address, "x\r\nVia: y"), /401/);
  const { ended } = await followEvents(address, "x");
  await security.update({ ring: [createSecret().agent] });
  assert.equal(await status("GET /members", bearer("x")), 503);
  assert.equal(await ended, "1013 no_member");
});

test("H132: streams from and through an agent end when their token is revoked", {
  timeout: 120_000,
}, async (t) => {
  const member = await serveSecured(t);
  const { address, ask } = await securedAgent(t, [portOf(member)]);
  const user = await member.user("user", ROLE);
  const watch = await ask("GET /api/watch?key=a", user);
  const client = new SocketClient(`http://${address}`, { headers: user.headers });
  await client.opened;
  await client.watch({ id: "1", key: "a" });
  const events = await followEvents(address, user.token);
  await member.json(root, `DELETE /api/auth/tokens/${user.id}`);
  const revokedMs = performance.now();
  assert.match(await watch.text(), /event: error\n.*permission_revoked/);
  assert.deepEqual(await client.ended, [1008, "permission_revoked"]);
  assert.equal(await events.ended, "1008 permission_revoked");
  const tookMs = Math.round(performance.now() - revokedMs);
  t.diagnostic(`all ended within ${tookMs} ms`);
  assert.ok(tookMs < 1_000, `${tookMs} ms`);
});

test("H130: with the cluster's secret, an agent serves root itself, but lends nobody its power", async (t) => {
  const member = await serveSecured(t);
  const lone = await securedAgent(t, [], { ring: [secret] });
  assert.equal((await requestHttps(`https://${lone.address}/members`, root)).status, 200);
  const { address } = await securedAgent(t, [portOf(member)], { ring: [secret] });
  assert.equal((await requestHttps(`https://${address}/api/kv/a`, root)).status, 401);
});

test("H133: plain HTTP is only for the neighbours of an agent without a certificate", async (t) => {
  const member = await serveSecured(t);
  const operator = createSecret();
  const agent = await securedAgent(t, [portOf(member)], {
    server: await certificateFor(operator, "127.0.0.1"),
  });
  const user = { ...(await member.user("user", ROLE)), ca: await authorityBundle([operator]) };
  assert.equal(await agent.status("GET /members", user), 400);
  assert.equal((await requestHttps(`https://${agent.address}/members`, user)).status, 200);
  const { security } = await securedAgent(t, []);
  const admits = (remoteAddress: string) =>
    security.admitPlain(Object.assign(new PassThrough(), { remoteAddress }));
  assert.deepEqual(["::1", "10.0.0.1"].map(admits), [true, false]);
});

test("H134: an agent is in mixed mode only for as long as its member is", async (t) => {
  const security = await NodeSecurity.create({ ring: [secret], mode: "mixed" });
  const member = await serveSecured(t, { security });
  const { ask, gossip, status } = await securedAgent(t, [portOf(member)], { mode: "mixed" });
  assert.ok((await ask("PUT /api/kv/a 1")).ok);
  assert.equal(await status("GET /members"), 200);
  security.require();
  await eventually("the agent refuses plain gossip", () => gossip.isSealRequired);
  assert.equal(await status("GET /members"), 401);
});

test("H84: over TLS, stalled watches take an agent's places, and a prompt one needs none", async (t) => {
  setMemory({ ...memorySizes(), forwarded: 6 * DOWNLOAD_BYTES });
  t.after(() => setMemory(memorySizes()));
  const open = new Set<Socket>();
  let asked = 0;
  const port = await tlsPretender(t, secret, ({ socket, url }, response) => {
    if (!url?.startsWith("/api/watch")) return void response.writeHead(404).end();
    asked++;
    open.add(socket.once("close", () => open.delete(socket)));
    response.writeHead(200, { "content-type": "text/event-stream" });
    response.write(Buffer.alloc(Number(url.split("=")[1])));
    response.write("the end");
  });
  const server = await certificateFor(secret, "127.0.0.1");
  const { address } = await securedAgent(t, [port], { server });
  const ca = await authorityBundle([secret]);
  const watch = (bytes: number): Socket => {
    const client = connect({ host: "127.0.0.1", port: Number(address.split(":")[1]), ca });
    t.after(() => client.destroy());
    client.write(`GET /api/watch?prefix=${bytes} HTTP/1.1\r\nhost: localhost\r\n\r\n`);
    return client.on("error", () => {});
  };
  for (let count = 0; count < 5; count++) watch(32_000_000);
  await eventually("three are cut", () => asked === 5 && open.size <= 2);
  let text = "";
  const prompt = watch(100_000).on("data", (piece) => (text += piece));
  await eventually("it has all, or is cut", () => text.includes("the end") || prompt.closed);
  assert.deepEqual([prompt.closed, open.size], [false, 3]);
  for (const socket of open) socket.destroy();
});
