/** Programs that were written for Consul, unchanged, against an agent of a real cluster. */
import assert from "node:assert/strict";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { eventually, installed, needs } from "@caucus/base/testing";
import { type CaucusProcess, RegistryCluster, startProgram } from "@caucus/cli/testing";
import Consul from "consul";
import { ConsulApi } from "./consul-api.ts";

const folder = await mkdtemp(join(tmpdir(), "caucus-consul-"));
const cluster = await RegistryCluster.start();
after(async () => {
  await cluster[Symbol.asyncDispose]();
  await rm(folder, { recursive: true, force: true });
});
const [agent, other] = await Promise.all([cluster.addAgent("a1"), cluster.addAgent("a2")]);
const [a1, a2] = [new ConsulApi(agent), new ConsulApi(other)];
await Promise.all([a1.settled(), a2.settled()]);

/** They wait while the other cases run. Connections that are idle for 75 s are cut. */
await a1.ok("PUT kv/still", "v");
const longWaits = Promise.all(
  ["health/service/still", "kv/still"].map(async (path) => {
    const { index } = await a1.ask(path);
    const wait = async (): Promise<boolean> => {
      const sinceMs = performance.now();
      const { status } = await a1.ask(`${path}?index=${index}&wait=80s`);
      assert.equal(status, 200, path);
      return performance.now() - sinceMs > 79_000;
    };
    // A new agent ends the waits on its registry once, when it sees that it is not cut off.
    return (await wait()) || wait();
  }),
).catch((thrown: unknown) => thrown);

function startConsul(line: string): CaucusProcess {
  const environment = { CONSUL_HTTP_ADDR: agent.apiAddress, CHECKPOINT_DISABLE: "1" };
  return startProgram(installed("consul") ?? "", line.split(" "), environment);
}

async function consul(line: string, code = 0): Promise<string> {
  await using run = startConsul(line);
  assert.equal((await run.ended).code, code, run.printed());
  return run.printed();
}

test("the consul command registers, lists and watches", needs("consul"), async () => {
  await using watch = startConsul("watch -type=service -service=cmd cat");
  await watch.saw(/\[\]/);
  await consul("services register -name=cmd -port=81 -tag=t -meta=a=b");
  await watch.saw(/"Service":"cmd".*"Port":81/);
  const file = join(folder, "service.json");
  await writeFile(file, JSON.stringify({ service: { name: "filed", check: { ttl: "1m" } } }));
  await consul(`services register ${file}`);
  assert.match(await consul("catalog services -tags"), /^cmd +t$.*^filed/ms);
  assert.match(await consul("catalog services -node=a1"), /^cmd$/m);
  assert.match(await consul("catalog nodes -service=cmd"), /^a1 .*127\.0\.0\.1 +dc1$/m);
  assert.match(await consul("catalog datacenters"), /^dc1$/m);
  assert.match(await consul("members"), /^node-1 .* alive +server.*^a1 .* alive +client/ms);
  await consul("maint -enable -service=cmd -reason=why");
  assert.match(await consul("maint"), /ID: +cmd\s+Reason: why/);
  await watch.saw(/_service_maintenance:cmd/);
  await consul("services deregister -id=cmd");
  await watch.saw(/_service_maintenance.*\[\]\n$/s);
  await consul("kv put cmd/k v");
  assert.equal(await consul("kv get -recurse cmd/"), "cmd/k:v\n");
  assert.match(await consul("kv export cmd/"), /"value": "dg=="/);
  await consul("kv delete -recurse cmd/");
  assert.equal(await consul("lock job echo held"), "held\n");
});

test("npm's consul registers, lists and watches", async (t) => {
  const [host = "", port] = agent.apiAddress.split(":");
  const client = new Consul({ host, port: Number(port) });
  const watch = client.watch({
    method: client.health.service,
    options: { service: "lib", passing: "true" },
  });
  t.after(() => watch.end());
  const counts: number[] = [];
  watch.on("change", (entries: readonly unknown[]) => counts.push(entries.length));
  const sees = (count: number) =>
    eventually(`the watch has ${count}`, () => counts.at(-1) === count);
  await sees(0);
  await client.agent.service.register({
    name: "lib",
    id: "lib/1",
    port: 82,
    tags: ["t"],
    check: { name: "c", ttl: "1m", timeout: "1s" },
  });
  await client.agent.check.pass("service:lib/1");
  await sees(1);
  assert.deepEqual((await client.catalog.service.list())["lib"], ["t"]);
  await client.agent.service.maintenance({ id: "lib/1", enable: true });
  await sees(0);
  await client.agent.service.deregister("lib/1");
  assert.equal(await client.kv.set("lib/k", "v"), true);
  assert.deepEqual(await client.kv.keys("lib/"), ["lib/k"]);
  assert.match(await client.status.leader(), /^127\.0\.0\.1:\d+$/);
});

test("a node that has left stays out until something is registered on it", async () => {
  await a2.ok("PUT agent/leave");
  assert.equal(await a1.ok("catalog/node/a2?consistent"), null);
  await a2.register({ Name: "back" });
  assert.deepEqual(await a1.ids("back?consistent"), ["back"]);
});

test("H150: waits outlast the idle timeout, also those that an agent passes on", async () => {
  assert.deepEqual(await longWaits, [true, true]);
});
