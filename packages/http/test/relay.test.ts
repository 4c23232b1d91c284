/** An agent that relays to a real node, and a client that speaks to that node's relay itself. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { get, type IncomingMessage } from "node:http";
import { text } from "node:stream/consumers";
import { type TestContext, test } from "node:test";
import { encodeRelayed, RELAY_METHOD, RELAY_PATH, RELAY_PROTOCOL } from "@caucus/agent";
import { Scheduler } from "@caucus/base";
import { eventually } from "@caucus/base/testing";
import { ERRORS, GrpcConnection, requestHead, unaryCall } from "@caucus/grpc";
import * as fc from "fast-check";
import { agentBefore, gossiped, standstill, startAgent, startPretender } from "./agent.ts";
import { startRegistryNode } from "./registry-node.ts";

const HEAD = requestHead({ authority: "member", usesTls: false }, RELAY_METHOD);

async function startBoth(t: TestContext) {
  const member = await startRegistryNode();
  const agent = await startAgent([
    { ...gossiped(1, member.port), cluster: member.node.service.cluster },
  ]);
  t.after(() => agent.close().then(() => member[Symbol.asyncDispose]()));
  const openCalls = async (kind: string) => {
    const { body } = await member.api.server.inject("/metrics/prometheus");
    return Number(new RegExp(`relayed_calls{kind="${kind}"} (\\d+)`).exec(body)?.[1]);
  };
  return { member, openCalls, url: agent.url };
}

async function ask(url: string, line: string, body: string | null = null, headers = {}) {
  const [path, method = "GET"] = line.split(" ").reverse();
  const answer = await fetch(`${url}/v1/${path}`, { method, body, headers, redirect: "manual" });
  const kept = Object.fromEntries(
    [...answer.headers].filter(([name]) => !/^(date|connection|keep-alive)$/.test(name)),
  );
  return { status: answer.status, headers: kept, text: await answer.text() };
}

async function openRelay(t: TestContext, port: number): Promise<GrpcConnection> {
  const headers = { connection: "upgrade", upgrade: RELAY_PROTOCOL };
  const [, socket, begun] = await once(
    get({ host: "127.0.0.1", port, path: RELAY_PATH, headers }),
    "upgrade",
  );
  t.after(() => socket.destroy());
  socket.unshift(begun);
  return new GrpcConnection(socket, {});
}

test("H181: a relayed request gets the answer that the member gives over HTTP", async (t) => {
  const { member, url } = await startBoth(t);
  for (let at = 0; at < 8; at++) await ask(url, `PUT kv/long/${at}`, "é".repeat(15_000));
  const relayed: [string, (string | null)?, object?][] = [
    ["PUT kv/a/%C3%A9%0A?flags=18446744073709551615", "two\nlines"],
    ["PUT kv/empty"],
    ["kv/empty?raw"],
    ["kv/a/%C3%A9%0A?pretty"],
    ["kv/a//?recurse"],
    ["kv/none"],
    ["kv/long/1"],
    ["kv/long/1?raw"],
    ["kv/long?recurse&index=1"],
    ["kv/?keys&separator=/&separator=x"],
    ["kv/a?index=x"],
    ["kv/a?dc=%ff"],
    ["kv/a", null, { "x-consul-namespace": "other" }],
    ["kv/a", null, { "caucus-cluster": "other" }],
    ["PUT kv/a?acquire=none", "1"],
    ["DELETE kv/none"],
    ["PUT txn", '[{"KV":{"Verb":"get-tree","Key":"long"}}]'],
    ["PUT txn", '[{"KV":{"Verb":"get","Key":"none"}}]'],
    ["PUT txn", "[".repeat(100)],
    ["PUT txn", "{"],
    ["PUT txn"],
    ["PUT session/create", '{"Node":"node-1","TTL":"1s"}'],
    ["PUT session/renew/11111111-1111-1111-1111-111111111111"],
    ["session/list"],
  ];
  const proxied: typeof relayed = [
    ["PUT kv/large", "x".repeat(100_000)],
    [`PUT kv/${"%20".repeat(3_000)}`, "the member declines so long a URL"],
    ["PUT kv/a", "1", { "if-match": '"1"' }],
    ["PUT kv/a", "1", { "content-encoding": "gzip" }],
    ["DELETE kv/a", '{"cas":1}'],
    ["kv/a?timeout_ms=x"],
  ];
  for (const request of relayed) await ask(url, ...request);
  const { agents, http } = member.api.server.connections.counts();
  assert.deepEqual([agents?.open, http.open], [1, 0]);
  for (const request of [...relayed, ...proxied]) {
    const forwarded = await ask(url, ...request);
    const direct = await ask(`http://127.0.0.1:${member.port}`, ...request);
    assert.deepEqual({ request, ...forwarded }, { request, ...direct });
  }
});

test("H181: a member without a relay gets the requests over HTTP", async (t) => {
  const asked: unknown[] = [];
  const port = await startPretender(t, async (request, response) => {
    asked.push(request.url);
    response.writeHead(request.url === RELAY_PATH ? 404 : 200).end(await text(request));
  });
  const { url } = await agentBefore(t, [port]);
  for (const body of ["1", "2"]) assert.equal((await ask(url, "PUT kv/k", body)).text, body);
  assert.deepEqual(asked, [RELAY_PATH, "/v1/kv/k", "/v1/kv/k"]);
});

test("H81: a node of another cluster at a member's address executes nothing, and the next member is asked", async (t) => {
  await using stranger = await startRegistryNode();
  const port = await startPretender(t, (_, response) => response.end("ours"));
  const { url } = await agentBefore(t, [stranger.port, port]);
  assert.equal((await ask(url, "PUT kv/k", "1")).text, "ours");
  assert.equal((await stranger.api.server.inject("/v1/kv/k")).statusCode, 404);
});

test("H84, H150: a client that reads nothing holds up only its own call, and a call ends with its client", async (t) => {
  const { openCalls, url } = await startBoth(t);
  for (let at = 0; at < 30; at++) await ask(url, `PUT kv/long/${at}`, "x".repeat(1_000_000));
  const [list] = (await once(get(`${url}/v1/kv/long?recurse`), "response")) as [IncomingMessage];
  const { headers } = await ask(url, "kv/none");
  const wait = get(`${url}/v1/kv/none?index=${headers["x-consul-index"]}`).on("error", () => {});
  await standstill(url, () => list.socket.bytesRead);
  assert.deepEqual([await openCalls("wait"), await openCalls("other")], [1, 1]);
  assert.equal(JSON.parse(await text(list)).length, 30);
  wait.destroy();
  await eventually(
    "both end",
    async () => (await openCalls("wait")) + (await openCalls("other")) === 0,
  );
});

test("H182: a malformed call is refused or gets an error of the client", async (t) => {
  const { member } = await startBoth(t);
  const relay = await openRelay(t, member.port);
  const route = fc.constantFrom(
    "GET /v1/kv/*",
    "PUT /v1/kv/*",
    "PUT /v1/txn",
    "GET /v1/session/node/*",
    "GET /api/backup",
  );
  const fields = (...names: string[]) =>
    fc.oneof(
      {
        weight: 9,
        arbitrary: fc.dictionary(
          fc.constantFrom(...names, "__proto__"),
          fc.oneof({ weight: 9, arbitrary: fc.string() }, fc.constant("\ud800"), fc.jsonValue()),
          { maxKeys: 2 },
        ),
      },
      fc.jsonValue(),
    );
  const head = fc.record({
    route,
    url: fc.string(),
    params: fields("*"),
    query: fields("recurse", "cas", "flags", "dc"),
    headers: fields("authorization", "traceparent"),
  });
  const message = fc.oneof(fc.uint8Array(), {
    weight: 9,
    arbitrary: head.map((each) => encodeRelayed(each as never)),
  });
  const outcomes = new Set<string>();
  await fc.assert(
    fc.property(message, async (bytes) => {
      const outcome = await unaryCall(relay, HEAD, bytes, { answerBytesMax: 100_000 }).then(
        (answer) => Buffer.from(answer).toString(),
        ({ message }) => message,
      );
      assert.match(outcome, /^{"status":[234]|^the call was refused/);
      outcomes.add(outcome.slice(0, 11));
    }),
    { numRuns: 1_000 },
  );
  assert.ok(outcomes.size >= 3);
});

test("H183: the queue of turns lets go of a wait whose agent has left", async (t) => {
  const { member } = await startBoth(t);
  const relay = await openRelay(t, member.port);
  const { runFor } = Scheduler.prototype;
  const [queued, arrivals] = [Promise.withResolvers<() => void>(), [] as unknown[]];
  t.mock.method(
    Scheduler.prototype,
    "runFor",
    function (this: Scheduler, ...given: Parameters<typeof runFor>) {
      const [owner, of, work] = given;
      if (of === "waking") return queued.resolve(work);
      if (of === "arriving") arrivals.push(owner);
      runFor.apply(this, given);
    },
  );
  const ask = (query: Record<string, string>, signal?: AbortSignal) => {
    const head = { route: "GET /v1/kv/*", url: "/v1/kv/k", params: { "*": "k" }, headers: {} };
    const limits = { answerBytesMax: 1_000, ...(signal && { signal }) };
    return unaryCall(relay, HEAD, encodeRelayed({ ...head, query }), limits);
  };
  const leaving = new AbortController();
  const left = assert.rejects(ask({ index: "1000" }, leaving.signal));
  const turn = await queued.promise;
  leaving.abort();
  // The member reads the frames of a connection in order.
  await Promise.all([left, ask({})]);
  turn();
  assert.equal(arrivals.length, 1);
});

test("H182: the oldest of too many incomplete calls is refused, and an agent is still served", async (t) => {
  const { member, url } = await startBoth(t);
  const relay = await openRelay(t, member.port);
  const oldest = new Promise((closed) =>
    relay.open(HEAD)?.listen({ reserve: () => true, message() {}, ended() {}, closed }),
  );
  for (let at = 0; at < 132_000; at++) relay.open(HEAD);
  assert.equal(await oldest, ERRORS.refusedStream);
  assert.equal((await ask(url, "PUT kv/k", "1")).text, "true");
  assert.equal(member.api.server.connections.counts().http.open, 0);
});
