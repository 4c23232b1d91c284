/** No client fails, or waits for long, because of what another one does. */
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { type AddressInfo, connect, createServer, Socket } from "node:net";
import { pipeline } from "node:stream";
import { text } from "node:stream/consumers";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { connect as connectByTls } from "node:tls";
import { gzipSync } from "node:zlib";
import { memorySizes, setMemory } from "@caucus/base";
import { eventually } from "@caucus/base/testing";
import { createSecret, NodeSecurity, rootCredentials } from "@caucus/security";
import { RequestContext } from "@caucus/server";
import { ask, connect as connectClient, METHODS, must } from "./client.ts";
import { type Member, startMember } from "./member.ts";
import { connectRaw, frame } from "./raw-grpc.ts";

const MIB = 1_024 * 1_024;
const times = <T>(length: number, make: (at: number) => T) =>
  Array.from({ length }, (_, at) => make(at));

function store({ node }: Member, key: string, bytes: number) {
  return node.service.write({
    kind: "put",
    key: Buffer.from(key),
    value: Buffer.alloc(bytes, "x"),
  });
}

test("E7: a list beyond the whole budget, which is not read, holds up no smaller read", async () => {
  await using member = await startMember();
  for (let at = 0; at < 70; at++) await store(member, `big/${at}`, MIB);
  await store(member, "small", 8_000);
  await using slow = await connectRaw(member.port);
  slow.open("Range").send({ key: "big/", range_end: "big0" });
  const { spare, views } = member.server.budgets.user;
  await eventually("the list is held", () => spare.bytes > 16 * MIB);
  const client = member.connect();
  for (const key of ["small", "big/0"]) {
    await must(client, "Range", { key });
    await must(client, "Txn", { success: [{ request_range: { key } }] });
  }
  assert.deepEqual([views.ended, views.bytes], [0, 64 * 1_024]);
});

test("E7: 400 gets share a slow link, and all are answered", async (t) => {
  await using member = await startMember();
  await store(member, "k", 100_000);
  const link = createServer((near) => {
    const far = near.pipe(connect(member.port, "127.0.0.1"));
    async function* slowly(chunks: AsyncIterable<Buffer>) {
      // No single stream gets far in that time, which is longer than a connection may be idle.
      const untilMs = performance.now() + 7_000;
      for await (const chunk of chunks) {
        if (performance.now() < untilMs)
          await new Promise((resolve) => setTimeout(resolve, chunk.length / 2_000));
        yield chunk;
      }
    }
    // A pipeline that has ended no longer takes the errors of its last stream, such as a late reset.
    pipeline(far, slowly, near, () => near.destroy());
  });
  await once(link.listen(0, "127.0.0.1"), "listening");
  const client = connectClient("grpc", (link.address() as AddressInfo).port);
  t.after(() => void [client.close(), link.close()]);
  await Promise.all(times(400, () => must(client, "Range", { key: "k" })));
  assert.equal(member.server.budgets.user.responses.ended, 0);
});

test("E7: transactions with large answers wait before they are proposed, and all succeed", async () => {
  await using member = await startMember();
  await store(member, "big", MIB);
  await using raw = await connectRaw(member.port);
  const calls = times(80, (at) => {
    const put = at % 2 === 0 ? [{ request_put: { key: "k", value: "1" } }] : [];
    const call = raw.open("Txn");
    call.send({ success: [...put, { request_range: { key: "big" } }] });
    return call;
  });
  const { responses } = member.server.budgets.user;
  await eventually("most of them wait", () => responses.waiting >= 40);
  assert.ok(responses.bytes <= 33 * MIB && member.node.service.status().revision < 40);
  assert.deepEqual(
    new Set(await Promise.all(calls.map((call) => call.status()))),
    new Set(["(0)"]),
  );
  await member.isIdle();
});

