/** Nodes in regions that are far apart, by default 300 ms each way, set up as docs/reference/hosting.md says. */
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, it, type TestContext, test } from "node:test";
import { Worker } from "node:worker_threads";
import {
  eventually,
  freePorts,
  type SlowLink,
  startSlowGossip,
  startSlowLink,
} from "@caucus/base/testing";
import {
  ask,
  clusterView,
  metric,
  NodeProcess,
  readConsistent,
  startCaucus,
  write,
} from "@caucus/cli/testing";
import { createClient, nodeTransport } from "@caucus/client";
import { createSecret, rootCredentials } from "@caucus/security";
import type { PuttingClients } from "./putting-clients.ts";

const DELAY_MS = 300;
const HOST = "127.0.0.1";
const FLAGS = [
  ...["--election-timeout-ms", "3000"],
  ...["--compaction-entries", "10", "--compaction-keep-entries", "2"],
];

interface Region {
  readonly node: NodeProcess;
  /** Leads to the node. Its port is the node's public one. */
  readonly link: SlowLink;
}

/** Four regions, whose nodes are not started yet. The first three are listed in `--join`. */
async function regionsOf(
  t: TestContext,
  isSecured: boolean,
  delayMs: number = DELAY_MS,
): Promise<Region[]> {
  const directory = await mkdtemp(join(tmpdir(), "caucus-regions-"));
  const [secret, secretFile] = [createSecret(), join(directory, "secret")];
  await writeFile(secretFile, secret.reveal(), { mode: 0o600 });
  const tls = isSecured ? await rootCredentials([secret]) : undefined;
  const [own, open] = [await freePorts(4), await freePorts(4)];
  const listed = open.slice(0, 3).map((port) => `${HOST}:${port}`);
  const regions: Region[] = [];
  for (const [at, port] of own.entries()) {
    const link = await startSlowLink(port, delayMs, open[at]);
    const node = new NodeProcess({
      ...{ label: at + 1, apiAddress: `${HOST}:${port}`, rpcAddress: `${HOST}:${port}`, tls },
      dataDirectory: join(directory, `data-${at}`),
      flags: [
        ...["--public-addr", `${HOST}:${link.port}`, "--join", listed.join(), ...FLAGS],
        ...(isSecured ? ["--secret-file", secretFile] : []),
      ],
    });
    regions.push({ node, link });
  }
  const gossip = await startSlowGossip(own, open, delayMs);
  t.after(async () => {
    gossip.close();
    for (const { link, node } of regions) {
      if (node.isRunning) await node.kill();
      link.close();
    }
    await rm(directory, { recursive: true, force: true });
  });
  return regions;
}

/** Resolves with the leader, once all are ready and know it. */
function settled(nodes: readonly NodeProcess[]): Promise<NodeProcess> {
  const look = async (): Promise<NodeProcess | false> => {
    for (const node of nodes) {
      const { body, status } = await ask(node, "/readyz");
      assert.equal(status, 200, `node ${node.label}: ${JSON.stringify(body)}`);
    }
    const views = await Promise.all(nodes.map(clusterView));
    return nodes.find(({ label }) => views.every(({ leader }) => leader?.id === label)) ?? false;
  };
  return eventually("all are ready, with one leader", look, 90_000);
}

/** Each node takes a write, which the next one then reads. */
async function assertAllServe(nodes: readonly NodeProcess[], value: string): Promise<void> {
  const through = async (node: NodeProcess, at: number): Promise<void> => {
    await write(node, `key-${at}`, value);
    const next = nodes[(at + 1) % nodes.length] as NodeProcess;
    assert.equal((await readConsistent(next, `key-${at}`)).value, value);
  };
  await Promise.all(nodes.map(through));
}

