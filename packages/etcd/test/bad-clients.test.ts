import assert from "node:assert/strict";
import { once } from "node:events";
import { constants } from "node:http2";
import { connect, createServer, Socket } from "node:net";
import { after, before, describe, it, test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { gzipSync } from "node:zlib";
import { setMemoryShare } from "@caucus/base";
import { close, eventually, portOf } from "@caucus/base/testing";
import { GrpcConnection, requestHead, unaryCall } from "@caucus/grpc";
import { Reservation } from "@caucus/server";
import { ask, must, TRANSPORTS } from "./client.ts";
import { type Member, startMember } from "./member.ts";
import { connectRaw, frame, type RawCall, type RawConnection } from "./raw-grpc.ts";
import { fill, under } from "./writes.ts";

const MIB = 1_024 * 1_024;
const KEY_A = Buffer.from("0a0161", "hex");

function nested(depth: number): Buffer {
  let txn = Buffer.alloc(0);
  const field = (tag: number, inner: Buffer): Buffer<ArrayBuffer> =>
    Buffer.concat([
      Buffer.of(
        tag,
        128 | (inner.length % 128),
        128 | ((inner.length >> 7) % 128),
        inner.length >> 14,
      ),
      inner,
    ]);
  for (let level = 0; level < depth; level++) txn = field(0x12, field(0x22, txn));
  return txn;
}

const BROKEN: readonly (readonly [method: string, body: Buffer, status: RegExp])[] = [
  ["Range", Buffer.alloc(0), /^\(13\) grpc: the call has no request/],
  ["Range", Buffer.of(0, 0), /^\(3\) caucus: the request ends within a message/],
  ["Watch", frame(KEY_A, 100_000), /^\(3\) caucus: the request ends within a message/],
  ["Range", frame(Buffer.of(0x0a, 9, 1)), /^\(13\) grpc: error unmarshalling request/],
  ["Put", frame(Buffer.of(0x08, 1, 0x61)), /^\(13\) .*wrong wireType = 0 for field key/],
  ["LeaseKeepAlive", frame(Buffer.alloc(5_000, 0xff)), /^\(13\) grpc: error unmarshalling/],
  ["Range", frame(gzipSync(KEY_A), undefined, 1), /^\(13\) grpc: compressed flag set with id/],
  [
    "Put",
    frame(KEY_A, 2 ** 32 - 1),
    /^\(8\) grpc: received message larger than max \(4294967295 vs/,
  ],
  ["Txn", frame(Buffer.from("1200".repeat(500_000), "hex")), /^\(3\) .* at most 20000 fields/],
  ["Txn", frame(nested(10_000)), /^\(3\) .* levels deep/],
  ["Txn", frame(nested(33)), /^\(3\) caucus: .*\b32\b/],
  [
    "/etcdserverpb.KV/Nope",
    frame(KEY_A),
    /^\(12\) unknown method Nope for service etcdserverpb.KV$/,
  ],
  ["/nope.S/Get", frame(KEY_A), /^\(12\) unknown service nope.S$/],
  ["/etcdserverpb.Cluster/MemberAdd", frame(KEY_A), /^\(12\) caucus: .*caucus node --join/],
  ["/etcdserverpb.Cluster/MemberAdd", frame(KEY_A), /^\(12\) caucus: .*--join/],
  ["/etcdserverpb.Maintenance/Downgrade", frame(KEY_A), /^\(12\) .*--hold-state-level.*a backup/],
  ["/etcdserverpb.Auth/AuthEnable", frame(KEY_A), /^\(9\) caucus: .*--secret-file/],
];

let member: Member;
let raw: RawConnection;

/** The tests of a suite share a member. */
function shareMember(): void {
  before(async () => {
    member = await startMember();
    raw = await connectRaw(member.port);
  });
  after(async () => {
    await raw[Symbol.asyncDispose]();
    await member[Symbol.asyncDispose]();
  });
}

describe("a member with bad clients", () => {
  shareMember();

  it("E6: says what is wrong with a call, and keeps the connection", async () => {
    for (const [method, body, status] of BROKEN) {
      const call = raw.open(method);
      call.stream.end(body);
      assert.match(await call.status(), status);
    }
    const other = raw.open("Range", { "content-type": "application/json" });
    assert.equal((await once(other.stream.end().resume(), "response"))[0][":status"], 404);
    assert.equal(member.node.service.status().revision, 1);
    await member.isIdle();
  });

  it("E6: closes a connection whose bytes are no HTTP", async () => {
    const preface = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
    for (const begin of ["", preface, "POST /v3/kv/put HTTP/1.1\r\n"]) {
      const socket = connect(member.port, "127.0.0.1").on("error", () => {});
      socket.resume().write(begin + "\xff\x01".repeat(50_000), "latin1");
      await eventually("it is closed", () => socket.destroyed);
    }
  });

  it("reads a message that arrives byte by byte", async () => {
    const call = raw.open("Range");
    for (const byte of frame(KEY_A))
      await new Promise((done) => call.stream.write(Buffer.of(byte), done));
    call.stream.end();
    assert.equal(await call.status(), "(0)");
  });

  for (const transport of TRANSPORTS) {
    it(`E6: refuses a request that is too large in the words of etcd, by ${transport}`, async () => {
      const client = member.connect(transport);
      const put = async (bytes: number): Promise<string> =>
        `${(await ask(client, "Put", { key: "a", value: "v".repeat(bytes) })).end}`;
      assert.equal(await put(1_600_000), "(3) etcdserver: request is too large");
      assert.match(await put(4_000_000), /^\(8\) .*(larger than max|at most \d+ bytes)/);
      await member.isIdle();
    });
  }
});

describe("a member with unusual clients", () => {
  shareMember();

  it("E6: reads gzip, and inflates no more than a message announces or may have", async () => {
    const bomb = gzipSync(Buffer.alloc(64 * MIB));
    const liar = Buffer.concat([bomb.subarray(0, -4), Buffer.of(3, 0, 0, 0)]);
    const padded = Buffer.concat([
      Buffer.of(0x0a, 1, 0x61, 0x7a, 0x80, 0x80, 0x40),
      Buffer.alloc(MIB),
    ]);
    for (const [encoding, message, status] of [
      ["gzip", gzipSync(KEY_A), /^\(0\)$/],
      ["gzip", gzipSync(padded), /^\(0\)$/],
      ["gzip", bomb, /^\(8\) grpc: received message after decompression larger than max/],
      ["gzip", liar, /^\(13\) grpc: failed to decompress/],
      ["gzip", KEY_A, /^\(13\) grpc: failed to decompress/],
      ["zstd", KEY_A, /^\(12\) .* not installed for grpc-encoding "zstd"; use gzip/],
    ] as const) {
      const call = raw.open("Range", { "grpc-encoding": encoding });
      call.stream.end(frame(message, undefined, 1));
      assert.match(await call.status(), status);
    }
    await member.isIdle();
  });

  it("takes any authority, as the Go clients send them", async () => {
    for (const authority of ["http://127.0.0.1:2379", "#initially=[a:1;b:2]"]) {
      const socket = connect(member.port, "127.0.0.1");
      const connection = new GrpcConnection(socket, {});
      const head = requestHead({ authority, usesTls: false }, "/etcdserverpb.KV/Range");
      assert.ok((await unaryCall(connection, head, KEY_A, { answerBytesMax: 1_000 })).length > 0);
      connection.destroy();
    }
  });

  it("E6: has room for more than 1,000 streams of watches, and ends those that are abandoned", async () => {
    const calls = Array.from({ length: 1_100 }, () => raw.open("Watch"));
    await eventually(
      "all are open",
      async () => (await member.metric("caucus_etcd_calls_open")) === calls.length,
    );
    for (const { stream } of calls) stream.end();
    assert.deepEqual(
      new Set(await Promise.all(calls.map((call) => call.status()))),
      new Set(["(0)"]),
    );
    await member.isIdle();
  });
});

describe("a member whose clients hold memory", () => {
  shareMember();

  it("E7: lets large requests wait for memory, and frees that of calls which are given up", async () => {
    const { requests } = member.server.budgets.user;
    const stuck: RawCall[] = [];
    while (requests.waiting === 0) {
      const { bytes } = requests;
      stuck.push(raw.open("Put"));
      stuck.at(-1)?.stream.write(frame(KEY_A, 2 * MIB));
      await eventually("it is judged", () => requests.bytes > bytes || requests.waiting > 0);
    }
    const put = ask(member.connect(), "Put", { key: "a", value: "v".repeat(1_000_000) });
    const waiting = stuck.length + 1;
    await eventually(
      "it waits",
      async () => (await member.metric("caucus_etcd_calls_open")) === waiting,
    );
    await eventually("it has found no room", () => requests.waiting === 2);
    for (const { stream } of stuck) stream.close(8);
    assert.equal((await put).end, undefined);
    await member.isIdle();
  });

  it("E7: frees an answer that its client has not read, when the call ends", async () => {
    await fill(member, "k/", 3, 1_000_000);
    const call = raw.open("Range");
    call.send(under("k/"));
    await eventually("it is held", () => member.server.budgets.user.spare.bytes > 2_000_000);
    assert.equal((await must(member.connect(), "Range", under("k/"))).count, 3);
    call.stream.close(8);
    await member.isIdle();
  });
});

test("E7: the gateway refuses a request that has waited long for memory", {
  timeout: 20_000,
}, async (t) => {
  await using member = await startMember({ etcd: { patienceMs: 400 } });
  const others = new Reservation(member.server.budgets.user.requests, new Socket());
  t.after(() => others.close());
  for (const bytes of [MIB, 1_024 * MIB]) others.resize(bytes);
  const put = must(member.connect("gateway"), "Put", { key: "a", value: "v".repeat(MIB) });
  await assert.rejects(put, /too many requests/);
});

test("E6: a call whose request does not come ends, and so does a connection after a broken frame", async (t) => {
  await using member = await startMember({ etcd: { patienceMs: 400 } });
  let upstream: Socket | undefined;
  const relay = createServer((client) => {
    upstream = connect(member.port, "127.0.0.1").on("error", () => {});
    upstream.on("close", () => client.resume());
    client
      .on("error", () => {})
      .pipe(upstream)
      .pipe(client);
  });
  await once(relay.listen(0, "127.0.0.1"), "listening");
  t.after(() => close(relay));
  await using raw = await connectRaw(portOf(relay));
  const [watch, silent, halting] = [raw.open("Watch"), raw.open("Range"), raw.open("Watch")];
  watch.send({ create_request: { key: "a" } });
  halting.stream.write(frame(KEY_A, 100));
  for (const call of [silent, halting])
    assert.equal(await call.status(), "(14) etcdserver: request timed out");
  assert.equal(member.node.metrics.counts().watches.open, 1);
  upstream?.write(Buffer.alloc(100, 0xff));
  const FRAME_SIZE_ERROR = 6;
  assert.equal((await once(raw.session, "goaway"))[0], FRAME_SIZE_ERROR);
  await member.isIdle();
  await eventually("the connection is gone", () => member.etcd.connections.counts().open === 0);
});

test("a client beyond the rate limit is told so, whichever way it calls", async () => {
  const rateLimit = { max: 2, windowMs: 3_600_000 };
  await using member = await startMember({ etcd: { rateLimit } });
  await must(member.connect(), "Status");
  // H23: this is how a request on the HTTP port counts.
  assert.equal(member.server.rates.count("127.0.0.1", rateLimit).remaining, 0);
  for (const by of TRANSPORTS)
    assert.match(
      `${(await ask(member.connect(by), "Status")).end}`,
      /^\(8\) caucus: .* more than 2 /,
    );
});

test("N65: the watches of a stream that ends are closed over several turns", async () => {
  await using member = await startMember();
  const WATCHES = 10_000;
  const call = member.connect().open("Watch");
  for (let count = 0; count < WATCHES; count++) call.send({ create_request: under("w/") });
  for (let count = 0; count < WATCHES; count++) await call.next();
  call.cancel();
  const writing = must(member.connect(), "Put", { key: "w/a" });
  const seen = new Set([WATCHES]);
  while (!seen.has(0)) seen.add(await nextTurn(member.node.metrics.counts().watches.open));
  await writing;
  assert.ok(seen.size > 2, `${[...seen]}`);
  await member.isIdle();
});

test("N78: a client at the limit gets its watches again as soon as it has ended their stream", async () => {
  const watchesMax = 5_000;
  await using member = await startMember({ node: { watchesMax } });
  await using raw = await connectRaw(member.port);
  const openAll = async (call: RawCall): Promise<void> => {
    const answers = call.answers();
    for (let count = 0; count < watchesMax; count++) call.send({ create_request: { key: "a" } });
    for (let count = 0; count < watchesMax; count++)
      assert.equal((await answers.next()).value?.["cancel_reason"], undefined);
  };
  const [first, second] = [raw.open("Watch"), raw.open("Watch")];
  await openAll(first);
  // As on a busy node, the work for watches has no turn for a while.
  const { slices } = member.node;
  const { run } = slices;
  const held: (() => void)[] = [];
  slices.run = (of, work) => (of === "events" ? void held.push(work) : run.call(slices, of, work));
  first.stream.close(constants.NGHTTP2_CANCEL);
  await eventually("the stream has ended", () => held.length > 0);
  await openAll(second);
  slices.run = run;
  for (const work of held) work();
  assert.equal(member.node.metrics.counts().watches.open, watchesMax);
});

test("E10: on a nearly full node, a further watch waits, and then its client is sent elsewhere", async (t) => {
  t.after(() => setMemoryShare(1));
  await using member = await startMember({ node: { watchesMax: 4 }, etcd: { patienceMs: 6_000 } });
  const [create, client] = [{ create_request: { key: "a" } }, member.connect()];
  const SENT_AWAY = /^\(14\) .* near its limit of memory_mb/;
  const call = client.open("Watch");
  call.send(create);
  await call.next();
  setMemoryShare(0);
  call.send(create);
  const other = client.open("Watch");
  other.send(create);
  assert.match(`${(await other.next()).end}`, SENT_AWAY);
  await must(client, "Put", { key: "a" });
  assert.equal((await call.next()).events?.length, 1);
  setMemoryShare(1);
  const { canceled, created } = await call.next();
  assert.deepEqual([created, canceled], [true, undefined]);
  setMemoryShare(0);
  call.send(create);
  assert.match(`${(await call.next()).end}`, SENT_AWAY);
});
