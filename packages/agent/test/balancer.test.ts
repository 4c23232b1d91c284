/** An agent without gossip whose seed is a load balancer, before members that pretend. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import type { AddressInfo, Socket } from "node:net";
import { describe, it, type TestContext } from "node:test";
import { eventually, TcpBalancer } from "@caucus/base/testing";
import { type CallStream, GrpcConnection } from "@caucus/grpc";
import { createAgent, decodeRelayedRequest, encodeRelayed } from "../src/index.ts";

const SWITCH = "HTTP/1.1 101 Switching Protocols\r\nconnection: upgrade\r\nupgrade: x\r\n\r\n";

/** A `deaf` member closes each connection, and a `stopping` one takes no relay. */
interface Pretender {
  readonly port: number;
  mood: "well" | "leaderless" | "stopping" | "deaf";
  connections: number;
  /** The calls of `/wait`, which get no answer. */
  readonly waits: CallStream[];
}

async function startPretender(t: TestContext, mood: Pretender["mood"]): Promise<Pretender> {
  const server = createServer((_, response: ServerResponse) => response.end("{}"));
  await once(server.listen(0, "127.0.0.1"), "listening");
  const { port } = server.address() as AddressInfo;
  const member: Pretender = { port, mood, connections: 0, waits: [] };
  const serve = (stream: CallStream, bytes: Uint8Array): void => {
    if (decodeRelayedRequest(bytes)?.head.url === "/wait") return void member.waits.push(stream);
    const isWell = member.mood === "well";
    const body = JSON.stringify(isWell ? { port } : { code: "no_leader" });
    stream.send([encodeRelayed({ status: isWell ? 200 : 503, headers: {}, isWhole: true }, body)]);
    stream.finish();
  };
  const accept = (stream: CallStream): void =>
    stream.listen({
      reserve: () => true,
      message: (bytes) => serve(stream, bytes),
      ended() {},
      closed() {},
    });
  server.on("connection", (socket) => {
    member.connections++;
    if (member.mood === "deaf") socket.destroy();
    else t.after(() => socket.destroy());
  });
  server.on("upgrade", (_: IncomingMessage, socket: Socket) => {
    if (member.mood === "stopping") return void socket.end("HTTP/1.1 503 Stopping\r\n\r\n");
    socket.write(SWITCH);
    new GrpcConnection(socket, { accept });
  });
  t.after(() => server.close());
  return member;
}

/** Two members are behind the balancer. Five addresses are listed, and all are `deaf`. */
async function sceneOf(t: TestContext) {
  const start = (count: number, mood: Pretender["mood"]): Promise<Pretender[]> =>
    Promise.all(Array.from({ length: count }, () => startPretender(t, mood)));
  const [first, second] = (await start(2, "well")) as [Pretender, Pretender];
  const listed = await start(5, "deaf");
  const balancer = await TcpBalancer.start([first.port, second.port]);
  const { calls, pool } = createAgent([balancer.address], undefined);
  t.after(() => {
    pool.close();
    balancer.stop();
  });
  // The clock stands still, so nothing here is mended merely because a penalty has run out.
  let nowMs = Math.ceil(performance.now());
  t.mock.method(performance, "now", () => nowMs);
  const pass = (ms: number): void => {
    nowMs += ms;
  };
  const ask = async (kind: "feed" | "read" | "renew", path = "/"): Promise<unknown> =>
    kind === "feed"
      ? JSON.parse(`${(await calls.exchange({ kind, path, bearer: undefined })).bytes}`).port
      : (await calls.ask({ kind, path, bearer: undefined }))["port"];
  assert.equal(await ask("renew"), first.port);
  pool.learn("c", listed.map(({ port }, at) => `${at + 1}=127.0.0.1:${port}`).join());
  // The favourite member hangs up before the agent knows of it, and calls choose by what the agent knows.
  await eventually("the agent doubts the listed addresses", () =>
    pool.members().some(({ isDoubted }) => isDoubted),
  );
  return { ask, balancer, first, listed, pass, pool, second };
}

// These tests stop the clock by which `eventually` would give up.
describe("an agent behind a load balancer", { timeout: 120_000 }, () => {
  it("V26: repeats a request there whose connection is lost", async (t) => {
    const { ask, balancer, first, second } = await sceneOf(t);
    const waiting = ask("read", "/wait");
    waiting.catch(() => {});
    for (const [how, member] of [
      ["closed", first],
      ["reset", second],
    ] as const) {
      await eventually("the request waits", () => member.waits.length === 1);
      balancer.targets = [second.port];
      balancer.lose(how);
    }
    await eventually("it waits again", () => second.waits.length === 2);
    for (const kind of ["renew", "feed", "read"] as const)
      assert.equal(await ask(kind), second.port);
  });

  it("V26: goes there with its first call after an outage", async (t) => {
    const { ask, balancer, second } = await sceneOf(t);
    for (let outage = 0; outage < 5; outage++) {
      balancer.targets = [];
      balancer.lose("closed");
      for (const kind of ["renew", "feed", "read", "renew"] as const)
        await assert.rejects(ask(kind));
      balancer.targets = [second.port];
      assert.equal(await ask("renew"), second.port);
    }
  });

  it("V26: leaves a member that has no leader, and takes the feed along", async (t) => {
    const { ask, first, pass, second } = await sceneOf(t);
    const feed = assert.rejects(ask("feed", "/wait"), /renewals go to another member/);
    await eventually("the feed waits", () => first.waits.length === 1);
    first.mood = "leaderless";
    await assert.rejects(ask("renew"), { code: "no_leader" });
    assert.equal(second.connections, 0, "it waits for an election");
    pass(3_000);
    assert.equal(await ask("renew"), second.port);
    await feed;
  });

  it("V26: opens few connections while requests fail, and cuts old waits only once renewals are late", async (t) => {
    const { ask, balancer, first, pass, second } = await sceneOf(t);
    [first.mood, second.mood] = ["leaderless", "leaderless"];
    const accepted: number[] = [];
    for (let round = 1; round <= 4; round++) {
      // A read would time out after two real seconds, and its repetition would be counted.
      ask("feed", "/wait").catch(() => {});
      await eventually("it waits", () => first.waits.length + second.waits.length === round);
      for (let request = 0; request < 10; request++) await assert.rejects(ask("read"));
      accepted.push(balancer.accepted);
      pass(3_000);
    }
    assert.deepEqual(accepted, [2, 3, 3, 4]);
    await eventually("the oldest connection is closed", () => balancer.used.length === 3);
  });

  it("V26: does not take a stopping member's word for the others", async (t) => {
    const { ask, balancer, first, pass, second } = await sceneOf(t);
    second.mood = "stopping";
    balancer.lose("closed");
    await eventually("it declines", () => assert.rejects(ask("feed"), /it is stopping/));
    pass(500);
    assert.equal(await ask("feed"), first.port);
  });

  it("V26: finds a member that it can reach after all, if the balancer is gone", async (t) => {
    const { ask, balancer, listed } = await sceneOf(t);
    const reachable = listed.find(({ connections }) => connections === 0) as Pretender;
    reachable.mood = "well";
    balancer.stop();
    assert.equal(await eventually("a renewal", () => ask("renew")), reachable.port);
  });
});
