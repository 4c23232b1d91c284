/** Callers without a credential fill a port, while a user wants in. */
import assert from "node:assert/strict";
import { type ClientRequest, request } from "node:http";
import { Agent as TlsAgent } from "node:https";
import { test } from "node:test";
import { eventually, freePorts, needs } from "@caucus/base/testing";
import type { Endpoint } from "@caucus/cli/testing";
import { startSecured } from "../consul/acl/secured-cluster.ts";
import { ConsulApi } from "../consul/consul-api.ts";

const LIMIT = 32;
const FLAGS = ["--connections-max", `${LIMIT}`];

/** Opens as many requests as the port has connections. They come from two addresses, since one has only a share. */
function crowdAt({ apiAddress, tls }: Endpoint, path: string, body?: string) {
  const open = new Set<ClientRequest>();
  for (let number = 0; number < LIMIT; number++) {
    const sent = request(`${tls ? "https" : "http"}://${apiAddress}${path}`, {
      method: body === undefined ? "GET" : "POST",
      agent: tls ? new TlsAgent({ ca: tls.ca }) : false,
      localAddress: `127.0.0.${2 + (number % 2)}`,
    });
    sent.on("error", () => {}).on("response", (answer) => answer.on("error", () => {}).resume());
    open.add(sent.on("close", () => open.delete(sent)).end(body));
  }
  return { open, [Symbol.dispose]: () => void [...open].map((sent) => sent.destroy()) };
}

test("H104: callers without a credential keep no user out", needs("127.0.0.2"), async (t) => {
  const [etcd, health] = (await freePorts(2)).map((port) => `127.0.0.1:${port}`) as [
    string,
    string,
  ];
  const ofEtcd = ["--etcd-addr", etcd, "--etcd-anonymous-role", "reader"];
  await using secured = await startSecured([...FLAGS, ...ofEtcd, "--health-addr", health]);
  const { as, cluster, root } = secured;
  const [member, agent] = [cluster.members.node(1), await cluster.addAgent("agent", FLAGS)];
  await as(root, agent).settled();
  const waitOn = async (path: string) =>
    `/v1/${path}&wait=5m&index=${(await as().ask(path)).index}`;
  const hasWatches = (isEnough: (count: number) => boolean) =>
    eventually("the member has the watches", async () => {
      const { text } = await new ConsulApi({ apiAddress: health }).ask("/metrics/prometheus");
      return isEnough(Number(/^caucus_watches_open (\d+)/m.exec(text)?.[1]));
    });

  await t.test("without rights, they keep a quarter of the connections", async () => {
    for (const node of [member, agent]) {
      for (const path of ["kv/?keys", "catalog/services?stale"]) {
        using crowd = crowdAt(node, await waitOn(path));
        await eventually(`most waits on ${path} have ended`, () => crowd.open.size <= LIMIT / 4);
        await as(root, node).ok("kv/?keys");
        assert.ok(crowd.open.size > 0);
      }
    }
  });

  await t.test("without rights, they add nothing to the log", async () => {
    await as().refuses(
      403,
      /session:write/,
      "PUT session/destroy/00000000-0000-4000-8000-000000000001",
    );
  });

  await t.test("with rights, they keep what users leave free", async () => {
    const Policies = [
      { ID: (await secured.tokenWith("all", 'key_prefix "" { policy = "read" }')).policy },
    ];
    await as(root).ok("PUT acl/token/00000000-0000-0000-0000-000000000002", { Policies });
    for (const node of [member, agent]) {
      await hasWatches((count) => count === 0);
      using crowd = crowdAt(node, await waitOn("kv/?keys"));
      await hasWatches((count) => count === crowd.open.size);
      await as(root, node).ok("kv/?keys");
      assert.ok(crowd.open.size > LIMIT / 2, `${crowd.open.size} are open`);
    }
  });

  await t.test("so they do with the role of the etcd port", async () => {
    await hasWatches((count) => count === 0);
    const port = { apiAddress: etcd, tls: member.tls };
    using crowd = crowdAt(port, "/v3/watch", '{"create_request":{"key":"YQ=="}}');
    await hasWatches((count) => count === LIMIT);
    await new ConsulApi(port, { authorization: root }).ok("POST /v3/kv/range", { key: "YQ==" });
    await eventually("one has given way", () => crowd.open.size === LIMIT - 1);
  });
});
