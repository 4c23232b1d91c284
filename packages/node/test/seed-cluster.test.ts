/** N159: which cluster a node takes for that of its seeds, with whole gossip in virtual time. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { silentLogger } from "@caucus/base";
import type { DatagramTransport } from "@caucus/chitchat";
import { VirtualCluster } from "@caucus/chitchat/testing";
import { GOSSIP_CLUSTER } from "../src/defaults.ts";
import { type RunningGossip, startGossip } from "../src/gossip/start-gossip.ts";

const [A, B, RESTORED] = ["a", "b", "e"].map((digit) => digit.repeat(32)) as [
  string,
  string,
  string,
];
const at = (port: number): string => `127.0.0.1:${port}`;

interface Start {
  /** Makes it a member; null is one that waits for a cluster. */
  readonly cluster?: string | null;
  readonly seeds?: readonly (number | string)[];
  readonly resolve?: () => Promise<readonly string[]>;
  /** A second port that leads to it. Replies come from the first. */
  readonly alias?: number;
}

class World {
  readonly warnings: string[] = [];
  readonly virtual: VirtualCluster;
  readonly #kills = new Map<number, () => Promise<unknown>>();

  constructor(seed = 1) {
    this.virtual = new VirtualCluster(seed);
  }

  async start(
    port: number,
    { alias, cluster, resolve, seeds = [] }: Start = {},
  ): Promise<RunningGossip> {
    const { network, rng, time } = this.virtual;
    const transport: DatagramTransport = {
      open: async (listen, onDatagram) => {
        const main = await network.open(listen, onDatagram);
        const second = alias
          ? await network.open({ ...listen, port: alias }, onDatagram)
          : undefined;
        this.#kills.set(port, () => Promise.all([main.close(), second?.close()]));
        return main;
      },
    };
    const raft = { label: port, key: "1".repeat(32), rpcAddress: at(port) };
    const warn = (message: string): void => void this.warnings.push(`${port}: ${message}`);
    const generationId = BigInt(Math.round(time.monotonicMs())) + 1n;
    const runtime = { rng, timers: time, transport, generationId, resolve };
    return await startGossip(
      {
        listenAddress: at(port),
        seeds: seeds.map((seed) => (typeof seed === "number" ? at(seed) : seed)),
        logger: { ...silentLogger, warn },
      },
      {
        apiAddress: "127.0.0.1:10000",
        version: "1.2.3",
        raft: cluster === undefined ? undefined : { ...raft, cluster: cluster ?? undefined },
      },
      runtime,
    );
  }

  async kill(port: number): Promise<void> {
    await this.#kills.get(port)?.();
  }

  /** Lets time pass, and returns what the node took for its cluster, without repetitions. */
  async choices(
    node: RunningGossip,
    durationMs = 30_000,
  ): Promise<readonly (string | undefined)[]> {
    const seen: (string | undefined)[] = [];
    for (let passedMs = 0; passedMs < durationMs; passedMs += 100) {
      const told = node.service.seedCluster();
      const cluster = told?.kind === "unknown" ? "unknown" : told?.cluster;
      if (seen.length === 0 || seen.at(-1) !== cluster) seen.push(cluster);
      this.virtual.time.runFor(100);
      // Names are resolved by promises.
      await Promise.resolve();
    }
    return seen;
  }

  /** Cluster A at port 1 keeps gossiping to port 9, and cluster B at port 2 is cut off. */
  async withReusedAddress(b: Start = {}): Promise<void> {
    await this.start(1, { cluster: A });
    await this.start(2, { cluster: B, ...b });
    await this.choices(await this.start(9, { seeds: [1] }), 3_000);
    await this.kill(9);
    this.virtual.network.partition([2, 22].map((port) => ({ host: "127.0.0.1", port })));
  }
}

const SEEDS: readonly (readonly [string, (world: World) => Promise<Start>])[] = [
  ["a member", async () => ({ seeds: [2] })],
  ["a member at an address that it does not advertise", async () => ({ seeds: [22] })],
  ["a name", async () => ({ seeds: ["b.example:2"], resolve: async () => ["::1", "127.0.0.1"] })],
  [
    "a chain of agents and waiting members",
    async (world) => {
      await world.start(3, { seeds: [2] });
      await world.start(4, { seeds: [3], cluster: null });
      await world.start(5, { seeds: [4, 9] });
      return { seeds: [5] };
    },
  ],
];

for (const [name, prepare] of SEEDS) {
  test(`N159, G33: a node at a reused address waits for its slow seed: ${name}`, async () => {
    for (let seed = 1; seed <= 4; seed++) {
      const world = new World(seed);
      await world.withReusedAddress({ alias: 22 });
      const kind = seed % 2 === 0 ? { cluster: null } : {};
      const moved = await world.start(9, { ...(await prepare(world)), ...kind });
      assert.deepEqual(await world.choices(moved, 12_000), ["unknown"]);
      assert.ok(moved.service.members().some(({ cluster, isLive }) => isLive && cluster === A));
      world.virtual.network.heal();
      assert.deepEqual(await world.choices(moved, 8_000), ["unknown", B]);
      const warnings = world.warnings.filter((one) => one.startsWith("9: gossip shows another"));
      assert.equal(warnings.length, 1);
    }
  });
}

