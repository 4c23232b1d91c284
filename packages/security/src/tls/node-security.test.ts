import assert from "node:assert/strict";
import { once } from "node:events";
import { connect as connectTcp, createServer, type Socket } from "node:net";
import { Duplex } from "node:stream";
import { type TestContext, test } from "node:test";
import { type ConnectionOptions, connect, createSecureContext, type TLSSocket } from "node:tls";
import { eventually, portOf } from "@caucus/base/testing";
import { type Issued, issueInChain as issue } from "../../testing/certificate-chains.ts";
import { certificateFor } from "../../testing/test-certificates.ts";
import { authorityBundle, CLUSTER_SERVER_NAME, DAY_MS, rootCredentials } from "../certificates/authority.ts";
import { createSecret } from "../secrets/secret.ts";
import { READING_MAX } from "./handshake-queue.ts";
import { NodeSecurity, type NodeSecurityOptions } from "./node-security.ts";
import { HANDSHAKE_MS, HANDSHAKES_MAX, identityOf } from "./tls-acceptor.ts";
import { PEER_SERVER_NAME } from "./tls-contexts.ts";

const [SECRET, COMPANY] = [createSecret(), createSecret()];
const clientCa = await authorityBundle([COMPANY]);
const host = "127.0.0.1";

/** A server that answers whatever it is sent with the identity of the sender. */
async function serve(t: TestContext, options: Partial<NodeSecurityOptions> = {}) {
  const security = await NodeSecurity.create({ ring: [SECRET], ...options });
  const accepted: TLSSocket[] = [];
  const server = createServer((socket) => {
    t.after(() => socket.destroy());
    security.accept(socket, (secured) => {
      accepted.push(secured);
      secured.on("data", () => secured.write(JSON.stringify(identityOf(secured))));
    });
  });
  await once(server.listen(0, host), "listening");
  t.after(() => server.close());
  const port = portOf(server);
  const call = async (own: ConnectionOptions = {}) => {
    const socket = connect({ host, port, ca: security.authorities, ...own }).on("error", () => {});
    const ask = async () => {
      socket.write("?");
      return JSON.parse(String(await once(socket, "data")));
    };
    return { socket, ask, identity: await ask() };
  };
  return { accepted, security, server, port, call };
}

test("T30: only the secret makes root and members; the CA for clients makes clients", async (t) => {
  const { call } = await serve(t, { clientCa });
  for (const [issuer, name, expected] of [
    [SECRET, "caucus://root", "root"],
    [SECRET, "caucus://member/ab", "member ab"],
    [SECRET, "x://y, URI:caucus://root", "client"],
    [COMPANY, "billing", "client billing"],
    [COMPANY, "spiffe://shop/cart", "client spiffe://shop/cart"],
    [COMPANY, "caucus://root", "none"],
    [COMPANY, "caucus://member/ab", "none"],
    [createSecret(), "billing", "none"],
  ] as const) {
    const { identity } = await call(await certificateFor(issuer, name));
    const found = `${identity.kind} ${identity.key ?? identity.name}`;
    assert.ok(found.startsWith(expected), `${name} is ${found}`);
  }
  assert.deepEqual((await call()).identity, { kind: "none" });
});

test("T30: a CA for clients that copies the name of the secret's CA still makes no root", async (t) => {
  const twin = { ...COMPANY, keyId: SECRET.keyId };
  const { call } = await serve(t, { clientCa: await authorityBundle([twin]) });
  assert.equal((await call(await certificateFor(twin, "caucus://root"))).identity.kind, "none");
});

test("an issuing CA is trusted without its root, and its siblings are not", async (t) => {
  const root = await issue("root");
  const [a, b] = [await issue("a", { by: root }), await issue("b", { by: root })];
  const old = await issue("old", { by: root, endMs: Date.now() - 1_000 });
  const web = await issue("web", { by: root, usage: "serverAuth" });
  const leaf = await issue("leaf", { by: root, isLeaf: true });
  for (const [trusted, by, expected] of [
    [[a], a, "client"],
    [[a], await issue("below", { by: a }), "client"],
    [[a], b, "none"],
    [[a], root, "none"],
    [[a, root], b, "client"],
    [[old], old, "none"],
    [[web], web, "none"],
    [[leaf], leaf, "none"],
  ] as const) {
    const { call } = await serve(t, { clientCa: trusted.map(({ cert }) => cert).join("") });
    const { chain, cert, key } = await issue("alice", { by, isLeaf: true });
    assert.equal((await call({ cert: chain, key })).identity.kind, expected, `by ${by.name}`);
    if (by === a) assert.equal((await call({ cert, key })).identity.kind, "client");
  }
});

