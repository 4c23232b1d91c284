/** Our server and our client, each with nghttp2 (`node:http2`) at the other end. */
import assert from "node:assert/strict";
import { once } from "node:events";
import * as http2 from "node:http2";
import { describe, it } from "node:test";
import { ERRORS, GrpcConnection, type GrpcConnectionOptions, unaryCall } from "../src/index.ts";
import {
  call,
  echo,
  headOf,
  outcomeOf,
  type Port,
  patterned,
  prefixed,
  withPort,
  withServer,
} from "./loopback.ts";

const MESSAGES = [0, 1, 16_379, 16_380, 65_530, 65_531, 3_000_000, 7].map(patterned);
const BODY = Buffer.concat(MESSAGES.map((message) => prefixed(message)));
const SMALL = patterned(7);

function theirClient({ dial }: Port, settings: http2.Settings = {}) {
  const session = http2.connect("http://test", { createConnection: dial, settings });
  session.on("error", () => {});
  return (path: string, more: http2.OutgoingHttpHeaders = {}) => {
    const head = { ":method": "POST", ":path": path, "content-type": "application/grpc", ...more };
    const stream = session.request(head).on("error", () => {});
    const fields: Record<string, unknown> = {};
    const chunks: Buffer[] = [];
    stream.on("response", (each) => Object.assign(fields, each));
    stream.on("trailers", (each) => Object.assign(fields, each));
    stream.on("data", (chunk: Buffer) => chunks.push(chunk));
    const answer = new Promise((resolve) => stream.on("close", resolve)).then(() => {
      return { fields, body: Buffer.concat(chunks), status: fields["grpc-status"] };
    });
    return { session, stream, answer };
  };
}

describe("our server, called by nghttp2", () => {
  for (const settings of [{}, { headerTableSize: 0, initialWindowSize: 5_000 }]) {
    it(`F1: returns small and large messages, with settings ${JSON.stringify(settings)}`, () =>
      withServer({}, async (port) => {
        const request = theirClient(port, settings);
        const calls = [request("/echo"), request("/echo", { long: "x".repeat(40_000) })];
        for (const { stream } of calls) stream.end(BODY);
        for (const { answer } of calls) {
          assert.equal((await answer).status, "0");
          assert.ok((await answer).body.equals(BODY));
        }
      }));
  }

  it("F1: ends a call that is still sending with a status or a reset, and goes on", () =>
    withServer({}, async (port) => {
      const request = theirClient(port);
      const [failed, reset, other] = [request("/fail"), request("/reset"), request("/echo")];
      const plain = request("/", { "content-type": "text/plain" });
      failed.stream.write(prefixed(SMALL));
      const { fields, status } = await failed.answer;
      assert.equal(status, "5");
      assert.equal(decodeURIComponent(String(fields["grpc-message"])), " 100 % fort, größer ");
      await reset.answer;
      assert.equal(reset.stream.rstCode, ERRORS.internal);
      assert.equal((await plain.answer).fields[":status"], 415);
      other.stream.end(prefixed(SMALL));
      assert.deepEqual((await other.answer).body, prefixed(SMALL));
    }));

  it("F1: answers a ping, and lets an open call finish when it drains", () =>
    withServer({ accept: echo }, async (port, connections) => {
      const { answer, session, stream } = theirClient(port)("/echo");
      stream.write(prefixed(SMALL));
      await once(stream, "data");
      assert.equal(await new Promise((resolve) => session.ping(resolve)), null);
      connections[0]?.drain();
      assert.deepEqual((await once(session, "goaway")).slice(0, 2), [0, 1]);
      stream.end(BODY);
      assert.equal((await answer).status, "0");
      assert.equal((await answer).body.length, BODY.length + 12);
    }));
});

function withTheirServer(
  options: GrpcConnectionOptions,
  use: (client: GrpcConnection, resets: Promise<number>[]) => Promise<void>,
) {
  const resets: Promise<number>[] = [];
  const server = http2
    .createServer()
    .on("stream", (stream: http2.ServerHttp2Stream, { ":path": path }) => {
      const head = { ":status": 200, "content-type": "application/grpc" };
      stream.on("error", () => {});
      resets.push(new Promise((resolve) => stream.on("close", () => resolve(stream.rstCode))));
      if (path === "/refuse") return stream.close(ERRORS.refusedStream);
      if (path === "/fail") {
        const status = { "grpc-status": "5", "grpc-message": "gr%C3%B6%C3%9Fer" };
        return stream.respond({ ...head, ...status }, { endStream: true });
      }
      if (path === "/drain") stream.session?.close();
      stream.respond(head, { waitForTrailers: true });
      stream.on("wantTrailers", () => stream.sendTrailers({ "grpc-status": "0" }));
      stream.pipe(stream);
    });
  return withPort(server, ({ dial }) => use(new GrpcConnection(dial(), options), resets));
}

describe("our client, calling nghttp2", () => {
  it("F1: gets small and large messages back", () =>
    withTheirServer({}, async (client) => {
      const outcomes = await Promise.all([1, 2].map(() => call(client, "/echo", MESSAGES)));
      for (const outcome of outcomes)
        assert.deepEqual(outcome, { messages: MESSAGES, status: 0, code: 0 });
    }));

  it("F1: tells a status, a refusal and an answer that is too large apart", () =>
    withTheirServer({}, async (client) => {
      const ask = (path: string, bytes: number) =>
        unaryCall(client, headOf(path), patterned(bytes), { answerBytesMax: 7 });
      await assert.rejects(ask("/fail", 1_000_000), { status: 5, message: "größer" });
      await assert.rejects(ask("/refuse", 1), /the call was refused/);
      await assert.rejects(ask("/echo", 8), { status: 8 });
      assert.deepEqual(Buffer.from(await ask("/echo", 7)), SMALL);
    }));

  it("F1: cancels a call, and finishes another while the server drains", () =>
    withTheirServer({}, async (client, resets) => {
      const cancelled = client.open(headOf("/echo"));
      outcomeOf(cancelled);
      await call(client, "/echo", []);
      cancelled?.reset();
      assert.equal(await resets[0], ERRORS.cancel);
      const outcome = await call(client, "/drain", MESSAGES);
      assert.deepEqual(outcome, { messages: MESSAGES, status: 0, code: 0 });
      assert.equal(client.open(headOf("/echo")), undefined);
    }));

  it("F15: finishes the call with the last id, and then closes", async () => {
    let closed = () => {};
    const closing = new Promise<void>((resolve) => (closed = resolve));
    await withTheirServer({ firstStreamId: 2 ** 31 - 3, closed }, async (client) => {
      for (const isDraining of [false, true]) {
        const outcome = call(client, "/echo", [patterned(200_000)]);
        assert.equal(client.isDraining, isDraining);
        assert.equal((await outcome).status, 0);
      }
      await closing;
      assert.equal(client.failure, undefined);
    });
  });
});
