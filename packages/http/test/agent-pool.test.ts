/** Forwarded requests, the registry and questions about rights share one pool of members. */
import assert from "node:assert/strict";
import { EventEmitter, once } from "node:events";
import { Socket } from "node:net";
import { type TestContext, test } from "node:test";
import { createAgent, RegistryLink } from "@caucus/agent";
import { eventually } from "@caucus/base/testing";
import { type GossipedNode, toHave } from "@caucus/node";
import { gossiped, startAgent, startPretender } from "./agent.ts";

const ANSWER = '{"index":7,"allowed":true}';
const COMMAND = { kind: "remove-node", node: "n", ifVersion: 0, reason: "" } as const;

async function agentOver(t: TestContext, nodes: GossipedNode[]) {
  const agent = createAgent(
    { members: () => nodes, seedCluster: () => ({ kind: "open", cluster: undefined }) },
    undefined,
  );
  const { close, url } = await startAgent([], { agent });
  t.after(close);
  const link = new RegistryLink(agent, () => undefined);
  const client = { bearer: "t", socket: new Socket() };
  const users = {
    forwarder: async () => assert.equal(await (await fetch(`${url}/api/kv/a`)).text(), ANSWER),
    registry: async () => assert.equal(await link.latestIndex(), 7),
    rights: () => agent.rights.require(client, [toHave("cluster:view")]),
  };
  return { link, url, users };
}

test("a member that has failed one part of an agent is avoided by all", async (t) => {
  let failures = 0;
  const failing = await startPretender(t, ({ socket }) => {
    failures++;
    socket.destroy();
  });
  const sound = await startPretender(t, (_, response) => response.end(ANSWER));
  for (const first of ["forwarder", "registry", "rights"] as const) {
    failures = 0;
    const { users } = await agentOver(t, [gossiped(1, failing), gossiped(2, sound, "unknown")]);
    await users[first]();
    for (const use of Object.values(users)) await use();
    assert.equal(failures, 1, first);
  }
});

test("requests are still passed on after the registry has stopped", async (t) => {
  const port = await startPretender(t, ({ url }, response) => {
    if (!url?.startsWith("/api/registry")) response.end(ANSWER);
  });
  const { link, users } = await agentOver(t, [gossiped(1, port)]);
  const waiting = link.latestIndex();
  link.close();
  await assert.rejects(waiting, /the registry has stopped/);
  await users.forwarder();
  await users.rights();
});

test("V19, H83: when gossip loses the members, requests of clients end, but not the registry's calls", async (t) => {
  const held = new Map<string | undefined, () => void>();
  const port = await startPretender(t, ({ url }, response) => {
    held.set(url, () => response.end(ANSWER));
  });
  const nodes = [gossiped(1, port)];
  const { link, url } = await agentOver(t, nodes);
  const [forwarded, writing] = [fetch(`${url}/api/kv/a`), link.write(COMMAND)];
  await eventually("both requests", () => held.size === 2);
  nodes[0] = gossiped(1, port, "dead");
  assert.equal((await forwarded).status, 503);
  held.get("/api/registry/commands")?.();
  assert.equal(await writing, 7);
});

test("both kinds of questions about rights count towards one limit", async (t) => {
  const { link, users } = await agentOver(t, []);
  const waiting = Array.from({ length: 256 }, (_, at) => link.grantsOf(`t${at}`));
  const settled = Promise.allSettled(waiting);
  await assert.rejects(users.rights(), /256 credentials wait/);
  await settled;
  await assert.rejects(users.rights(), { reason: "no_member" });
});

test("V19: requests go to a member that has left gossip, once it takes renewals again", async (t) => {
  const port = await startPretender(t, (_, response) => response.end(ANSWER));
  const { link, url, users } = await agentOver(t, [gossiped(1, port, "left")]);
  assert.equal((await fetch(`${url}/api/kv/a`)).status, 503);
  await eventually("a request is passed on", () => link.renew("edge").then(users.forwarder));
});

test("H264: an agent leaves a slow member for another, but waits for the last one", {
  timeout: 20_000,
}, async (t) => {
  const slow = new EventEmitter();
  let isSlow = true;
  const startSlow = () =>
    startPretender(t, (_, response) => {
      if (!isSlow) response.end(ANSWER);
      else slow.emit("held", () => response.end(ANSWER));
    });
  const nodes = [gossiped(1, await startSlow()), gossiped(2, await startSlow())];
  const agents = [await agentOver(t, nodes), await agentOver(t, nodes)] as const;
  t.mock.timers.enable({ apis: ["setTimeout"] });
  const relayed = async () => assert.equal((await fetch(`${agents[0].url}/v1/kv/a`)).status, 200);
  for (const use of [relayed, agents[1].users.rights]) {
    isSlow = true;
    const [first, used] = [once(slow, "held"), use()];
    await first;
    const second = once(slow, "held");
    t.mock.timers.tick(5_000);
    const [answer] = await second;
    t.mock.timers.tick(9_000);
    isSlow = false;
    answer();
    await used;
  }
  t.mock.timers.reset();
});
