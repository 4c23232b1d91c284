/** Slow readers, bursts, large lists and strangers at once, on all ports of a member. `SEED` chooses the mix. */
import assert from "node:assert/strict";
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import type { IncomingMessage } from "node:http";
import { type ClientHttp2Session, connect } from "node:http2";
import { request } from "node:https";
import type { Readable } from "node:stream";
import { type TestContext, test } from "node:test";
import { setTimeout as pause } from "node:timers/promises";
import { eventually, freePorts } from "@caucus/base/testing";
import { ask, metric } from "@caucus/cli/testing";
import { type EtcdPort, startEtcdPort } from "../programs/etcd/etcd-port.ts";

const SEED = Number(process.env["SEED"] ?? 1);
const MB = 1_000_000;
const LIST_KEYS = 18;

/** A message of gRPC whose fields, from 1 on, are bytes. */
function messageOf(...fields: (string | Buffer)[]): Buffer {
  const parts = fields.flatMap((field, at) => {
    const { length } = field;
    return [
      Buffer.of(8 * at + 10, length | 128, (length >> 7) | 128, length >> 14),
      Buffer.from(field),
    ];
  });
  const message = Buffer.concat([Buffer.alloc(5), ...parts]);
  message.writeUInt32BE(message.length - 5, 1);
  return message;
}

/** Returns the size. A slow reader takes at most 5 MB a second. */
async function read(body: Readable, isSlow: boolean): Promise<number> {
  let bytes = 0;
  for await (const { length } of body) {
    bytes += length;
    if (isSlow) await pause(length / 5_000);
  }
  return bytes;
}

function clientsOf(t: TestContext, { addresses: [etcd], cluster, tls }: EtcdPort) {
  const ca = readFileSync(tls?.ca ?? "");
  const user = { authorization: `Bearer ${tls?.token}` };
  const open: { destroy(): void }[] = [];
  const closeAll = () => open.splice(0).map((each) => each.destroy());
  t.after(closeAll);
  const begin = (line: string, headers: Record<string, string> = user) => {
    const [method, path = ""] = line.split(" ");
    const address = path.startsWith("/v3") ? etcd : cluster.node(1).apiAddress;
    const sending = request(`https://${address}${path}`, { method, headers, ca, agent: false });
    open.push(sending.on("error", () => {}));
    return sending;
  };
  const call = (session: ClientHttp2Session, path: string, headers: object = user) =>
    session
      .request({ ":method": "POST", ":path": path, "content-type": "application/grpc", ...headers })
      .on("error", () => {});
  return {
    begin,
    call,
    closeAll,
    session() {
      const session = connect(`https://${etcd}`, { ca, maxSessionMemory: 1_000 });
      open.push(session.on("error", () => {}));
      return session;
    },
    async http(
      line: string,
      bytesMin: number,
      isSlow = false,
      body: string | Buffer = "",
      more = {},
    ) {
      const [answer] = (await once(begin(line, { ...user, ...more }).end(body), "response")) as [
        IncomingMessage,
      ];
      assert.ok(
        Number(answer.statusCode) < 300,
        `${line}: ${answer.statusCode} ${answer.statusCode === 200 || answer.read()}`,
      );
      assert.ok((await read(answer, isSlow)) >= bytesMin, line);
    },
    async grpc(
      session: ClientHttp2Session,
      name: string,
      message: Buffer,
      bytesMin: number,
      isSlow = false,
    ) {
      const stream = call(session, `/etcdserverpb.KV/${name}`).end(message);
      const [head] = await once(stream, "response");
      assert.equal(head["grpc-message"], undefined);
      assert.ok((await read(stream, isSlow)) >= bytesMin, name);
    },
  };
}