test("E7: bursts of large puts wait for memory, also with gzip", async () => {
  await using member = await startMember();
  await using raw = await connectRaw(member.port);
  const putOf = (value: Buffer) =>
    METHODS["Put"]?.requestSerialize({ key: Buffer.from("k"), value }) as Buffer;
  const zipped = gzipSync(putOf(Buffer.concat([randomBytes(10_000), Buffer.alloc(MIB)])));
  for (const [count, bytes, headers] of [
    [1_000, frame(putOf(Buffer.alloc(100_000))), {}],
    [40, frame(zipped, zipped.length, 1), { "grpc-encoding": "gzip" }],
  ] as const) {
    const statuses = times(count, () => {
      const call = raw.open("Put", headers);
      call.stream.end(bytes);
      return call.status();
    });
    assert.deepEqual(new Set(await Promise.all(statuses)), new Set(["(0)"]));
  }
  await member.isIdle();
});

test("E14: a wait for a lock ends at its deadline, leaves the queue, and counts as no slow call", async () => {
  await using member = await startMember();
  const client = member.connect();
  await must(client, "Lock", { name: "job" });
  await using raw = await connectRaw(member.port);
  const waiter = raw.open("Lock", { "grpc-timeout": "1S" });
  waiter.send({ name: "job" });
  assert.equal(await waiter.status(), "(4) context deadline exceeded");
  const queue = () => member.node.service.getLock(Buffer.from("job"));
  await eventually("nobody waits", async () => (await queue()).waiters === 0);
  assert.doesNotMatch(await member.server.metrics.text(), /handling_seconds.*"Lock"/);
});

test("H104: strangers have few calls and small requests, and users go on", async () => {
  const ring = [createSecret()] as const;
  const [security, tls] = [await NodeSecurity.create({ ring }), await rootCredentials(ring)];
  await using member = await startMember({ node: { security }, etcd: { connectionsMax: 64 } });
  await using stranger = await connectRaw(member.port, { ca: tls.ca });
  const watches = times(100, () => stranger.open("HealthWatch"));
  for (const { stream } of watches) stream.write(frame(new Uint8Array(0)));
  assert.match(`${await watches[0]?.status()}`, /^(\(14\) .*without a credential|reset)/);
  await eventually(
    "a quarter stays",
    async () => (await member.metric("caucus_etcd_calls_open")) === 16,
  );
  const large = stranger.open("Authenticate");
  large.stream.write(frame(new Uint8Array(0), 2 * MIB));
  assert.match(await large.status(), /^\(8\) .*at most 16384 bytes/);
  assert.equal(member.server.budgets.user.requests.bytes, 0);
  await must(member.connect("grpc", { tls }), "Put", { key: "k", value: "x".repeat(8_000) });
  await must(member.connect("grpc", { tls: { ca: tls.ca } }), "AuthStatus");

  const proxy = connectByTls({
    ...tls,
    host: "127.0.0.1",
    port: member.port,
    ALPNProtocols: ["http/1.1", "h2"],
  });
  await once(proxy, "secureConnect");
  assert.equal(proxy.alpnProtocol, "h2");
  proxy.destroy();
});

test("E15: one connection of HTTP/2 carries gRPC, the gateway and the paths of monitors", async () => {
  await using member = await startMember();
  await using raw = await connectRaw(member.port);
  const open = (method: string, path: string) =>
    raw.session.request({ ":method": method, ":path": path }, { endStream: false });
  const answerTo = async (method: string, path: string, body = "") => {
    const stream = open(method, path).end(body);
    return `${(await once(stream, "response"))[0][":status"]} ${await text(stream)}`;
  };
  const [key, value] = [btoa("k"), randomBytes(500_000).toString("base64")];
  const watch = open("POST", "/v3/watch");
  let events = "";
  watch
    .on("data", (piece) => {
      events += piece;
    })
    .write(JSON.stringify({ create_request: { key, start_revision: 1 } }));
  assert.match(await answerTo("GET", "/health"), /^200 .*"true"/);
  assert.equal(await answerTo("HEAD", "/version"), "200 ");
  assert.match(await answerTo("GET", "/metrics"), /^200 .*etcd_server_has_leader 1/s);
  assert.match(await answerTo("GET", "/nothing"), /^404 /);
  assert.match(await answerTo("POST", "/v3/kv/put", "[]"), /^400 .*JSON object/);
  assert.match(await answerTo("POST", "/v3/kv/put", JSON.stringify({ key, value })), /^200 /);
  assert.ok((await answerTo("POST", "/v3/kv/range", JSON.stringify({ key }))).includes(value));
  await eventually("the event", () => events.includes(value));
  const call = raw.open("Status");
  call.send({});
  assert.equal(await call.status(), "(0)");
  watch.destroy();
  await member.isIdle();
});