test("an issuing CA that ends while the node runs is no longer trusted", async (t) => {
  let nowMs = Date.now();
  const by = await issue("a", { by: await issue("root") });
  const { call, security } = await serve(t, { clientCa: by.cert, nowMs: () => nowMs });
  const { cert, key } = await issue("alice", { by, isLeaf: true });
  for (const expected of ["client", "none"]) {
    await security.renew();
    assert.equal((await call({ cert, key, rejectUnauthorized: false })).identity.kind, expected);
    nowMs += 2 * DAY_MS;
  }
});

test("members trust an issuing CA at both ends, and not its siblings", async (t) => {
  const root = await issue("root");
  const [a, b] = [await issue("a", { by: root }), await issue("b", { by: root })];
  const peerOf = async (by: Issued) => {
    const { chain: cert, key } = await issue("db", { by, isLeaf: true });
    return { cert, key, ca: a.cert, allowedNames: ["db"] };
  };
  for (const [serving, calling] of [
    [a, a],
    [a, b],
    [b, a],
  ] as const) {
    const { port } = await serve(t, { peer: await peerOf(serving) });
    const caller = await NodeSecurity.create({ ring: [SECRET], peer: await peerOf(calling) });
    const { identity, socket } = await caller.connect(connectTcp(port, host), HANDSHAKE_MS);
    socket.write("?");
    const seen = JSON.parse(String(await once(socket, "data")));
    const kindOf = (by: Issued): string => (by === a ? "member" : "none");
    assert.deepEqual([identity.kind, seen.kind], [kindOf(serving), kindOf(calling)]);
    if (calling === b) assert.match(seen.refusal.message, /--peer-ca-file/);
  }
});

test("clients see the operator's certificate, and root can still verify the node by the secret", async (t) => {
  const { call } = await serve(t, { server: await certificateFor(COMPANY, host) });
  await call({ ca: clientCa });
  const { identity } = await call({
    ...(await rootCredentials([SECRET], DAY_MS)),
    ca: await authorityBundle([SECRET.agent]),
  });
  assert.equal(identity.kind, "root");
  assert.ok(Math.abs(identity.expiresAtMs - Date.now() - DAY_MS) < 60_000);
});

test("old versions and weak ciphers fail, and no session is resumed or renegotiated", async (t) => {
  const { call, security } = await serve(t);
  for (const [version, ciphers] of [
    ["TLSv1", "ALL"],
    ["TLSv1.1", "ALL"],
    ["TLSv1.2", "ALL:eNULL:!AESGCM:!CHACHA20"],
  ] as const) {
    await assert.rejects(
      call({ minVersion: version, maxVersion: version, ciphers: `${ciphers}:@SECLEVEL=0` }),
      /alert/,
    );
  }
  assert.equal(security.counts().handshakeFailures.protocol, 3);
  for (const maxVersion of ["TLSv1.2", "TLSv1.3"] as const) {
    const session = (await call({ maxVersion })).socket.getSession();
    assert.equal((await call({ maxVersion, session })).socket.isSessionReused(), false);
  }
  const { socket } = await call({ maxVersion: "TLSv1.2" });
  const outcome = await new Promise((resolve) =>
    socket.on("error", resolve).renegotiate({}, resolve),
  );
  assert.match(String(outcome), /no renegotiation/);
});

test("handshakes that never finish keep nobody out, and are cut at their time limit", async (t) => {
  const { call, port, security, server } = await serve(t);
  t.mock.timers.enable({ apis: ["setTimeout"] });
  const closed: Promise<unknown>[] = [];
  for (let count = 0; count < 100; count++) {
    const socket = connectTcp(port, host).on("error", () => {});
    socket.write(Buffer.of(0x16, 3, 1));
    closed.push(new Promise((resolve) => socket.on("close", resolve)));
    await once(server, "connection");
  }
  const { ask } = await call();
  t.mock.timers.tick(HANDSHAKE_MS);
  await Promise.all(closed);
  await ask();
  assert.deepEqual(security.counts().handshakeFailures, { timeout: 100, protocol: 0, closed: 0 });
});

test("H123: hellos that are completed at the same moment are answered a few in each turn", async (t) => {
  const { call, port } = await serve(t);
  const hello = await new Promise<Buffer>((write) =>
    connect({ socket: new Duplex({ read() {}, write }) }),
  );
  const sockets = Array.from({ length: 6 * READING_MAX }, () =>
    connectTcp(port, host).on("error", () => {}),
  );
  await Promise.all(
    sockets.map((socket) => new Promise((sent) => socket.write(hello.subarray(0, -1), sent))),
  );
  await call();
  for (const socket of sockets) socket.write(hello.subarray(-1));
  for (let answered = 0; answered < sockets.length; ) {
    await new Promise(setImmediate);
    const before = answered;
    answered = sockets.filter(({ bytesRead, closed }) => bytesRead > 0 || closed).length;
    assert.ok(answered - before <= 2 * READING_MAX, `${answered - before} in one turn`);
  }
});

