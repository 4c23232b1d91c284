/** The second step of a rotation, with clients that are connected to real nodes. */
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { writeFile } from "node:fs/promises";
import type { IncomingMessage } from "node:http";
import { type ClientHttp2Stream, connect } from "node:http2";
import { get } from "node:https";
import { buffer, text } from "node:stream/consumers";
import { type TestContext, test } from "node:test";
import { connect as connectTls } from "node:tls";
import { eventually, freePorts } from "@caucus/base/testing";
import { RegistryCluster, runCommand, startCaucus } from "@caucus/cli/testing";
import { createClient, nodeTransport } from "@caucus/client";
import { authorityBundle, createSecret, rootCredentials } from "@caucus/security";
import { requestHttps } from "@caucus/security/testing";

const [old, next] = [createSecret(), createSecret()];
const root = { ...(await rootCredentials([old])), ca: await authorityBundle([old, next]) };

/** Resolves when the response has begun, and reads nothing of it. */
async function open(url: string, access: object = root): Promise<IncomingMessage> {
  return (await once(get(url, { ...access, agent: false }), "response"))[0];
}

/** Resolves when the node has accepted it. `closing` has the last frame. */
async function openWebSocket(url: string, more = {}): Promise<{ closing: Promise<Buffer> }> {
  const headers = {
    ...more,
    connection: "upgrade",
    upgrade: "websocket",
    "sec-websocket-version": "13",
    "sec-websocket-key": `${"A".repeat(22)}==`,
  };
  const [, socket] = await once(get(`${url}/api/socket`, { ...root, headers }), "upgrade");
  const { promise, resolve } = Promise.withResolvers<Buffer>();
  socket.on("error", () => {});
  socket.on("data", (frame: Buffer) => {
    if (frame[0] !== 0x88) return;
    resolve(frame);
    socket.destroy();
  });
  return { closing: promise };
}

/** A connection without a certificate, after one request. */
async function openIdle(address: string): Promise<{ closed: Promise<number> }> {
  const socket = connectTls(Number(address.split(":")[1]), "127.0.0.1", { ca: root.ca });
  socket.on("error", () => {}).write("GET /api/kv HTTP/1.1\r\nhost: localhost\r\n\r\n");
  // Without a certificate, a refusal is no reason for a new connection.
  assert.doesNotMatch(`${await once(socket, "data")}`, /connection: close/i);
  return { closed: once(socket.resume(), "close").then(() => performance.now()) };
}

async function openCall(t: TestContext, address: string, path: string, message: number[]) {
  const session = connect(`https://${address}`, root).on("error", () => {});
  t.after(() => session.destroy());
  const call: ClientHttp2Stream = session.request({
    ":method": "POST",
    ":path": `/etcdserverpb.${path}`,
    "content-type": "application/grpc",
  });
  call.write(Buffer.from([0, 0, 0, 0, message.length, ...message]));
  const status = once(call, "trailers").then(([trailers]) => trailers["grpc-status"]);
  status.catch(() => {});
  if (message.length === 0) call.end();
  await once(call, "response");
  return { call, status };
}

async function watchNews(t: TestContext, token: string, endpoint: string, ca: string) {
  const client = createClient({ endpoints: [endpoint], token, transport: nodeTransport({ ca }) });
  const seen: string[] = [];
  const onInterrupted = ({ message }: Error) => void seen.push(message);
  const watch = client.watch("news", { signal: t.signal, onInterrupted });
  (async () => {
    for await (const { value } of watch) seen.push(`${value}`);
  })().catch(onInterrupted);
  await watch.start;
  return {
    client,
    saw: (what: RegExp) => eventually(`${what}`, () => assert.match(seen.join(), what)),
  };
}

