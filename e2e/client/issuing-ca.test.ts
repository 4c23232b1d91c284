import assert from "node:assert/strict";
import { X509Certificate } from "node:crypto";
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
  const ask = (ca: string | Uint8Array): Promise<unknown> => {
    const transport = nodeTransport({ ca, servername: "db" });
    return createClient({ endpoints: [endpoint], transport }).health(endpoint);
  };
  await ask(a.cert);
  const windows = `\uFEFF${a.cert.replaceAll("\n", "\r\n")}`;
  for (const ca of [windows, Buffer.from(windows), Buffer.from(windows, "utf16le")]) await ask(ca);
  assert.throws(() => ask(new X509Certificate(a.cert).raw), /the CA: .* in DER/);
  assert.throws(() => ask(Buffer.from(windows, "utf16le").toString()), /pass the bytes/);
  const token = Buffer.from("\uFEFFtoken", "utf16le").toString();
  await assert.rejects(createClient({ endpoints: [endpoint], token }).get("k"), /UTF-16/);
  await assert.rejects(ask(b.cert), { reason: "tls" });
});
