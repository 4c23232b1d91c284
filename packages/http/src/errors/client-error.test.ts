import assert from "node:assert/strict";
import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { type TestContext, test } from "node:test";
import { refuseConnection } from "./client-error.ts";

/** Both ends of a connection that the server has refused, once the client has heard so. */
async function refused(t: TestContext): Promise<{ client: Socket; socket: Socket }> {
  const server = createServer({ allowHalfOpen: true }).listen(0, "127.0.0.1");
  t.after(() => server.close());
  await once(server, "listening");
  const client = connect((server.address() as AddressInfo).port, "127.0.0.1");
  const [socket] = (await once(server, "connection")) as [Socket];
  refuseConnection(socket, "no room");
  const [answer] = (await once(client, "data")) as [Buffer];
  assert.match(answer.toString(), /^HTTP\/1\.1 503 .*\r\nConnection: close\r\n.*no room/s);
  return { client, socket };
}

test("H37: a refused connection is closed by the client, or after a second", async (t) => {
  t.mock.timers.enable({ apis: ["setTimeout"] });
  const { client, socket } = await refused(t);
  t.mock.timers.tick(999);
  assert.deepEqual([socket.writableEnded, socket.destroyed], [false, false]);
  t.mock.timers.tick(1);
  assert.equal(socket.destroyed, true);
  await once(client, "close");
});

test("H37: the connection of a refused client that closes is not kept", async (t) => {
  t.mock.timers.enable({ apis: ["setTimeout"] });
  const { client, socket } = await refused(t);
  client.end();
  await once(socket, "close");
});
