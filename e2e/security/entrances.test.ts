/** Walks the table of routes through HTTP, the relay and the etcd port of one member in this process. */
import assert from "node:assert/strict";
import { once } from "node:events";
import type { IncomingMessage } from "node:http";
import { Agent, request } from "node:https";
import { type TestContext, test } from "node:test";
import { encodeRelayed, FLEET_FEED, RELAY_METHOD, RELAY_PATH, RELAY_PROTOCOL } from "@caucus/agent";
import { CaucusError, compareTexts } from "@caucus/base";
import { eventually, freePorts } from "@caucus/base/testing";
import { allMethods, createEtcdServer } from "@caucus/etcd";
import { GrpcConnection, requestHead } from "@caucus/grpc";
import { createHttpServer } from "@caucus/http";
import { KNOWN_STATE_LEVEL, startNode } from "@caucus/node";
import {
  createSecret,
  NodeSecurity,
  type RootCredentials,
  rootCredentials,
} from "@caucus/security";
import { requestHttps } from "@caucus/security/testing";
import { type RequestContext, Server } from "@caucus/server";

const PROBES = [
  "/health",
  "/healthz",
  "/leader",
  "/livez",
  "/metrics",
  "/metrics/prometheus",
  "/readyz",
]
  .map((path) => `GET ${path}`)
  .concat("Health/Check");
const OF_AGENTS = [
  `GET ${FLEET_FEED.path}`,
  "GET /api/registry/feed",
  "GET /api/registry/index",
  "POST /api/registry/presence",
];
const OF_AUTH = [
  ...["GET /api/auth/whoami", "POST /api/auth/can", "POST /api/auth/sign-in"],
  ...["GET /api/registry/grants", "Auth/Authenticate"],
];
const RENEWALS = [
  ...["GET /api/socket", "POST /api/registry/commands", "POST /api/leases/:id/keep-alive"],
  ...["POST /api/services/:name/instances/:id/heartbeat", "PUT /v1/session/renew/*"],
  ...["pass", "warn", "fail", "update"].map((word) => `PUT /v1/agent/check/${word}/*`),
  "Lease/LeaseKeepAlive",
];

/** One route at one entrance. `ask` resolves with the status, as HTTP would say it. */
interface Way {
  readonly name: string;
  readonly entrance: "http" | "relay" | "etcd";
  readonly access: string;
  ask(token: string): Promise<number | undefined>;
}

/** Its function resolves with undefined if the member wants the request over HTTP. */
async function openRelay(port: number, ca: RootCredentials["ca"]) {
  const headers = { connection: "upgrade", upgrade: RELAY_PROTOCOL };
  const upgrading = request({ host: "127.0.0.1", port, path: RELAY_PATH, headers, ca });
  const [, socket, begun] = await once(upgrading.end(), "upgrade");
  socket.unshift(begun);
  const relay = new GrpcConnection(socket, {});
  return (route: string, url: string, bearer: string) =>
    new Promise<number | undefined>((resolve) => {
      const stream = relay.open(requestHead({ authority: "member", usesTls: true }, RELAY_METHOD));
      const message = (bytes: Uint8Array) =>
        resolve(Number(/"status":(\d+)/.exec(`${Buffer.from(bytes)}`)?.[1]));
      stream?.listen({
        reserve: () => true,
        message,
        ended() {},
        closed: () => resolve(undefined),
      });
      const head = {
        route,
        url,
        params: { "*": "x" },
        query: {},
        headers: { authorization: `Bearer ${bearer}` },
      };
      stream?.send([encodeRelayed(head)]);
      stream?.finish();
    });
}

