/** Answers that come from a proxy, from another server, or from a node of a later release. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { createClient, nodeTransport, type Transport } from "../src/index.ts";
import { startFakeNode } from "./fake-node.ts";
import { retentionAt, scriptedCluster } from "./scripted-cluster.ts";

const WRITTEN = { revision: 11, index: 12, term: 3 };
const TURNED_AWAY = [301, 307, 308, 400, 401, 403, 404, 405, 413, 421, 429];
const IN_DOUBT = [200, 302, 303, 408, 500, 502, 503, 504];

for (const status of [...TURNED_AWAY, ...IN_DOUBT]) {
  test(`after a stranger's ${status}, a call goes on with the next endpoint if that is safe`, async (t) => {
    const clusterOf = (): ReturnType<typeof scriptedCluster> =>
      scriptedCluster(t, {
        answer: ({ host, pathname }) =>
          host === "a" ? { status } : pathname === "/api/write" ? WRITTEN : undefined,
      });
    assert.equal((await clusterOf().client.retention()).revision, 10);
    await clusterOf().client.write("k", "", { session: { id: 1, sequence: 1 } });
    const { client } = clusterOf();
    if (IN_DOUBT.includes(status))
      await assert.rejects(client.write("k", ""), { outcome: "unknown" });
    await client.write("k", "");
  });
}

test("a watch leaves an endpoint whose proxy answers in the place of the node", async () => {
  const node = nodeTransport();
  for (const status of [200, 302, 403, 404, 500]) {
    await using proxy = await startFakeNode(({ url }) =>
      url.pathname === "/api/watch" ? { status } : { body: retentionAt(10) },
    );
    await using other = await startFakeNode(() => ({ body: retentionAt(10) }));
    const event = { type: "delete", key: "k", key_encoding: "utf-8" };
    const transport: Transport = {
      send: node.send,
      async *subscribe(endpoint, ...rest) {
        if (endpoint === proxy.endpoint) yield* node.subscribe(endpoint, ...rest);
        else yield { kind: "events", revision: 11, more: false, events: [event] };
      },
    };
    const endpoints = [proxy.endpoint, other.endpoint];
    await using watch = createClient({ endpoints, transport, cluster: "c", retryPauseMs: 1 }).watch(
      "",
    );
    assert.equal((await watch[Symbol.asyncIterator]().next()).value?.key, "k", `${status}`);
  }
});

test("a redirect from every endpoint is no bad argument, and a page is no backup", async () => {
  await using proxy = await startFakeNode(({ url }) => ({
    status: url.pathname === "/api/backup" ? 200 : 302,
  }));
  const client = createClient({ endpoints: [proxy.endpoint] });
  await assert.rejects(client.get("k"), { code: "unavailable", message: /status 302/ });
  await assert.rejects(client.backup()[Symbol.asyncIterator]().next(), /is a page/);
});

test("an error with a code, a reason and an outcome of a later release keeps its text", async (t) => {
  const problem = {
    status: 409,
    code: "new",
    reason: "new",
    outcome: "new",
    detail: "why",
    new: 1,
  };
  const { client, requests } = scriptedCluster(t, { answer: () => problem });
  await assert.rejects(client.write("k", ""), { message: "why", outcome: "unknown" });
  await assert.rejects(client.get("k"), { code: "invalid_argument", message: "why" });
  assert.equal(requests.length, 2);
});
