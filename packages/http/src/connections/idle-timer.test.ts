import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import { connect, Socket } from "node:net";
import { type TestContext, test } from "node:test";
import { close, portOf } from "@caucus/base/testing";
import { keepIdleTimers } from "./idle-timer.ts";

const HOUR_MS = 3_600_000;

/** A client that is connected to a server whose timeouts no pause of the test can reach. */
async function connected(t: TestContext) {
  const server = createServer({ keepAliveTimeout: HOUR_MS }, (_request, answer) => answer.end());
  keepIdleTimers(server.setTimeout(HOUR_MS));
  await once(server.listen(0, "127.0.0.1"), "listening");
  const client = connect(portOf(server), "127.0.0.1");
  t.after(() => {
    client.destroy();
    return close(server);
  });
  const [accepted] = await once(server, "connection");
  return { client, accepted };
}

test("requests share the timer of their connection", async (t) => {
  const replaced = t.mock.method(Socket.prototype, "setTimeout");
  const { client } = await connected(t);
  for (let count = 0; count < 10; count++) {
    client.write("GET / HTTP/1.1\r\nhost: x\r\n\r\n");
    await once(client, "data");
  }
  assert.ok(replaced.mock.callCount() <= 2);
});

test("a timer that is kept still ends its connection", async (t) => {
  const { client, accepted } = await connected(t);
  accepted.setTimeout(1_001).setTimeout(1);
  assert.equal(accepted.timeout, 1_001);
  await once(client, "close");
});
