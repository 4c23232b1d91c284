import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:https";
import { test } from "node:test";
import { portOf } from "@caucus/base/testing";
import { createClient, nodeTransport } from "@caucus/client";
import { issueInChain } from "@caucus/security/testing";

test("a client trusts an issuing CA without its root, and not its siblings", async (t) => {
  const root = await issueInChain("root");
  const [a, b] = [await issueInChain("a", { by: root }), await issueInChain("b", { by: root })];
  const { chain: cert, key } = await issueInChain("db", { by: a, isLeaf: true });
  const server = createServer({ cert, key }, (_, response) =>
    response.setHeader("connection", "close").end('{"ready":true,"reasons":[]}'),
  );
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close());
  const endpoint = `https://127.0.0.1:${portOf(server)}`;
  const ask = (ca: string): Promise<unknown> => {
    const transport = nodeTransport({ ca, servername: "db" });
    return createClient({ endpoints: [endpoint], transport }).health(endpoint);
  };
  await ask(a.cert);
  await assert.rejects(ask(b.cert), { reason: "tls" });
});
