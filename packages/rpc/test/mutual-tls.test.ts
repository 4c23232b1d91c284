/** Attacks on the calls between members, and their modes: T29 to T33 of docs/spec/rpc.md. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { connect as connectTcp } from "node:net";
import { afterEach, test } from "node:test";
import { createSecureContext } from "node:tls";
import { eventually } from "@caucus/base/testing";
import { CountingSource, outcomeOf, RecordingHandler, snapshotHeader } from "@caucus/raft/testing";
import {
  authorityBundle,
  type CertifiedKey,
  CLUSTER_SERVER_NAME,
  createSecret,
  formatKeyId,
  NodeSecurity,
  type NodeSecurityOptions,
} from "@caucus/security";
import { certificateFor } from "@caucus/security/testing";
import { Client, credentials, type ServiceError, status } from "@grpc/grpc-js";
import { CallGuard } from "../src/calls/call-guard.ts";
import type { ForwardedReply } from "../src/calls/forwarded-write.ts";
import { GrpcNodeCalls } from "../src/calls/grpc-node-calls.ts";
import { Connection } from "../src/grpc/connection.ts";
import { nodeCallService, peerService } from "../src/messages/service-definitions.ts";
import { RPC_DEFAULTS } from "../src/rpc-config.ts";
import { MemoryLogger } from "./memory-logger.ts";
import {
  CLUSTER,
  connect,
  isOpen,
  keyOf,
  startNode,
  type TestNode,
  type TestNodeOptions,
} from "./test-node.ts";

const [SECRET, FOREIGN] = [createSecret(), createSecret()];
const PATHS = Object.values({ ...peerService, ...nodeCallService }).map(({ path }) => path);
const MEMBER = `caucus://member/${keyOf(2)}`;
const YEAR_MS = 365 * 86_400_000;
const WAIT_MS = 20_000;
const config = { ...RPC_DEFAULTS, handshakeTimeoutMs: WAIT_MS };

const stops: (() => unknown)[] = [];

afterEach(() => Promise.all(stops.splice(0).map((stop) => stop())));

interface Secured extends TestNode {
  readonly security: NodeSecurity;
  readonly calls: GrpcNodeCalls;
  readonly raft: RecordingHandler;
  readonly logger: MemoryLogger;
}

async function start(
  label: number,
  options: Partial<NodeSecurityOptions> = {},
  more: Partial<TestNodeOptions> = {},
): Promise<Secured> {
  const [logger, raft] = [new MemoryLogger(), new RecordingHandler()];
  const security = await NodeSecurity.create({ ring: [SECRET], logger, ...options });
  const node = await startNode({ label, security, config, handler: raft, ...more });
  const calls = new GrpcNodeCalls(config, "security" in more ? undefined : security);
  stops.push(node.stop, () => calls.close());
  return { ...node, security, calls, raft, logger };
}

const startPlain = (label: number, more: Partial<TestNodeOptions> = {}) =>
  start(label, {}, { ...more, security: undefined });

/** Calls a method with a message that can't be decoded, using gRPC's own TLS. */
async function attack(
  node: Secured,
  path: string,
  own: Partial<CertifiedKey> | "plain",
): Promise<ServiceError> {
  const chosen =
    own === "plain"
      ? credentials.createInsecure()
      : credentials.createFromSecureContext(
          createSecureContext({ ...own, ca: node.security.authorities }),
        );
  const client = new Client(node.member.rpcAddress, chosen, {
    "grpc.ssl_target_name_override": CLUSTER_SERVER_NAME,
    "grpc.use_local_subchannel_pool": 1,
    "grpc.enable_http_proxy": 0,
  });
  const same = (bytes: Buffer): Buffer => bytes;
  const [error] = await once(
    client.makeServerStreamRequest(path, same, same, Buffer.of(255)),
    "error",
  );
  client.close();
  return error;
}

