import assert from "node:assert/strict";
import { once } from "node:events";
import { get, type IncomingMessage } from "node:http";
import { monitorEventLoopDelay } from "node:perf_hooks";
import { test } from "node:test";
import { eventually } from "@caucus/base/testing";
import { newRegistration, REGISTRY_LIMITS } from "@caucus/registry";
import { SentEventReader } from "../testing/sent-events.ts";
import { type RegistryNode, startRegistryNode } from "./registry-node.ts";

const NODES = 50;
/** The node itself has up to two. */
const OF_NODE = REGISTRY_LIMITS.instancesOfNode - 1;

async function fill(node: RegistryNode): Promise<void> {
  const { registry, source = assert.fail() } = node.running;
  const user = {
    require: async () => {},
    rights: async () => () => true,
    write: source.link.write,
  };
  for (let at = 0; at < NODES; at++) {
    await registry
      .writes(user)
      .putExternalNode({ name: `n${at}`, address: "far.example", meta: [] });
    const writes = Array.from({ length: OF_NODE }, (_, id) => {
      // Half are one service, and the others each have their own.
      const service = at % 2 === 0 ? "huge" : `s-${at}-${id}`;
      const registration = newRegistration({ service, id: `i${id}`, port: 80, tags: ["a", "b"] });
      return user.write({
        kind: "register-instance",
        node: `n${at}`,
        registration,
        replaces: "",
        keepsChecks: false,
      });
    });
    await Promise.all(writes);
  }
  await registry.catchUp();
}

test("a full registry is read whole by pages, by a watch and by Prometheus", async (t) => {
  await using node = await startRegistryNode();
  await fill(node);
  const { registry } = node.running;
  const half = (NODES / 2) * OF_NODE;
  const base = `http://127.0.0.1:${node.port}`;
  const measured = async (what: string, work: () => Promise<unknown>): Promise<void> => {
    const delay = monitorEventLoopDelay({ resolution: 1 });
    delay.enable();
    await work();
    delay.disable();
    t.diagnostic(`${what}: the longest turn took ${Math.round(delay.max / 1e6)} ms`);
  };
  type Item = Record<"name" | "node" | "id", string>;
  const count = async (
    path: string,
    field: string,
    nameOf: (item: Item) => string,
  ): Promise<number> => {
    const names = new Set<string>();
    for (let query = ""; ; ) {
      const page = (await (await fetch(`${base}${path}?${query}`)).json()) as Record<
        string,
        Item[]
      >;
      const found = page[field]?.map(nameOf) ?? [];
      for (const name of found) names.add(name);
      if (!page["more"]) return names.size;
      query = `after=${found.at(-1)}`;
    }
  };
  const { text: metrics } = await node.api.get("/metrics/prometheus");
  assert.ok(metrics.includes(`{status="passing"} ${registry.catalog().head.instances}\n`));
  await measured("services", async () =>
    assert.ok((await count("/api/services", "services", ({ name }) => name)) > half),
  );
  await measured("instances", async () =>
    assert.equal(
      await count("/api/services/huge", "instances", (each) => `${each.node}/${each.id}`),
      half,
    ),
  );
  await measured("nodes", async () =>
    assert.equal(await count("/api/registry/nodes", "nodes", ({ name }) => name), NODES + 1),
  );
  let chunks: Buffer[] = [];
  await measured("Prometheus", async () => {
    const [response] = (await once(get(`${base}/api/registry/prometheus?tag=a`), "response")) as [
      IncomingMessage,
    ];
    chunks = await response.toArray();
  });
  assert.equal(JSON.parse(Buffer.concat(chunks).toString()).length, 2 * half);
  await measured("watch", async () => {
    const [response] = (await once(
      get(`${base}/api/registry/watch?instances=all`),
      "response",
    )) as [IncomingMessage];
    const reader = new SentEventReader();
    let instances = 0;
    for await (const text of response.setEncoding("utf8")) {
      const events = reader.read(text);
      for (const { data } of events)
        instances += (data["instances"] as unknown[] | undefined)?.length ?? 0;
      if (events.some(({ name }) => name === "mark")) break;
    }
    // V28: a watch of all services omits the node's own two.
    assert.equal(instances, 2 * half);
  });
});

test("the watch beyond the limit is told so, until another one ends", async () => {
  await using node = await startRegistryNode();
  const open = async (): Promise<{ response: IncomingMessage; first: string }> => {
    const request = get(`http://127.0.0.1:${node.port}/api/registry/watch?service=a`, {
      agent: false,
    });
    const [response] = (await once(request, "response")) as [IncomingMessage];
    return {
      response,
      first: String(
        (
          await once(
            response.on("error", () => {}),
            "data",
          )
        )[0],
      ),
    };
  };
  const watches = [];
  while (watches.length < 1_000) watches.push(await open());
  assert.ok(watches.every(({ first }) => !first.includes("unavailable")));
  assert.match((await open()).first, /unavailable.*1000 watches of services are open/s);
  watches[0]?.response.destroy();
  await eventually("room", async () => assert.doesNotMatch((await open()).first, /unavailable/));
});