async function goThroughFaults(t: TestContext, regions: readonly Region[]): Promise<void> {
  const nodes = regions.slice(0, 3).map(({ node }) => node);
  const serve = async (among: readonly NodeProcess[], when: string): Promise<NodeProcess> => {
    const begunMs = performance.now();
    const leader = await settled(among);
    await assertAllServe(among, when);
    t.diagnostic(`${when}: all served after ${Math.round(performance.now() - begunMs)} ms`);
    return leader;
  };
  await Promise.all(nodes.map((node) => node.start()));
  await serve(nodes, "formed");

  for (const { link } of regions) link.cut();
  const first = await serve(nodes, "reconnected");

  const follower = nodes.find((node) => node !== first) as NodeProcess;
  await follower.kill();
  await follower.start();
  await serve(nodes, "a follower restarted");

  const { apiAddress, tls } = follower;
  const client = createClient({
    endpoints: [`${tls === undefined ? "http" : "https"}://${apiAddress}`],
    transport: nodeTransport(tls),
    timeoutMs: 10_000,
  });
  const lease = await client.lease({ ttlMs: 10_000 });
  const fourth = (regions[3] as Region).node;
  const grantedMs = performance.now();
  await fourth.start();
  const all = [...nodes, fourth];
  await serve(all, "a fourth joined");
  assert.ok((await metric(fourth, "caucus_raft_snapshots_installed_total")) > 0);
  while (performance.now() - grantedMs < 2.5 * lease.ttlMs) await assertAllServe(all, "leased");
  assert.ok(lease.isAlive, String(lease.signal.reason));
  await lease.revoke();

  // The second waits in the queue for longer than its lease, which the follower must renew.
  const turns: string[] = [];
  const hold = async (): Promise<void> => {
    const untilMs = performance.now() + (turns.push("in") === 1 ? 12_000 : 0);
    while (performance.now() < untilMs) await assertAllServe(all, "locked");
    turns.push("out");
  };
  await Promise.all([client.lock("job", hold), client.lock("job", hold)]);
  assert.deepEqual(turns, ["in", "out", "in", "out"]);

  const leader = await settled(all);
  assert.equal((await ask(leader, "/leader")).status, 200);
  await leader.kill();
  await serve(
    all.filter((node) => node !== leader),
    "the leader was lost",
  );
}

describe("regions that are 300 ms apart", { concurrency: 2 }, () => {
  for (const isSecured of [false, true]) {
    it(`T34: form a cluster that outlasts faults, ${isSecured ? "with a secret" : "plain"}`, async (t) => {
      const regions = await regionsOf(t, isSecured);
      try {
        await goThroughFaults(t, regions);
      } catch (error) {
        for (const { node } of regions) console.error(`--- node ${node.label}\n${node.output}`);
        throw error;
      }
    });
  }
});

test("G38: a secured agent finds its cluster by gossip, although a round trip takes longer than a round", async (t) => {
  const [{ link, node: member }, { node: place }] = (await regionsOf(t, true)) as [Region, Region];
  const ownFlags = ({ flags }: NodeProcess): string[] =>
    ["--public-addr", "--secret-file"].flatMap((name) => [
      name,
      flags[flags.indexOf(name) + 1] as string,
    ]);
  // A member without other peers asks the agent in every round, and so before the last reply has arrived.
  member.flags = [...ownFlags(member), "--bootstrap", "--gossip-look-ms=0"];
  await member.start();
  await settled([member]);
  // It tells so much only to an address that has proved itself by such a reply.
  const value = randomBytes(2_000).toString("hex");
  assert.equal((await ask(member, `/set_kv?key=k&value=${value}`)).status, 200);
  const seed = `${HOST}:${link.port}`;
  await using agent = startCaucus([
    "node",
    "--listen",
    place.apiAddress,
    "--seed",
    seed,
    ...ownFlags(place),
  ]);
  await agent.saw(/found the cluster/);
});

test("a follower that is a round trip of 1.2 s away answers before the leader knows", async (t) => {
  const regions = await regionsOf(t, false, 600);
  // A log of ten entries would keep the followers receiving snapshots.
  for (const { node } of regions)
    node.flags = node.flags.slice(0, node.flags.indexOf("--compaction-entries"));
  const nodes = regions.slice(0, 3).map(({ node }) => node);
  await Promise.all(nodes.map((node) => node.start()));
  const leader = await settled(nodes);
  const follower = nodes.find((node) => node !== leader) as NodeProcess;

  await t.test(
    "T41: 3,000 of its clients stay below the limit of 4,096 forwarded writes",
    async () => {
      const workerData: PuttingClients = {
        apiAddress: follower.apiAddress,
        clients: 3_000,
        putsEach: 4,
      };
      const worker = new Worker(new URL("./putting-clients.ts", import.meta.url), { workerData });
      const [outcomes] = await once(worker, "message");
      assert.deepEqual(outcomes, { ok: 12_000 });
    },
  );

  await t.test(
    "N345: a consistent read of the leader's catalog has the service that it registered",
    async () => {
      const url = `http://${follower.apiAddress}/v1/catalog/register`;
      const body = JSON.stringify({
        Node: "far",
        Address: "192.0.2.1",
        Service: { Service: "web" },
      });
      assert.equal(await (await fetch(url, { method: "PUT", body })).json(), true);
      const count = async (query: string): Promise<number> =>
        ((await ask(leader, `/v1/catalog/service/web${query}`)).body as unknown[]).length;
      const [local, consistent] = await Promise.all([count(""), count("?consistent")]);
      t.diagnostic(`a plain read has found ${local} instances`);
      assert.equal(consistent, 1);
    },
  );
});