function refusals({ security }: Secured): Record<string, number> {
  return Object.fromEntries([...security.refusedPeers.counts].filter(([, count]) => count > 0));
}

function forward(from: Secured, to: TestNode): Promise<ForwardedReply> {
  const write = { data: Uint8Array.of(1), timeoutMs: WAIT_MS };
  return new Promise((resolve) => from.calls.forward(to.member.rpcAddress, write, resolve));
}

test("T29: a server with a method that does not declare its callers does not start", () => {
  const routes = [{ path: "/caucus.v1.Cluster/Debug", serve: () => {} }];
  const guard = new CallGuard(undefined, { of: () => undefined });
  assert.throws(() => guard.createServer(RPC_DEFAULTS, routes), /Debug does not declare/);
});

test("T29: without TLS, the connection is closed whatever the method", async () => {
  const node = await start(1);
  for (const path of PATHS)
    assert.equal((await attack(node, path, "plain")).code, status.UNAVAILABLE);
  assert.equal(node.security.counts().plaintextRefused, PATHS.length);
});

test("T29: every method refuses the anonymous, clients, root, and members made by the CA for clients", async () => {
  const node = await start(1, { clientCa: await authorityBundle([FOREIGN]) });
  for (const [own, code] of [
    [{}, status.UNAUTHENTICATED],
    [await certificateFor(FOREIGN, "app"), status.PERMISSION_DENIED],
    [await certificateFor(SECRET, "caucus://root"), status.PERMISSION_DENIED],
    [await certificateFor(FOREIGN, MEMBER), status.UNAUTHENTICATED],
  ] as const) {
    for (const path of PATHS) {
      const error = await attack(node, path, own);
      assert.deepEqual([error.code, error.details.split(" ")[0]], [code, path]);
    }
  }
  assert.deepEqual(refusals(node), { anonymous: PATHS.length, role: 3 * PATHS.length });
  assert.equal(node.logger.lines.length, 2, "one line for each address and reason");
  assert.deepEqual(node.security.warnings(), []);
});

test("a foreign, expired, future or server-only certificate is refused in words", async () => {
  const node = await start(1);
  for (const [issuer, changes, words] of [
    [FOREIGN, {}, new RegExp(`${formatKeyId(FOREIGN.keyId)}.*${formatKeyId(SECRET.keyId)}`)],
    [SECRET, { nowMs: Date.now() - YEAR_MS }, /has expired.*clock says/],
    [SECRET, { nowMs: Date.now() + YEAR_MS }, /not valid yet.*clock says/],
    [SECRET, { usages: ["serverAuth"] }, /not made for this end/],
  ] as const) {
    const error = await attack(
      node,
      peerService.Messages.path,
      await certificateFor(issuer, MEMBER, changes),
    );
    assert.equal(error.code, status.UNAUTHENTICATED);
    assert.match(error.details, words);
  }
  assert.deepEqual(refusals(node), { chain: 1, expired: 1, future: 1, usage: 1 });
});

test("T30: a member can't greet, promise, join or send a snapshot under another member's key", async () => {
  const [node, liar] = [await start(1), await start(2)];
  await liar.security.certify(keyOf(3));
  const { calls, member, transport } = liar;
  const address = node.member.rpcAddress;
  const join = { cluster: CLUSTER, member, lastIndex: 0, isDiscovered: false, stateLevel: 2 };
  const message = new RegExp(`member ${keyOf(3)}, not ${keyOf(2)}`);
  for (const call of [
    () =>
      calls.prepareBootstrap(
        address,
        { asker: member.key, cluster: CLUSTER, members: [member] },
        WAIT_MS,
      ),
    () => calls.abortBootstrap(address, member.key, CLUSTER, WAIT_MS),
    () => calls.commitBootstrap(address, member.key, CLUSTER, WAIT_MS),
    () => calls.join(address, join, WAIT_MS),
  ]) {
    await assert.rejects(call, { code: "permission_denied", message });
  }
  assert.deepEqual(refusals(node), { key: 4 });
  transport.setPeers([node.member]);
  await eventually("the hello is refused", () =>
    message.test(transport.peerStatus(keyOf(1))?.refusal ?? ""),
  );
  assert.equal(node.registry.startCounterOf(member.key), undefined);
  const ends = { a: transport, b: node.transport, aKey: keyOf(2), bKey: keyOf(1) };
  const header = snapshotHeader({ ...ends, cluster: CLUSTER, stop: node.stop });
  assert.equal(await outcomeOf(transport, header, new CountingSource(header.meta, 2)), "failed");
  assert.deepEqual(node.raft.headers, []);
  assert.equal(node.logger.count(message), 1);
});

