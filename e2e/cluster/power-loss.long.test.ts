/** Three members, each on its own ext4, lose their power at once. No acknowledged write is lost. */
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { eventually, freePorts, needs, scaled } from "@caucus/base/testing";
import {
  ask,
  endpointsOf,
  metric,
  type NodeProcess,
  type ProcessCluster,
  SmallDisk,
  whyNoDisks,
  withCluster,
  write,
} from "@caucus/cli/testing";
import { type Client, createClient } from "@caucus/client";
import { pause } from "../testing/read-only-disk.ts";

const DISK_MEBIBYTES = 1_024;
const WRITERS = 3;
const RETRY_PAUSE_MS = 20;
/** So many writes are acknowledged in each scene before it may end. */
const WRITES_MIN = 50;
const DOOMED_KEYS = 20_000;
/** A member that has missed more entries gets a snapshot. */
const SHORT_LOG = ["--compaction-entries=100", "--compaction-keep-entries=10"];

interface Stage {
  readonly cluster: ProcessCluster;
  readonly client: Client;
  readonly disks: readonly SmallDisk[];
  readonly acknowledged: Map<string, string>;
}

/** Each resolves at the moment at which the power is to fail. Writers run beside it. */
const SCENES: Readonly<Record<string, (stage: Stage) => Promise<unknown>>> = {
  writes: async () => {},
  async "a snapshot"({ client, cluster }) {
    await fill(client);
    const leader = await cluster.leader();
    const follower = cluster.nodes.find((node) => node !== leader) as NodeProcess;
    await follower.kill();
    await Promise.all(Array.from({ length: 200 }, () => write(leader, "filler", "missed")));
    const before = leader.output.length;
    follower.launch();
    await eventually("a snapshot", () => leader.output.includes('"sending a snapshot"', before));
  },
  async "an open deletion"({ client, cluster }) {
    const leader = await cluster.leader();
    const json = { success: [{ op: "delete", prefix: "doomed/" }] };
    ask(leader, "/api/txn", { json }).catch(() => undefined);
    await eventually("a deletion", () =>
      metric(leader, "caucus_kv_open_deletion_keys").then(Boolean),
    );
    await client.write("filler", "beside the deletion");
  },
  async "a compaction"({ client }) {
    await client.compact((await client.write("filler", "compacted")).revision);
  },
  async "a start"({ cluster }) {
    await Promise.all(cluster.nodes.map((node) => node.kill()));
    await Promise.race(cluster.nodes.map((node) => node.start().catch(() => undefined)));
  },
};

async function fill(client: Client): Promise<void> {
  for (let first = 0; first < DOOMED_KEYS; first += 1_000) {
    let transaction = client.transaction();
    for (let at = first; at < first + 1_000; at++)
      transaction = transaction.put(`doomed/${at}`, "v".repeat(200));
    await transaction.commit();
  }
}

async function losePowerDuring(stage: Stage, scene: (typeof SCENES)[string]): Promise<void> {
  const { acknowledged, cluster, disks } = stage;
  const before = acknowledged.size;
  let isOver = false;
  const writers = Array.from({ length: WRITERS }, async (_, at) => {
    while (!isOver) {
      const [key, value] = [`kept/${randomBytes(8).toString("hex")}`, `${acknowledged.size}`];
      const node = cluster.running[at % cluster.running.length];
      try {
        await write(node as NodeProcess, key, value);
        acknowledged.set(key, value);
      } catch {
        await sleep(RETRY_PAUSE_MS);
      }
    }
  });
  const unsynced = disks.map(({ path }) => join(path, `unsynced-${before}`));
  try {
    await eventually("writes", () => acknowledged.size >= before + WRITES_MIN);
    await scene(stage);
    // A process that ended first would close its files, and one that went on would see errors.
    await Promise.all(cluster.running.map(pause));
    for (const [at, disk] of disks.entries()) {
      writeFileSync(unsynced[at] as string, "in the page cache");
      disk.losePower();
    }
  } finally {
    isOver = true;
    await Promise.all([...cluster.running.map((node) => node.kill()), ...writers]);
  }
  for (const disk of disks) {
    disk.unmount();
    disk.mount();
  }
  for (const file of unsynced)
    assert.ok(!existsSync(file) || readFileSync(file).length === 0, "an unsynced file was kept");
}

/** Two members start first, so each majority must have all writes. */
async function checkRestart({ acknowledged, client, cluster }: Stage, last: NodeProcess) {
  await Promise.all(cluster.nodes.filter((node) => node !== last).map((node) => node.start()));
  await cluster.leader();
  const found = new Map<string, string>();
  for (let after: string | undefined, isDone = false; !isDone; ) {
    const { entries } = await client.list("kept/", { limit: 1_000, after });
    for (const { key, value } of entries) found.set(key, value);
    [after, isDone] = [entries.at(-1)?.key, entries.length === 0];
  }
  const lost = [...acknowledged].filter(([key, value]) => found.get(key) !== value);
  assert.equal(lost.length, 0, `acknowledged writes are lost, such as ${lost[0]}`);
  const doomed = await client.list("doomed/", { countOnly: true });
  assert.ok(doomed.count === 0 || doomed.count === DOOMED_KEYS, "a deletion is incomplete");
  await last.start();
  await cluster.leader();
}

async function checkHashes(etcdPorts: readonly number[]): Promise<void> {
  await eventually("the members' hashes agree", async () => {
    const hashes = etcdPorts.map(async (port) => {
      const member = { apiAddress: `127.0.0.1:${port}` };
      const { body } = await ask(member, "/v3/maintenance/hashkv", { json: {} });
      return Object(body).hash ?? assert.fail(JSON.stringify(body));
    });
    assert.equal(new Set(await Promise.all(hashes)).size, 1);
  });
}

for (const engine of ["rocksdb", "lmdb"]) {
  const skip = whyNoDisks("ext4") || needs("Linux", "perl", engine).skip;
  test(`${engine}: losses of power take no acknowledged write`, { skip }, async (t) => {
    const disks = [1, 2, 3].map(() => new SmallDisk(DISK_MEBIBYTES));
    t.after(() => disks.map((disk) => disk.remove()));
    const etcdPorts = await freePorts(disks.length);
    const options = {
      dataDirectories: disks.map(({ path }) => join(path, "data")),
      flags: [`--storage=${engine}`, ...SHORT_LOG],
      ports: "shared",
      formedBy: (all: readonly string[], at: number) => [
        `--join=${all}`,
        `--etcd-addr=127.0.0.1:${etcdPorts[at]}`,
      ],
    } as const;
    await withCluster(options, async (cluster) => {
      const endpoints = cluster.nodes.flatMap((node) => endpointsOf(node));
      const client = createClient({ endpoints, timeoutMs: 60_000 });
      const stage = { cluster, client, disks, acknowledged: new Map<string, string>() };
      const scenes = Array.from({ length: scaled(4) }, () => Object.values(SCENES)).flat();
      for (const [at, scene] of scenes.entries()) {
        await losePowerDuring(stage, scene);
        await checkRestart(stage, cluster.node(1 + (at % 3)));
        await checkHashes(etcdPorts);
      }
      t.diagnostic(`${scenes.length} losses of power, ${stage.acknowledged.size} writes`);
    });
  });
}