async function startMember(t: TestContext) {
  const ring = [createSecret()] as const;
  const [security, root] = [await NodeSecurity.create({ ring }), await rootCredentials(ring)];
  const address = `127.0.0.1:${(await freePorts(1))[0]}`;
  const node = await startNode({
    ...{ label: 1, rpcListenAddress: address, apiAddress: address, storage: "memory" },
    ...{ bootstrap: true, security, gossip: { listenAddress: "127.0.0.1:0" } },
  });
  const { access, gossip, service, slices } = node;
  // The test decides when the limit is reached.
  const rateLimit = { max: 1_000_000, windowMs: 3_600_000 };
  const options = { access, gossip, security, service, slices, rateLimit };
  const server = new Server(options);
  const [http, etcd] = [
    await createHttpServer(options, server),
    createEtcdServer(server, { rateLimit }),
  ];
  const agent = new Agent({ keepAlive: true, ca: root.ca });
  t.after(async () => {
    agent.destroy();
    await Promise.all([http.close(), etcd.close()]);
    await node.stop();
  });
  const [{ port }, { port: etcdPort }] = [
    await http.listen("127.0.0.1", 0),
    await etcd.listen("127.0.0.1", 0),
  ];
  await eventually(
    "the state level has risen",
    () => service.status().stateLevel === KNOWN_STATE_LEVEL,
  );
  const asRoot = async (method: string, path: string, json?: object) =>
    JSON.parse(
      (await requestHttps(`https://127.0.0.1:${port}${path}`, { ...root, method, json })).text,
    );
  await asRoot("PUT", "/api/auth/roles/idle", {});
  const { id, token } = await asRoot("POST", "/api/auth/tokens", { name: "idle", roles: ["idle"] });

  const overHttp = async (to: number, method: string, path: string, bearer: string) => {
    const headers = { authorization: `Bearer ${bearer}` };
    const sent = request({ host: "127.0.0.1", port: to, method, path, headers, agent });
    const [response] = (await once(sent.end(), "response")) as [IncomingMessage];
    if (response.headers["content-length"] === undefined) response.destroy();
    else await once(response.resume(), "end");
    return response.statusCode;
  };
  const overRelay = await openRelay(port, root.ca);

  const ways: Way[] = [];
  const ofFeed = { access: "registry:node", method: "GET", url: FLEET_FEED.path };
  for (const route of [...(http.routes ?? []), ofFeed].filter(({ method }) => method !== "HEAD")) {
    const [line, path] = [`${route.method} ${route.url}`, route.url.replace(/:\w+|\*/g, "x")];
    const own = { name: line.replace("/dialects/consul", ""), access: route.access };
    if (route !== ofFeed)
      ways.push({ ...own, entrance: "http", ask: (as) => overHttp(port, route.method, path, as) });
    const ask = (as: string) => overRelay(line, path, as);
    if ((await ask("")) !== undefined) ways.push({ ...own, entrance: "relay", ask });
  }
  // Only the declarations of the methods are read, so anything can stand for the member.
  const anything: object = new Proxy(() => anything, { get: () => anything });
  for (const { access: needed, paths, route } of allMethods(anything as never))
    for (const path of paths)
      ways.push({
        name: route,
        entrance: "etcd",
        access: needed,
        ask: (as) => overHttp(etcdPort, "POST", `/v3/${path}`, as),
      });
  return {
    rateLimit,
    server,
    token,
    ways,
    revoke: () => asRoot("DELETE", `/api/auth/tokens/${id}`),
  };
}

test("H23, H101, H241: rates, throttles and revocation treat a route alike at every entrance", async (t) => {
  const { rateLimit, revoke, server, token, ways } = await startMember(t);
  const countAt = (entrance: string) => ways.filter((way) => way.entrance === entrance).length;
  assert.ok(countAt("http") > 250 && countAt("relay") > 20 && countAt("etcd") > 40);
  /** Names each way for which `found` differs from `expected`. */
  const surprises = async (
    found: (way: Way) => Promise<boolean>,
    expected: (way: Way) => boolean,
  ) => {
    const names: string[] = [];
    for (const way of ways)
      if ((await found(way)) !== expected(way)) names.push(`${way.entrance} ${way.name}`);
    return names;
  };
  const isRated = ({ name }: Way) => !PROBES.includes(name) && !OF_AGENTS.includes(name);

  const refusal = new CaucusError("rate_limited", "throttled");
  const throttle = t.mock.method(
    server.admission,
    "throttle",
    (_: RequestContext, next: (refusal: CaucusError) => void) => next(refusal),
  );
  const meetsThrottle = async (way: Way) => {
    throttle.mock.resetCalls();
    await way.ask(token);
    return throttle.mock.callCount() > 0;
  };
  const isThrottled = (way: Way) =>
    isRated(way) &&
    ![...RENEWALS, ...OF_AUTH].includes(way.name) &&
    !["cluster:operate", "auth:manage"].includes(way.access);
  assert.deepEqual(await surprises(meetsThrottle, isThrottled), []);
  throttle.mock.restore();

  await revoke();
  const meetsRefusal = async (way: Way) => {
    const before = [...server.refusals.failures.values()].join();
    await way.ask(token);
    return [...server.refusals.failures.values()].join() !== before;
  };
  // etcd's sign-in looks at the empty password, and Consul's login drops the token that has ended.
  const looksAtToken = ({ access, name }: Way) =>
    name === "Auth/Authenticate" || (access !== "public" && name !== "POST /v1/acl/login");
  assert.deepEqual(await surprises(meetsRefusal, looksAtToken), []);

  rateLimit.max = 1;
  const count = t.mock.method(server.rates, "count");
  const meetsLimit = async (way: Way) => {
    count.mock.resetCalls();
    await way.ask(token);
    return count.mock.calls.some(({ result }) => result?.refusal !== undefined);
  };
  assert.deepEqual(await surprises(meetsLimit, isRated), []);
});

/** These succeed for any user, if the request is empty. They name no key, or leave out what it may not see. */
const FOR_ANY_USER = [
  ...["Cluster/MemberList", "GET /api/auth/whoami", "GET /api/kv/retention"],
  ...["GET /api/registry/watch", "GET /v1/agent/version", "GET /v1/session/list"],
  ...["GET /v1/session/node/*", "KV/Txn", "Lease/LeaseKeepAlive", "Lease/LeaseTimeToLive"],
  ...["Maintenance/Alarm", "Maintenance/Status", "Watch/Watch"],
];

test("H100: every route and etcd method refuses a user without permissions, but for those listed", async (t) => {
  const { token, ways } = await startMember(t);
  const served = new Set<string>();
  for (const { access, ask, entrance, name } of ways) {
    if (access === "public") continue;
    const status = await ask(token);
    if (access !== "credential" || name.startsWith("GET /v1/acl/"))
      assert.equal(status, 403, `${entrance} ${name}`);
    else if (status === undefined || status < 400) served.add(name);
  }
  assert.deepEqual([...served].sort(compareTexts), FOR_ANY_USER);
});