test("a connection has as long for its first bytes as a request has", async (t) => {
  await using member = await startMember();
  const timers = t.mock.method(globalThis, "setTimeout");
  const socket = connect(member.port, "127.0.0.1");
  const timer = await eventually(
    "it has 30 s",
    () => timers.mock.calls.find(({ arguments: [, ms] }) => ms === 30_000) ?? false,
  );
  timer.arguments[0]?.();
  await once(socket, "close");
});

test("without a secret, the lists of users and roles are empty", async () => {
  await using member = await startMember();
  for (const method of ["UserList", "RoleList"])
    assert.deepEqual(Object.keys(await ask(member.connect(), method)), ["header"]);
});

test("H29: of a crowd of results that an earlier write has made large, only as many are kept as fit", async (t) => {
  t.after(() => setMemory(memorySizes()));
  setMemory(memorySizes(512));
  await using member = await startMember();
  const entrance = { server: member.server, rateLimit: undefined, uncountedBytes: 4_096 };
  const transport = { socket: new Socket(), request: { isOpen: true }, asksToWait: false };
  const [key, value] = [Buffer.from("big"), Buffer.from("1")];
  const transact = {
    kind: "transact",
    conditions: [],
    success: [
      { kind: "put", key: Buffer.from("k"), value, lease: 0n, returnPrevious: false },
      { kind: "get", keys: { key }, revision: undefined, returns: "records", limit: 0 },
    ],
    failure: [],
  } as const;
  const { revision } = member.node.service.status();
  void store(member, "big", MIB);
  const outcomes = await Promise.all(
    times(100, () => {
      const context = new RequestContext(
        entrance,
        { access: "credential", kind: "plain" },
        transport,
      );
      t.after(() => context.close());
      return member.node.service.write(transact, { context }).then(
        () => "kept",
        ({ message, outcome }) => `${outcome}: ${message}`,
      );
    }),
  );
  assert.equal(outcomes.filter((each) => each === "kept").length, 64);
  assert.match(`${outcomes.at(-1)}`, /^unknown: the write was executed, but .* no memory/);
  assert.equal(member.node.service.status().revision, revision + 101);
});

test("E7: a watch of the gateway that is cancelled over HTTP/2 frees its revision, although its connection stays", async () => {
  await using member = await startMember();
  for (let at = 0; at < 12; at++) await store(member, `d/${at}`, MIB);
  const { header } = await must(member.connect(), "DeleteRange", { key: "d/", range_end: "d0" });
  await using raw = await connectRaw(member.port);
  const { events } = member.server.budgets.user;
  const request = { key: btoa("d/"), range_end: btoa("d0"), prev_kv: true };
  const head = { ":method": "POST", ":path": "/v3/watch", "content-type": "application/json" };
  const watch = raw.session.request(head).on("error", () => {});
  watch.end(JSON.stringify({ create_request: { ...request, start_revision: header?.revision } }));
  // It is being turned into JSON from the turn in which it counts twice.
  while (events.bytes < 24 * MIB) await setImmediate();
  watch.close(8);
  await member.isIdle();
});
