import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import { connect, Socket } from "node:net";
import { test } from "node:test";
import { close, portOf } from "@caucus/base/testing";
import { keepIdleTimers } from "./idle-timer.ts";

test("requests share the timer of their connection, which still ends it", async (t) => {
  const replaced = t.mock.method(Socket.prototype, "setTimeout");
  const server = createServer({ keepAliveTimeout: 700 }, (_request, answer) => answer.end());
  keepIdleTimers(server.setTimeout(700));
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => close(server));
  const client = connect(portOf(server), "127.0.0.1");
  for (let count = 0; count < 10; count++) {
    client.write("GET / HTTP/1.1\r\nhost: x\r\n\r\n");
    await once(client, "data");
  }
  assert.ok(replaced.mock.callCount() <= 2);
  await once(client, "close");
});