test("N159: a name without an address is a seed all the same, and is soon asked for again", async () => {
  const world = new World();
  await world.withReusedAddress();
  world.virtual.network.heal();
  let hosts: readonly string[] | undefined;
  const resolve = async (): Promise<readonly string[]> => hosts ?? assert.fail("no such name");
  const moved = await world.start(9, { seeds: ["b.example:2"], resolve });
  assert.deepEqual(await world.choices(moved, 10_000), ["unknown"]);
  hosts = ["127.0.0.1"];
  assert.deepEqual(await world.choices(moved, 4_000), ["unknown", B]);
  assert.equal(world.warnings.filter((one) => /could not be resolved/.test(one)).length, 1);
});

test("N159: dead seeds don't unbind an agent, and it follows them after a restore", async () => {
  const world = new World();
  await world.start(2, { cluster: B });
  await world.start(3, { cluster: B, seeds: [2] });
  const near = await world.start(4, { seeds: [2, 5] });
  const far = await world.start(5, { seeds: [4] });
  assert.deepEqual(await world.choices(far, 5_000), ["unknown", B]);
  await world.kill(2);
  assert.deepEqual(await world.choices(near, 60_000), [B]);
  assert.deepEqual(await world.choices(await world.start(6, { seeds: [4] }), 3_000), [
    "unknown",
    B,
  ]);
  await world.start(2, { cluster: RESTORED });
  assert.deepEqual(await world.choices(far, 5_000), [B, RESTORED], "although node 3 has survived");
  await world.kill(2);
  await world.start(2, { cluster: A });
  assert.deepEqual(await world.choices(near, 3_000), [RESTORED, A], "before it looks dead");
});

test("N159: seeds in two clusters are refused, but don't take an agent from a cluster that lives", async () => {
  const world = new World();
  await world.start(2, { cluster: B });
  await world.start(3, { cluster: B, seeds: [2] });
  const early = await world.start(4, { seeds: [1, 2] });
  await world.choices(early, 3_000);
  await world.start(1, { cluster: A });
  const late = await world.start(5, { seeds: [1, 2] });
  await world.choices(late, 5_000);
  assert.match(JSON.stringify(late.service.seedCluster()), /the seeds belong to 2 clusters/);
  await world.kill(2);
  assert.deepEqual(await world.choices(early, 60_000), [B]);
});

for (const [name, seeds] of [
  ["no seeds", []],
  ["only itself as a seed", [7, 77]],
  ["seeds that wait for it", [7, 8]],
] as const) {
  test(`N159: an agent with ${name} takes the cluster that comes to it, and keeps it`, async () => {
    const world = new World();
    const first = await world.start(7, { seeds, alias: 77 });
    const second = await world.start(8, { seeds: [7] });
    await world.start(2, { cluster: B, seeds: [7] });
    assert.equal((await world.choices(second, 8_000)).at(-1), B);
    await world.start(1, { cluster: A, seeds: [7] });
    assert.deepEqual(await world.choices(first, 8_000), [B]);
  });
}

test("N159: a node of another program as a seed stands for the only cluster in sight, and for none of two", async () => {
  const world = new World();
  await world.withReusedAddress();
  world.virtual.network.heal();
  await world.virtual.start(0, {
    listenAddress: at(3),
    seeds: [at(2)],
    clusterId: GOSSIP_CLUSTER,
  });
  assert.deepEqual(await world.choices(await world.start(4, { seeds: [3] }), 5_000), [
    "unknown",
    B,
  ]);
  assert.ok(!(await world.choices(await world.start(9, { seeds: [3] }))).includes(A));
  assert.match(world.warnings.join("\n"), /^9: gossip shows several clusters/m);
});

test("N159: a member that has lost its disk recognizes its cluster while its seed is down", async () => {
  const world = new World();
  await world.start(1, { cluster: A });
  await world.start(2, { cluster: A, seeds: [1] });
  await world.choices(await world.start(3, { cluster: A, seeds: [1] }), 5_000);
  await Promise.all([world.kill(1), world.kill(3)]);
  const emptied = await world.start(3, { cluster: null, seeds: [1] });
  assert.deepEqual(await world.choices(emptied), ["unknown", A]);
});

test("S0-23: restarts of an agent add no member, and agents with one API address differ", async () => {
  const world = new World();
  const member = await world.start(1, { cluster: A });
  await world.start(3, { seeds: [1] });
  for (let start = 0; start < 3; start++) {
    await world.choices(await world.start(2, { seeds: [1] }), 3_000);
    await world.kill(2);
  }
  const names = member.service.members().map(({ id }) => id.node_id);
  assert.equal(new Set(names).size, 3);
  assert.equal(names.length, 3);
  for (const name of names) assert.match(name, /^server:127\.0\.0\.1:10000-[a-z]+-[a-z]+-\w+$/);
});