test("N105: a swap of the secret makes clients connect again, on each port, and lets backups finish", async (t) => {
  const [etcd = "", edge = ""] = (await freePorts(2)).map((port) => `127.0.0.1:${port}`);
  await using cluster = await RegistryCluster.start({
    secret: old,
    flags: [`--etcd-addr=${etcd}`],
  });
  const { secretFile } = cluster.members;
  const member = cluster.members.node(1).apiAddress;
  const url = `https://${member}`;
  await writeFile(secretFile, `${old.reveal()}\n${next.reveal()}\n`);
  const plain = await cluster.addAgent("plain");
  const flags = [`--listen=${edge}`, `--secret-file=${secretFile}`, `--seed=${member}`];
  await using _agent = startCaucus(["node", "--node-name=edge", ...flags]);
  const token = await cluster.token("all", "read,write,lock=*");
  const bearer = { ca: root.ca, headers: { authorization: `Bearer ${token}` } };
  await eventually("the agent forwards", async () =>
    assert.equal((await requestHttps(`https://${edge}/api/kv`, bearer)).status, 200),
  );
  const admin = createClient({ endpoints: [url], transport: nodeTransport(root) });
  for (let at = 0; at < 24; at++) await admin.write(`large/${at}`, randomBytes(1_000_000));

  const forgotten = await watchNews(t, token, url, await authorityBundle([old]));
  const prepared = [
    await watchNews(t, token, url, root.ca),
    await watchNews(t, token, `http://${plain.apiAddress}`, root.ca),
  ];
  const { revision } = await admin.write("news", "before");
  for (const { saw } of [forgotten, ...prepared]) await saw(/before/);
  const { promise: released, resolve: release } = Promise.withResolvers<void>();
  const locks = prepared.map(({ client }) =>
    client.lock("job", () => released, { signal: t.signal }),
  );
  await eventually("a waiter", async () => (await admin.showLock("job")).waiters === 1);

  const backup = await open(`${url}/api/backup`);
  const snapshot = await openCall(t, etcd, "Maintenance/Snapshot", []);
  const etcdWatch = await openCall(t, etcd, "Watch/Watch", [0x0a, 3, 0x0a, 1, 0x61]);
  etcdWatch.call.resume();
  const streams = [`${url}/api/watch?key=a`, `https://${edge}/api/registry/watch`];
  const forwarded = await open(`https://${edge}/api/watch?key=a`, bearer);
  const texts = [forwarded, ...(await Promise.all(streams.map((one) => open(one))))].map((stream) =>
    text(stream),
  );
  const query = requestHttps(`${url}/v1/kv/news?index=${revision}`, bearer);
  const sockets = [
    await openWebSocket(url),
    await openWebSocket(`https://${edge}`, bearer.headers),
  ];
  const addresses = Array.from({ length: 8 }, () => [member, etcd, edge]).flat();
  const idle = await Promise.all(addresses.map(openIdle));

  await writeFile(secretFile, `${next.reveal()}\n${old.reveal()}\n`);
  await forgotten.saw(/SELF_SIGNED_CERT_IN_CHAIN|UNABLE_TO_VERIFY/);
  const closedMs = await Promise.all(idle.map(({ closed }) => closed));
  assert.ok(Math.max(...closedMs) - Math.min(...closedMs) > 1_000, "they don't come back at once");
  for (const stream of await Promise.all(texts)) assert.doesNotMatch(stream, /error/);
  for (const { closing } of sockets) assert.equal((await closing).readUInt16BE(2), 1001);
  assert.deepEqual([(await query).status, await etcdWatch.status], [200, "14"]);

  assert.ok(!backup.complete, "the backup is still under way");
  const verified = await runCommand(["backup", "verify", "-"], { stdin: await buffer(backup) });
  assert.equal(verified.code, 0, verified.err);
  snapshot.call.resume();
  assert.equal(await snapshot.status, "0");
  await admin.write("news", "after");
  for (const { saw } of prepared) await saw(/after/);
  release();
  await Promise.all(locks);

  await writeFile(secretFile, `${old.reveal()}\n${next.reveal()}\n`);
  await forgotten.saw(/after/);
});
