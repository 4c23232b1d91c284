/** What the client keeps up when nodes fail. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { eventually } from "@caucus/base/testing";
import { type Endpoint, metric, RegistryCluster } from "@caucus/cli/testing";
import { type Client, createClient, nodeTransport, type Transport } from "@caucus/client";

const urlsOf = (...nodes: readonly Endpoint[]): string[] =>
  nodes.map(({ apiAddress }) => `http://${apiAddress}`);

async function placesOf(client: Client, service: string): Promise<string> {
  const { instances } = await client.services.show(service, { consistency: "linearizable" });
  return instances.map(({ address, node, status }) => `${node} ${address} ${status}`).join();
}

async function joined(...agents: readonly Endpoint[]): Promise<void> {
  for (const agent of agents) {
    await eventually(
      "the agent",
      async () => (await metric(agent, "caucus_registry_cut_off")) === 0,
    );
  }
}

test("an instance moves with its address and its maintenance, and leaves no ghost", async () => {
  await using cluster = await RegistryCluster.start();
  const [one, two] = [await cluster.addAgent("one"), await cluster.addAgent("two")];
  await joined(one, two);
  const observer = createClient({ endpoints: urlsOf(cluster.members.node(1)) });
  const real = nodeTransport();
  let [isLosing, beats] = [true, 0];
  const transport: Transport = {
    subscribe: real.subscribe,
    async send(request) {
      const response = await real.send(request);
      if (isLosing && request.method === "PUT" && request.url.includes(one.apiAddress))
        throw new Error("lost");
      if (response.text.includes("disk")) beats++;
      // As if the first node were on another address.
      return {
        ...response,
        text: response.text.replace('"one","address":"127.0.0.1"', '"one","address":"127.0.0.7"'),
      };
    },
  };
  const client = createClient({ endpoints: urlsOf(one, two), transport });
  {
    await using _doubtful = await client.register("lost", { ttlMs: 1_000 });
    await eventually("one instance", async () =>
      assert.equal(await placesOf(observer, "lost"), "two 127.0.0.1 passing"),
    );
  }
  await (await client.register("brief")).deregister();
  assert.deepEqual([await placesOf(observer, "lost"), await placesOf(observer, "brief")], ["", ""]);

  isLosing = false;
  await using web = await client.register("web", { ttlMs: 2_000 });
  await using drained = await client.register("drained", { ttlMs: 2_000 });
  await observer.services.setMaintenance(drained, "disk");
  await eventually("a heartbeat", () => beats > 0);
  await using balancer = await client.balancer("web");
  await one.kill();
  await eventually("the move", async () => {
    assert.deepEqual(
      [await placesOf(observer, "web"), await placesOf(observer, "drained")],
      ["two 127.0.0.7 passing", "two 127.0.0.7 critical"],
    );
    assert.equal(balancer.pick()?.node, "two");
  });
  await one.start();
  await joined(one);
  assert.equal(await placesOf(observer, "web"), "two 127.0.0.7 passing");
  await web.deregister();
  assert.equal(await placesOf(observer, "web"), "");
});

test("without members, heartbeats count and a failed instance is dropped; without any node, the list stays", async () => {
  await using cluster = await RegistryCluster.start();
  const [one, two] = [await cluster.addAgent("one"), await cluster.addAgent("two")];
  await joined(one, two);
  const client = createClient({ endpoints: urlsOf(one, two), timeoutMs: 2_000 });
  await using good = await client.register("web", { ttlMs: 2_000 });
  await using bad = await createClient({ endpoints: urlsOf(two), timeoutMs: 2_000 }).register(
    "web",
  );
  await using balancer = await client.balancer("web");
  const ended = new AbortController();
  const sizes: number[] = [];
  const watched = assert.rejects(
    async () => {
      const updates = client.services.watch({
        services: ["web"],
        instances: "available",
        signal: ended.signal,
      });
      for await (const { instances } of updates) sizes.push(instances.length);
    },
    { code: "aborted" },
  );
  const has = (...ids: readonly string[]) =>
    eventually(`the list ${ids}`, () => {
      assert.deepEqual([balancer.instances.map(({ id }) => id), sizes.at(-1)], [ids, ids.length]);
    });
  await has(good.id, bad.id);
  await cluster.members.node(1).kill();
  await eventually(
    "the cut",
    async () => !balancer.isCurrent && (await client.services.show("web")).cutOff,
  );
  bad.report("critical");
  await has(good.id);
  await Promise.all([one.kill(), two.kill()]);
  await assert.rejects(client.discover("web"));
  assert.equal(balancer.pick()?.id, good.id);
  bad.report("passing");
  await Promise.all([cluster.members.node(1).start(), one.start(), two.start()]);
  await eventually(
    "the recovery",
    () => balancer.isCurrent && balancer.instances.length === 2 && sizes.at(-1) === 2,
  );
  ended.abort();
  await watched;
});