test("T31: a callee with another member's certificate is neither believed nor sent messages", async () => {
  const [node, liar] = [await start(1), await start(2)];
  await liar.security.certify(keyOf(3));
  await assert.rejects(node.calls.identify(liar.member.rpcAddress, WAIT_MS), /belongs to member/);
  node.transport.setPeers([liar.member]);
  await eventually("the stream is refused", () => (refusals(node)["key"] ?? 0) > 1);
  assert.equal(liar.registry.startCounterOf(keyOf(1)), undefined);
});

test("T31: a callee with a foreign secret, or with none, is sent nothing", async () => {
  const node = await start(1, { clientCa: await authorityBundle([FOREIGN]) });
  for (const [callee, words] of [
    [await start(2, { ring: [FOREIGN, SECRET] }), /can't be verified/],
    [await startPlain(3), /does not speak TLS/],
  ] as const) {
    await assert.rejects(node.calls.identify(callee.member.rpcAddress, WAIT_MS), words);
    assert.deepEqual(await forward(node, callee), { kind: "refused", reason: "unreachable" });
    assert.match(node.security.warnings().join(), words);
  }
});

test("T29: a mixed node uses TLS where it can, says who is proved, and drops the others once it must", async () => {
  const seen: string[] = [];
  const more: Partial<TestNodeOptions> = {
    calls: {
      forward(_write, reply, caller) {
        seen.push(caller);
        reply({ kind: "not-leader" });
      },
    },
  };
  const [mixed, other, plain] = [
    await start(1, { mode: "mixed" }, more),
    await start(2, { mode: "mixed" }),
    await startPlain(3, more),
  ];
  await connect(mixed, other, plain);
  await forward(other, mixed);
  await forward(plain, mixed);
  await forward(mixed, plain);
  assert.deepEqual(seen, ["proved", "unproved", "unproved"]);
  mixed.security.require();
  await eventually("both plain streams end", () => !isOpen(plain, mixed) && !isOpen(mixed, plain));
  await forward(plain, mixed);
  await forward(mixed, plain);
  assert.equal(seen.length, 3);
  await connect(mixed, other);
});

test("T32: a rotation loses no answer, and its end cuts off whoever kept the old secret", async () => {
  const waiting: ((reply: ForwardedReply) => void)[] = [];
  const leader = await start(
    1,
    {},
    { calls: { forward: (_write, reply) => void waiting.push(reply) } },
  );
  const [follower, thief] = [await start(2), await start(3)];
  await connect(leader, follower, thief);
  for (const ring of [[SECRET, FOREIGN], [FOREIGN, SECRET], [FOREIGN]] as const) {
    const answer = forward(follower, leader);
    const reply = await eventually("the write arrives", () => waiting.pop() ?? false);
    for (const { security } of [leader, follower]) await security.update({ ring });
    reply({ kind: "not-leader" });
    assert.deepEqual(await answer, { kind: "not-leader" });
  }
  await eventually("the thief is cut off", () => !isOpen(thief, leader) && !isOpen(leader, thief));
  await connect(leader, follower);
});

test("T33: calls in a row share a connection, which is not slowed down, until it breaks or is old", async (t) => {
  const [caller, callee] = [await start(1), await start(2)];
  const { mock: handshakes } = t.mock.method(caller.security, "connect");
  const identify = () => caller.calls.identify(callee.member.rpcAddress, WAIT_MS);
  for (let call = 0; call < 150; call++) await identify();
  assert.deepEqual([handshakes.callCount(), callee.server.connectionsSlowed], [1, 0]);
  (await handshakes.calls[0]?.result)?.socket.destroy();
  await eventually("the next call connects again", identify);
  assert.equal(handshakes.callCount(), 2);
  const nowMs = performance.now.bind(performance);
  t.mock.method(performance, "now", () => nowMs() + 60_000);
  for (let call = 0; call < 3; call++) await identify();
  assert.equal(handshakes.callCount(), 3);
});

test("T33: calls that overlap cost their handshakes once", async (t) => {
  const [caller, callee] = [await start(1), await start(2)];
  const { mock: handshakes } = t.mock.method(caller.security, "connect");
  const identify = () => caller.calls.identify(callee.member.rpcAddress, WAIT_MS);
  for (let round = 0; round < 10; round++) await Promise.all([identify(), identify(), identify()]);
  assert.equal(handshakes.callCount(), 3);
});

test("nothing of a closed connection stays, though a call was open, and it never connects again", async (t) => {
  const [{ security }, callee] = [await start(1), await start(2)];
  const open = (): number => callee.security.connectionsUnder(SECRET.keyId);
  const connection = new Connection(
    { address: callee.member.rpcAddress },
    { config: RPC_DEFAULTS, reach: callee.registry.reach, security },
  );
  await new Promise<void>((opened) => {
    connection.call(nodeCallService.Forward, { opened, message() {}, ended() {} });
  });
  assert.equal(open(), 1);
  connection.close();
  await eventually("the connection is gone", () => open() === 0);

  const { mock: handshakes } = t.mock.method(security, "connect");
  const error = await new Promise((done) => {
    connection.unary(nodeCallService.Identify, {}, WAIT_MS, done);
  });
  assert.match(`${error}`, /was cancelled/);
  assert.equal(handshakes.callCount(), 0);
});

test("strangers can't crowd out the connection on which a member forwards writes", async () => {
  const waiting: ((reply: ForwardedReply) => void)[] = [];
  const leader = await start(
    1,
    {},
    { calls: { forward: (_write, reply) => void waiting.push(reply) } },
  );
  const { connections } = leader.server;
  connections.setStrangersMax(3);
  const answer = forward(await start(2), leader);
  const reply = await eventually("the write arrives", () => waiting.pop() ?? false);
  const port = Number(leader.member.rpcAddress.split(":")[1]);
  for (let count = 0; count < 10; count++) connectTcp(port, "127.0.0.1").on("error", () => {});
  await eventually("they replace each other", () => connections.counts().grpc.evicted >= 8);
  reply({ kind: "not-leader" });
  assert.deepEqual(await answer, { kind: "not-leader" });
});

test("with own certificates, only the allowed names from their CA are members", async () => {
  const forClients = createSecret();
  const [ca, clientCa] = [await authorityBundle([FOREIGN]), await authorityBundle([forClients])];
  const own = async (label: number, name: string, issuer = FOREIGN): Promise<Secured> =>
    start(label, {
      clientCa,
      peer: { ...(await certificateFor(issuer, name)), ca, allowedNames: ["db1", "db2"] },
    });
  const node = await own(1, "db1");
  await connect(node, await own(2, "DB2"));
  for (const { calls } of [
    await own(3, "web"),
    await own(4, "db2", forClients),
    await own(5, "db2", SECRET),
  ]) {
    await assert.rejects(calls.identify(node.member.rpcAddress, WAIT_MS), {
      code: "unauthenticated",
    });
  }
  await attack(node, nodeCallService.Admin.path, await certificateFor(SECRET, MEMBER));
  assert.deepEqual(refusals(node), { chain: 2, role: 2 });
});