function actsOf(
  { begin, call, grpc, http, session }: ReturnType<typeof clientsOf>,
  dnsPort: number,
) {
  const burst = (length: number, act: () => unknown) => Promise.all(Array.from({ length }, act));
  const onOne = (length: number, act: (one: ClientHttp2Session) => unknown) => {
    const one = session();
    return burst(length, () => act(one));
  };
  const [all, value] = [LIST_KEYS * MB, Buffer.alloc(100_000, "x")];
  const range = JSON.stringify({ key: btoa("big/"), range_end: btoa("big0") });
  return [
    (slow) => grpc(session(), "Range", messageOf("big/", "big0"), all, slow),
    (slow) => http("POST /v3/kv/range", all, slow, range),
    (slow) => http("GET /v1/kv/big/?recurse", all, slow),
    (slow) => http("GET /api/kv?prefix=big/", all, slow, "", { accept: "application/x-ndjson" }),
    (slow) => onOne(400, (one) => grpc(one, "Range", messageOf("medium"), value.length, slow)),
    (slow) => onOne(50, (one) => grpc(one, "Range", messageOf("big/1"), MB, slow)),
    (slow) => burst(20, () => http("GET /api/kv/big/1", MB, slow)),
    (slow) => burst(20, () => http("GET /v1/kv/big/1?index=1", MB, slow)),
    () => onOne(150, (one) => grpc(one, "Put", messageOf("put", value), 5)),
    () => burst(20, () => http("PUT /api/kv/put", 0, false, value)),
    // These never read, or never finish their request.
    () => onOne(60, (one) => void call(one, "/etcdserverpb.KV/Range").end(messageOf("big/2"))),
    () =>
      onOne(300, (one) =>
        call(one, "/grpc.health.v1.Health/Watch", {}).write(Buffer.alloc(60_000)),
      ),
    () =>
      onOne(20, (one) =>
        call(one, "/etcdserverpb.Auth/Authenticate", {}).write(Buffer.of(0, 0, 32, 0, 0)),
      ),
    () =>
      burst(100, () =>
        begin("POST /api/auth/sign-in", { "content-type": "application/json" }).write("{"),
      ),
    async () => {
      const socket = createSocket("udp4");
      await burst(
        200,
        () => new Promise((sent) => socket.send("junk", dnsPort, "127.0.0.1", sent)),
      );
      socket.close();
    },
  ] as ((isSlow: boolean) => Promise<unknown>)[];
}

test(`H29, H31, H104, E7: every client that reads is answered, and the budgets hold (seed ${SEED})`, async (t) => {
  const [dnsPort = 0] = await freePorts(1);
  const port = await startEtcdPort(1, true, () => [
    "--connections-max=256",
    "--storage=memory",
    "--dns-role=reader",
    `--dns-addr=127.0.0.1:${dnsPort}`,
  ]);
  t.after(() => port.cluster.stop());
  const [node, clients] = [port.cluster.node(1), clientsOf(t, port)];
  for (let at = 0; at < LIST_KEYS; at++)
    await clients.http(`PUT /api/kv/big/${at}`, 0, false, "x".repeat(MB));
  await clients.http("PUT /api/kv/medium", 0, false, "x".repeat(100_000));
  const { id } = Object((await ask(node, "/api/leases", { json: { ttl_ms: 600_000 } })).body);
  const gauges = () =>
    Promise.all(
      ["answer_bytes", "body_bytes", "memory_waiting"].map((name) =>
        metric(node, `caucus_http_${name}`),
      ),
    );

  let [state, isOver, peaks] = [SEED, false, [0, 0, 0]];
  const random = () => {
    state = (state * 48_271) % 0x7fff_ffff;
    return state / 0x7fff_ffff;
  };
  const acts = actsOf(clients, dnsPort).map((act) => {
    const [afterMs, isSlow] = [3_000 * random(), random() < 0.6];
    return pause(afterMs).then(() => act(isSlow));
  });
  const repeat = async (act: () => Promise<void>) => {
    for (; !isOver; await pause(250)) await act();
  };
  await Promise.all([
    repeat(async () => {
      // Turns stand for time, because the bursts can block this process for seconds.
      let turns = 0;
      using _counting = setInterval(() => turns++, 20);
      await clients.http(`POST /api/leases/${id}/keep-alive`, 1);
      assert.ok(turns < 500, `a renewal has waited for ${turns} turns of 20 ms`);
    }),
    repeat(async () => {
      peaks = (await gauges()).map((value, at) => Math.max(value, peaks[at] ?? 0));
    }),
    Promise.all(acts).finally(() => {
      isOver = true;
    }),
  ]);

  t.diagnostic(`most bytes of answers and of bodies, and most waiters: ${peaks.join(", ")}`);
  const [answers = 0, bodies = 0, waiters = 0] = peaks;
  // One address has half of each pool, and here four slots of long answers, which gather 64 MiB.
  assert.ok(answers <= (8 + 32 + 16 + 64 + 1) * 2 ** 20 && bodies <= 5 * 2 ** 20 && waiters > 0);
  clients.closeAll();
  await eventually("all is given back", async () => {
    assert.deepEqual(
      [...(await gauges()), await metric(node, "caucus_etcd_calls_open")],
      [0, 0, 0, 0],
    );
  });
});
