import assert from "node:assert/strict";
import { once } from "node:events";
import { type TestContext, test } from "node:test";
import { connect, createServer, type TLSSocket } from "node:tls";
import { eventually, portOf } from "@caucus/base/testing";
import { createSecret, rootCredentials } from "@caucus/security";
import { ReadProgress } from "./read-progress.ts";

/** The node's end of a TLS connection whose client reads nothing. */
async function accepted(t: TestContext): Promise<TLSSocket> {
  const { cert, key } = await rootCredentials([createSecret()]);
  const server = createServer({ cert, key }).listen(0, "127.0.0.1");
  await once(server, "listening");
  const client = connect({ host: "127.0.0.1", port: portOf(server), rejectUnauthorized: false });
  const [socket] = await once(server, "secureConnection");
  t.after(() => [socket.destroy(), client.on("error", () => {}).destroy(), server.close()]);
  return socket;
}

test("H29: a client keeps up while TLS has yet to report a write that the system has taken", async (t) => {
  const socket = await accepted(t);
  socket.write("head");
  assert.ok(socket.writableLength > 0);
  assert.ok(new ReadProgress(socket).keepsUp(0));
});

test("H29: a client does not keep up once the system takes no more", async (t) => {
  const socket = await accepted(t);
  const progress = new ReadProgress(socket);
  socket.write(Buffer.alloc(30_000_000));
  await eventually("the buffers are full", () => !progress.keepsUp(0));
});
