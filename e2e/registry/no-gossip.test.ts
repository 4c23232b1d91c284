/** Real agents with --no-gossip. */
import assert from "node:assert/strict";
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { appendFile, writeFile } from "node:fs/promises";
import { test } from "node:test";
import { eventually, freePorts } from "@caucus/base/testing";
import {
  AgentProcess,
  ask,
  FAULTY_MACHINES,
  metric,
  RegistryCluster,
  runCommand,
  setFaults,
} from "@caucus/cli/testing";
import { createSecret } from "@caucus/security";
import { ConsulApi } from "../consul/consul-api.ts";

const NO_GOSSIP = ["--no-gossip"];

test("V22: with a secret, an agent serves over one connection and no UDP, and is listed like any other", async () => {
  await using cluster = await RegistryCluster.start({ secret: createSecret() });
  const [member, agent] = [cluster.members.node(1), await cluster.addAgent("Edge", NO_GOSSIP)];
  const socket = createSocket("udp4").bind(Number(agent.apiAddress.split(":")[1]), "127.0.0.1");
  await once(socket, "listening").finally(() => socket.close());
  const token = await cluster.token(
    "app",
    "read,write=k",
    "register,discover=web",
    "gossip:read",
    "cluster:view",
  );
  const edge = new ConsulApi(agent, { authorization: `Bearer ${token}` });
  await eventually("a registration", () => edge.register({ Name: "web", Port: 80 }));
  assert.deepEqual(await edge.ids("web?passing&consistent"), ["web"]);
  await edge.ok("PUT kv/k", "v");
  await edge.ok("/health");
  await edge.refuses(403, /db/, "PUT agent/service/register", { Name: "db" });
  assert.equal(await metric(member, 'caucus_connections_open{kind="fleet"}'), 1);
  assert.equal(await metric(member, "caucus_gossip_live_nodes"), 1);
  assert.equal((await edge.ask("/api/kv/k")).text, "v");
  const listed = await edge.ok<{ Name: string; Addr: string; Status: number }[]>("agent/members");
  assert.deepEqual(
    listed.map(({ Addr, Name, Status }) => `${Name} ${Addr} ${Status}`),
    ["node-1 127.0.0.1 1", "Edge 127.0.0.1 1"],
  );

  const { secretFile } = cluster.members;
  await writeFile(`${secretFile}.token`, token, { mode: 0o600 });
  const doctor = await runCommand([
    "doctor",
    `--endpoint=http://${agent.apiAddress}`,
    `--token-file=${secretFile}.token`,
  ]);
  assert.equal(doctor.code, 0, doctor.out + doctor.err);
  assert.match(doctor.out, /the members are not checked/);

  const secretsOf = async () => Object(await edge.ok("/members")).members.Edge.secret_ids.length;
  assert.equal(await secretsOf(), 1);
  await appendFile(secretFile, `\n${(await runCommand(["secret", "create"])).out}\n`);
  const { out } = await runCommand(["secret", "agent", "--secret-file", secretFile]);
  await writeFile(`${agent.flags[agent.flags.indexOf("--secret-file") + 1]}`, out);
  await eventually("a rotation can see its second secret", async () => (await secretsOf()) === 2);

  await cluster.caucus("auth", "role", "set", "agents", "read=nothing");
  await eventually("it has lost its right", () => /refuse the token/.test(agent.output));
  assert.equal((await agent.kill("SIGTERM"))?.code, 0);
});

test("V22: an agent learns the members from one seed, and outlasts each way in which its member fails", async () => {
  await using cluster = await RegistryCluster.start({ size: 3, ...FAULTY_MACHINES });
  const { members } = cluster;
  const flags = [...NO_GOSSIP, "--seed", members.node(1).apiAddress];
  const agent = new AgentProcess("edge", `127.0.0.1:${await freePorts(1)}`, flags);
  cluster.agents.push(agent);
  await agent.start();
  const edge = new ConsulApi(agent);
  await eventually("a registration", () => edge.register({ Name: "web" }));
  const { ID } = await edge.ok<{ ID: string }>("PUT session/create", {});
  for (const fault of ["killed", "cut-off", "frozen"]) {
    const lost = await eventually("the feed waits at one member", async () => {
      const counts = await Promise.all(
        members.nodes.map((node) => metric(node, 'caucus_http_relayed_calls{kind="wait"}')),
      );
      return counts.toSorted().join() === "0,0,1" && (members.nodes[counts.indexOf(1)] ?? false);
    });
    if (fault === "cut-off") await setFaults(lost, { isCutOff: true });
    else if (fault === "frozen") lost.signal("SIGSTOP");
    else await lost.kill();
    // A request of our own API has a connection of its own, which nothing but the agent would end.
    const read = fault === "frozen" ? edge.ask("/api/kv/none") : undefined;
    const leader = await members.leader(members.nodes.filter((node) => node !== lost));
    await eventually("a change", () => new ConsulApi(leader).register({ Name: fault }));
    await eventually(
      `the copy goes on after its member was ${fault}`,
      async () => (await edge.ids(`${fault}?stale`)).length === 1,
    );
    if (read) assert.equal((await read).status, 404);
    if (fault === "cut-off") await setFaults(lost, {});
    else if (fault === "frozen") lost.signal("SIGCONT");
    else await lost.start();
    await members.ready();
  }
  assert.equal((await edge.ok<unknown[]>(`session/info/${ID}`)).length, 1, "it was never down");
});

test("V22: without a member, an agent answers from its copy, and then follows its seed to a new cluster", async () => {
  await using cluster = await RegistryCluster.start({ flags: ["--storage", "memory"] });
  const [member, agent] = [cluster.members.node(1), await cluster.addAgent("edge", NO_GOSSIP)];
  const edge = new ConsulApi(agent);
  await eventually("a registration", () => edge.register({ Name: "web" }));
  await eventually("a renewal", async () => (await metric(agent, "caucus_registry_cut_off")) === 0);
  await member.kill();
  assert.deepEqual(await edge.ids("web?stale"), ["web"]);
  assert.equal((await ask(agent, "/api/kv/k")).status, 503);
  await eventually("it says so", async () =>
    /does not reach the leader/.test(JSON.stringify(await edge.ok("/readyz?strict"))),
  );
  await member.start();
  await eventually("it is in the new cluster", () =>
    new ConsulApi(member).ok("catalog/node/edge").then(Boolean),
  );
  assert.match(agent.output, /requests go to another cluster/);
  await eventually("a write", () => edge.ok("PUT kv/k", "v"));
});

test("--no-gossip refuses what it could not honour", async () => {
  const seed = "--seed 127.0.0.1:1";
  for (const [more, why] of [
    ["", /needs --seed/],
    [`${seed} --id 1`, /for nodes without --id/],
    [`${seed} --gossip-addr 127.0.0.1:2`, /--public-addr names/],
    [`${seed} --cluster-id x`, /--cluster-id can't be used with --no-gossip/],
    ["--demo", /--demo can't be used with --no-gossip/],
  ] as const) {
    const { code, err } = await runCommand(`node --no-gossip ${more}`.trim().split(" "));
    assert.equal(code, 2, err);
    assert.match(err, why);
  }
});
