import assert from "node:assert/strict";
import { once } from "node:events";
import { type AddressInfo, connect, createServer } from "node:net";
import { test } from "node:test";
import { sniff } from "./sniff.ts";

test("H3: bytes that came in time count, though this process has paused beyond the deadline", async (t) => {
  const server = createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  const client = connect((server.address() as AddressInfo).port, "127.0.0.1").on("error", () => {});
  const [[socket]] = await Promise.all([once(server, "connection"), once(client, "connect")]);
  t.after(() => [client.destroy(), socket.destroy(), server.close()]);
  const outcome = await new Promise((resolve) => {
    sniff(
      socket.once("close", () => resolve("cut")),
      10,
      (_, bytes) => resolve(`${bytes}`),
    );
    setImmediate(() => {
      client.write("GET");
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 50);
    });
  });
  assert.equal(outcome, "GET");
});