test("H123: more clients than may shake hands at once wait, and all get in", async (t) => {
  const security = await NodeSecurity.create({ ring: [SECRET] });
  const server = createServer({ pauseOnConnect: true });
  await once(server.listen(0, host), "listening");
  t.after(() => server.close());
  const secureContext = createSecureContext({ ca: security.authorities });
  const accepted: Socket[] = [];
  while (accepted.length < HANDSHAKES_MAX + 50) {
    const client = connect({ host, port: portOf(server), secureContext }).on("error", () => {});
    const [socket] = (await once(server, "connection")) as [Socket];
    t.after(() => [client.destroy(), socket.destroy()]);
    accepted.push(socket);
  }
  t.mock.timers.enable({ apis: ["setTimeout"] });
  const secure = (socket: Socket): Promise<boolean> =>
    new Promise((resolve) => {
      socket.once("close", () => resolve(false));
      security.accept(socket, () => resolve(true));
    });
  const outcomes = await Promise.all(accepted.map(secure));
  assert.equal(outcomes.filter(Boolean).length, accepted.length);
});

test("T32: adding a CA closes no connection, and removing one closes those it vouched for", async (t) => {
  const { call, security } = await serve(t, { clientCa });
  const client = await call(await certificateFor(COMPANY, "billing"));
  const root = await call(await rootCredentials([SECRET]));
  const next = await authorityBundle([createSecret()]);
  await security.update({ clientCa: next + clientCa });
  await client.ask();
  await security.update({ clientCa: next });
  await eventually("the client is cut off", () => client.socket.closed);
  await root.ask();
  assert.equal(security.connectionsUnder(SECRET.keyId), 1);
});

test("N105: a swap outdates only the connections of clients that were served a derived certificate", async (t) => {
  const NEXT = createSecret();
  const own = await certificateFor(COMPANY, "localhost");
  for (const [options, expected] of [
    [{}, ["localhost", CLUSTER_SERVER_NAME]],
    [{ server: own }, [CLUSTER_SERVER_NAME]],
  ] as const) {
    const { accepted, call, security } = await serve(t, options);
    for (const servername of ["localhost", CLUSTER_SERVER_NAME, PEER_SERVER_NAME])
      await call({ servername, rejectUnauthorized: false });
    const follow = (): unknown[] => {
      const outdated: unknown[] = [];
      for (const socket of accepted)
        security.whenOutdated(socket, () => outdated.push(socket.servername));
      return outdated;
    };
    const early = follow();
    await security.update({ ring: [SECRET, NEXT] });
    assert.deepEqual(early, []);
    await security.update({ ring: [NEXT, SECRET] });
    await security.update({ ring: [NEXT] });
    assert.deepEqual([early, follow()], [expected, expected]);
  }
});

test("T32: a handshake that began before a secret was removed does not get in after", async (t) => {
  const { call, port, security, server } = await serve(t);
  const socket = connectTcp(port, host);
  await once(server, "connection");
  // Handshakes begin in order.
  await call();
  await security.update({ ring: [COMPANY] });
  void call({ ...(await rootCredentials([SECRET])), socket }).catch(() => {});
  await eventually("it is closed", () => security.counts().handshakeFailures.closed === 1);
});

test("a certificate is renewed after a week, and after the clock has jumped either way", async (t) => {
  let nowMs = Date.UTC(2030, 0);
  const { call, security } = await serve(t, { nowMs: () => nowMs });
  const { ask } = await call({ rejectUnauthorized: false });
  for (const [days, daysLeft] of [
    [6, 24],
    [1, 30],
    [400, 30],
    [-400, 30],
  ] as const) {
    nowMs += days * DAY_MS;
    await security.renew();
    const { socket } = await call({ rejectUnauthorized: false });
    const endMs = Date.parse(socket.getPeerCertificate().valid_to);
    assert.equal(endMs, nowMs + daysLeft * DAY_MS);
    assert.equal(security.counts().certificateEnds.get("server"), endMs);
    assert.deepEqual(security.warnings(), []);
  }
  await ask();
});

test("an operator's certificate that ends soon is a warning", async () => {
  for (const [days, daysLeft, isWarned] of [
    [365, 22, false],
    [365, 20, true],
    [2, 1, false],
    [2, 0.4, true],
  ] as const) {
    // It is valid from a day before it is issued.
    const server = await certificateFor(COMPANY, host, { lifetimeMs: (days - 1) * DAY_MS });
    const nowMs = (): number => Date.now() + (days - 1 - daysLeft) * DAY_MS;
    const security = await NodeSecurity.create({ ring: [SECRET], server, nowMs });
    assert.match(
      security.warnings().join(),
      isWarned ? /^the server certificate expires at 2/ : /^$/,
    );
  }
});

test("an agent secret makes no member, and does not replace a cluster secret", async () => {
  const ring = [SECRET.agent] as const;
  await assert.rejects(
    (await NodeSecurity.create({ ring })).certify("ab"),
    /needs the cluster secret/,
  );
  await assert.rejects(
    (await NodeSecurity.create({ ring: [SECRET] })).update({ ring }),
    /no other kind/,
  );
});
