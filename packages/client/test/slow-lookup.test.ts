import assert from "node:assert/strict";
import dns from "node:dns";
import { once } from "node:events";
import { createServer } from "node:http";
import { test } from "node:test";
import { close, portOf } from "@caucus/base/testing";
import { nodeTransport } from "../src/transport/node-transport.ts";

test("a lookup that takes longer than an attempt serves the next ones", async (t) => {
  const server = createServer((_, response) => response.setHeader("connection", "close").end("hi"));
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => close(server));
  const held: ((found: unknown) => void)[] = [];
  t.mock.method(dns.promises, "lookup", () => new Promise((resolve) => held.push(resolve)));
  t.mock.method(dns, "lookup", () => {});
  const transport = nodeTransport();
  const url = `http://node.invalid:${portOf(server)}/`;
  const send = async (signal: AbortSignal): Promise<string> =>
    (await transport.send({ method: "GET", url, headers: {}, body: undefined, signal })).text;
  await assert.rejects(send(AbortSignal.timeout(50)));
  held.pop()?.([{ address: "127.0.0.1", family: 4 }]);
  // No further lookup is ever answered.
  for (let round = 0; round < 2; round++) assert.equal(await send(t.signal), "hi");
  assert.equal(held.length, 1);
});
