import "reflect-metadata";
import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:net";
import { type TestContext, test } from "node:test";
import { connect } from "node:tls";
import { portOf } from "@caucus/base/testing";
import { X509Certificate, X509CrlGenerator } from "@peculiar/x509";
import { type Issued, issueInChain as issue } from "../../testing/certificate-chains.ts";
import { parseRevocationLists } from "../certificates/revocation-list.ts";
import { createSecret } from "../secrets/secret.ts";
import { NodeSecurity, type NodeSecurityOptions } from "./node-security.ts";
import { identityOf } from "./tls-acceptor.ts";

const [root, other] = [await issue("root"), await issue("other")];
const team = await issue("team", { by: root });
const leaf = (name: string, by: Issued) => issue(name, { by, isLeaf: true });
const [a, b, c] = [await leaf("a", root), await leaf("b", other), await leaf("c", team)];

/** In DER, and long past its next update. */
async function listOf(by: Issued, ...revoked: readonly Issued[]): Promise<Buffer> {
  const { rawData } = await X509CrlGenerator.create({
    issuer: `CN=${by.name}`,
    thisUpdate: new Date(0),
    nextUpdate: new Date(1_000),
    signingKey: by.signingKey,
    signingAlgorithm: { name: "ECDSA", hash: "SHA-256" },
    entries: revoked.map(({ cert }) => ({ serialNumber: new X509Certificate(cert).serialNumber })),
  });
  return Buffer.from(rawData);
}

async function serve(t: TestContext, options: Partial<NodeSecurityOptions>) {
  const security = await NodeSecurity.create({
    ring: [createSecret()],
    clientCa: root.cert + other.cert,
    ...options,
  });
  const server = createServer((socket) => {
    t.after(() => socket.destroy());
    security.accept(socket, (secured) =>
      secured.on("data", () => secured.write(identityOf(secured).kind)),
    );
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close());
  const open = ({ chain: cert, key }: Issued, session?: Buffer) => {
    const socket = connect({
      host: "127.0.0.1",
      port: portOf(server),
      ca: security.authorities,
      cert,
      key,
      session,
    });
    const ask = async () => socket.write("?") && String(await once(socket, "data"));
    return { socket, ask };
  };
  const kinds = async (...clients: Issued[]) =>
    (await Promise.all(clients.map((one) => open(one).ask()))).join();
  return { security, open, kinds };
}

test("a list revokes its CA's certificates and all below them, whatever its dates", async (t) => {
  const { kinds, security } = await serve(t, {});
  for (const [list, expected] of [
    [listOf(root), "client,client,client"],
    [listOf(root, a, b), "none,client,client"],
    [listOf(root, team), "client,client,none"],
    [listOf(team, c), "client,client,none"],
  ] as const) {
    await security.update({ revocationLists: parseRevocationLists(await list) });
    assert.equal(await kinds(a, b, c), expected);
  }
});

test("a look-alike does not hide a revoked CA", async (t) => {
  const { kinds, security } = await serve(t, {});
  const twin = await issue("team", { by: await issue("root"), endMs: Date.now() - 1_000 });
  const hiding = { ...c, chain: c.cert + twin.cert + team.cert };
  assert.equal(await kinds(hiding), "client");
  await security.update({ revocationLists: parseRevocationLists(await listOf(root, team)) });
  assert.equal(await kinds(hiding), "none");
});

test("the list of a CA applies to all that is issued in its name, under any key or spelling", async (t) => {
  const old = await issue("issuing ca", { by: root, hasKeyIds: true });
  const renewed = await issue("issuing ca", { by: root, hasKeyIds: true });
  const clients = await Promise.all(
    [old, renewed, { ...renewed, name: " Issuing  CA" }].map((by) =>
      issue("client", { by, isLeaf: true, hasKeyIds: true }),
    ),
  );
  const { kinds, security } = await serve(t, { clientCa: root.cert + old.cert });
  await security.update({ revocationLists: parseRevocationLists(await listOf(renewed)) });
  assert.equal(await kinds(...clients), "client,client,client");
  const list = await listOf(renewed, ...clients);
  await security.update({ revocationLists: parseRevocationLists(list) });
  assert.equal(await kinds(...clients), "none,none,none");
});

test("an expired certificate with the same key does not hide a revoked CA", async (t) => {
  const { kinds, security } = await serve(t, {});
  const earlier = await issue("team", { by: root, keyOf: team, endMs: Date.now() - 1_000 });
  const hiding = { ...c, chain: c.cert + earlier.cert + team.cert };
  assert.equal(await kinds(hiding), "client");
  await security.update({ revocationLists: parseRevocationLists(await listOf(root, team)) });
  assert.equal(await kinds(hiding), "none");
});

test("a CA that has the name of its issuer is no root, and can be revoked", async (t) => {
  const successor = await issue("root", { by: root });
  const client = await leaf("client", successor);
  const { kinds, security } = await serve(t, { clientCa: successor.cert });
  await security.update({ revocationLists: parseRevocationLists(await listOf(root)) });
  assert.equal(await kinds(client), "client");
  await security.update({ revocationLists: parseRevocationLists(await listOf(root, successor)) });
  assert.equal(await kinds(client), "none");
});

test("a new list closes only the revoked connections, which can't be resumed", async (t) => {
  const { open, security } = await serve(t, {
    revocationLists: parseRevocationLists(await listOf(root)),
  });
  const [lost, kept] = [open(a), open(c)];
  const [[session]] = await Promise.all([once(lost.socket, "session"), lost.ask(), kept.ask()]);
  const closed = once(lost.socket, "close");
  await security.update({ revocationLists: parseRevocationLists(await listOf(root, a)) });
  await closed;
  assert.deepEqual([await kept.ask(), await open(a, session).ask()], ["client", "none"]);
});

test("with allowed names, other certificates do not count", async (t) => {
  const { kinds } = await serve(t, { clientNames: ["127.0.0.1", "c"] });
  assert.equal(await kinds(a, c), "none,client");
});

test("several lists are read as DER or PEM, and none that is cut off", async () => {
  const [first, second] = [await listOf(root, a), await listOf(other, b)];
  const pem = [first, second]
    .map(
      (der) =>
        `Note\r\n-----BEGIN X509 CRL-----\r\n${der.toString("base64")}\r\n-----END X509 CRL-----\r\n`,
    )
    .join("");
  const both = parseRevocationLists(Buffer.concat([first, second]));
  assert.equal(both.length, 2);
  for (const encoding of ["utf8", "utf16le"] as const)
    assert.deepEqual(parseRevocationLists(Buffer.from(`\ufeff${pem}`, encoding)), both);
  const cut = [...first.keys()].map((length) => first.subarray(0, length));
  const certificate = Buffer.from(new X509Certificate(a.cert).rawData);
  for (const file of [...cut, Buffer.from(pem.slice(0, -40)), Buffer.from(a.cert), certificate])
    assert.throws(() => parseRevocationLists(file), /missing, damaged/);
});
