/** With a secret, on a member and on an agent: nobody gets beyond their rights. */
import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { eventually } from "@caucus/base/testing";
import { RegistryCluster } from "@caucus/cli/testing";
import { type Client, createClient, nodeTransport } from "@caucus/client";
import { createSecret } from "@caucus/security";

const DENIED = { code: "permission_denied" };
const ENDED = { code: "unauthenticated" };

let cluster: RegistryCluster;
let root: Client;
let places: Readonly<Record<string, string>>;
before(async () => {
  cluster = await RegistryCluster.start({ secret: createSecret() });
  const agent = await cluster.addAgent("one");
  const { apiAddress, tls } = cluster.members.node(1);
  places = { "node-1": `https://${apiAddress}`, one: `http://${agent.apiAddress}` };
  root = createClient({
    endpoints: [`https://${apiAddress}`],
    transport: nodeTransport({ ...tls }),
  });
  await eventually("the agent", () => root.services.register("db", { node: "one", port: 1 }));
  await root.services.register("db", { port: 1 });
});
after(() => cluster[Symbol.asyncDispose]());

function transport(): ReturnType<typeof nodeTransport> {
  return nodeTransport({ ca: cluster.members.node(1).tls?.ca ?? assert.fail() });
}

async function grant(
  role: string,
  verbs: readonly ("register" | "discover")[],
  prefix: string,
): Promise<void> {
  await root.auth.setRole(role, { grants: [{ allow: verbs, prefix }] });
}

async function userAt(node: string, role: string) {
  const { id, token } = await root.auth.createToken({ name: role, roles: [role] });
  return {
    id,
    token,
    client: createClient({ endpoints: [places[node] ?? ""], token, transport: transport() }),
  };
}

for (const node of ["node-1", "one"]) {
  test(`on ${node}, a user changes and sees only the services of its role`, async () => {
    const name = `web-${node}`;
    await grant(name, ["register", "discover"], name);
    const { client, token } = await userAt(node, name);
    const { services } = client;
    assert.deepEqual([await services.nodes(), await services.history()], [[], []]);
    await assert.rejects(services.instancesOn(node), { code: "not_found" });
    await using _own = await client.register(name, { port: 2 });
    for (const db of [
      { service: "db", id: "db" },
      { service: "db", id: "missing" },
    ]) {
      await assert.rejects(services.register(db.service, { id: db.id }), DENIED);
      await assert.rejects(services.deregister(db), DENIED);
      await assert.rejects(services.heartbeat(db), DENIED);
      await assert.rejects(services.setMaintenance(db, "no"), DENIED);
    }
    await assert.rejects(services.register(name, { id: "db" }), DENIED);
    await assert.rejects(services.deregister({ service: name, id: "db" }), { code: "not_found" });
    await assert.rejects(services.removeNode(node), DENIED);
    await assert.rejects(services.setNodeMaintenance(node, "no"), DENIED);
    await assert.rejects(client.discover("db"), DENIED);
    await assert.rejects(services.history({ service: "db" }), DENIED);
    await assert.rejects(
      services
        .watch({ services: [name, "db"] })
        [Symbol.asyncIterator]()
        .next(),
      DENIED,
    );
    const targets = (query: string, headers: Record<string, string>) =>
      transport().send({
        method: "GET",
        url: `${places[node]}/api/registry/prometheus${query}`,
        headers,
        body: undefined,
        signal: AbortSignal.timeout(10_000),
      });
    const bearer = { authorization: `Bearer ${token}` };
    assert.deepEqual(
      [(await targets("?service=db", bearer)).status, (await targets("", {})).status],
      [403, 401],
    );
    for (const seen of [
      await services.list(),
      await services.instancesOn(node),
      await services.history(),
      (await targets("", bearer)).text,
    ]) {
      assert.ok(JSON.stringify(seen).includes(name));
      assert.doesNotMatch(JSON.stringify(seen), /"(db|caucus|api_gateway)\\?"/);
    }
    assert.deepEqual(
      (await services.nodes()).map((each) => [each.name, each.passing]),
      [[node, 1]],
    );
    assert.equal((await root.discover("db")).length, 2);
  });

  test(`on ${node}, a watch follows its rights, and all that lasts ends with the token`, async () => {
    const role = `watcher-${node}`;
    await grant(role, ["discover"], "db");
    const { client, id } = await userAt(node, role);
    await assert.rejects(client.register("db"), DENIED);
    const updates = client.services.watch()[Symbol.asyncIterator]();
    const next = async (): Promise<string> => {
      const { name, passing } = (await updates.next()).value;
      return `${name} ${passing}`;
    };
    assert.equal(await next(), "db 2");
    await using _listed = await root.register("caucus-w");
    await client.discover("db", { consistency: "linearizable" });
    await grant(role, ["register", "discover"], "caucus");
    assert.deepEqual([await next(), await next()], ["caucus-w 1", "db 0"]);
    await using balancer = await client.balancer("caucus-x");
    await using instance = await client.register("caucus-y", { ttlMs: 1_000 });
    await root.auth.revokeToken(id);
    await assert.rejects(async () => {
      for (;;) await next();
    }, ENDED);
    await eventually("the end of the heartbeats", () => instance.signal.aborted);
    await root.services.register("caucus-x");
    await eventually("the end of the long poll", () => assert.throws(() => balancer.pick(), ENDED));
    assert.deepEqual(balancer.instances, []);
    await root.services.deregister({ service: "caucus-x", id: "caucus-x" });
    await root.services.deregister(instance);
  });
}
