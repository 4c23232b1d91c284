/**
 * Real nodes on small real file systems, with both engines. Each data directory is the root of its
 * file system, `lost+found` included. No process is ever restarted unless the test says so.
 */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { randomBytes } from "node:crypto";
import { statSync } from "node:fs";
import { dirname, join } from "node:path";
import { describe, it } from "node:test";
import { eventually } from "@caucus/base/testing";
import {
  ask,
  clusterView,
  type NodeProcess,
  type ProcessCluster,
  runCommand,
  SmallDisk,
  whyNoDisks,
  withCluster,
} from "@caucus/cli/testing";
import { type Client, createClient } from "@caucus/client";
import { turnReadOnlyBetweenSyncs } from "../testing/read-only-disk.ts";

const MIB = 2 ** 20;
const TINY = 72;
const SMALL = 96;
const LARGE = 640;
/** Mebibytes written after a disk is first exhausted: more than it can take, even without its log. */
const BEYOND = 48;
const WRITERS = 4;

/** A cluster whose first node leads at the start, and all that it has acknowledged. */
class Trial {
  readonly cluster: ProcessCluster;
  readonly client: Client;
  readonly #acknowledged = new Map<string, string>();
  #count = 0;

  constructor(cluster: ProcessCluster) {
    this.cluster = cluster;
    const endpoints = cluster.nodes.map(({ apiAddress }) => `http://${apiAddress}`);
    this.client = createClient({ endpoints, timeoutMs: 40_000 });
  }

  /** Writes about a mebibyte. One key in a hundred is to be kept. */
  async write(): Promise<void> {
    const writers = Array.from({ length: WRITERS }, async () => {
      const key = `${this.#count++ % 100 === 0 ? "kept" : "bulk"}/${this.#count}`;
      const value = randomBytes(192 * 1024).toString("base64");
      await this.client.write(key, value);
      this.#acknowledged.set(key, value);
    });
    await Promise.allSettled(writers);
    await Promise.all(writers);
  }

  async writeUntil(node: NodeProcess, state: RegExp): Promise<void> {
    while (!state.test(await stateOf(node).catch(() => ""))) await this.write();
  }

  /** Writes until the refusal lasts: at first, the nodes still find room by dropping their logs. */
  async writeUntilRefused(): Promise<void> {
    let refusedMs: number | undefined;
    const isRefused = async (): Promise<boolean> => {
      const writing = async (): Promise<void> => {
        for (; ; refusedMs = undefined) await this.write();
      };
      await assert.rejects(writing, { code: "disk_full", message: /delete keys/ });
      refusedMs ??= performance.now();
      return performance.now() > refusedMs + 10_000;
    };
    await eventually("puts are refused", isRefused, 600_000);
  }

  async deleteAndCompact(): Promise<void> {
    const { revision } = await this.client.transaction().delete({ prefix: "bulk/" }).commit();
    for (const key of this.#acknowledged.keys()) {
      if (key.startsWith("bulk/")) this.#acknowledged.delete(key);
    }
    await this.client.compact(revision);
  }

  async holdsEverything(node: NodeProcess): Promise<void> {
    const own = createClient({ endpoints: [`http://${node.apiAddress}`], timeoutMs: 40_000 });
    for (const [key, value] of this.#acknowledged) {
      assert.ok((await own.get(key))?.value === value, `node ${node.label} has lost ${key}`);
    }
  }

  async allComeBack(): Promise<void> {
    for (const node of this.cluster.nodes) await reaches(node, /ok|low/);
    await eventually("puts are taken", () => this.write());
    for (const node of this.cluster.nodes) await this.holdsEverything(node);
  }

  /** Runs a command that must succeed, and returns what it prints. */
  async run(line: string): Promise<string> {
    const CAUCUS_ENDPOINT = (await this.cluster.leader()).apiAddress;
    const ran = await runCommand(line.split(" "), { environment: { CAUCUS_ENDPOINT } });
    assert.equal(ran.code, 0, ran.err);
    return ran.out;
  }
}

async function stateOf(node: NodeProcess): Promise<string> {
  const { body } = await ask(node, "/metrics/prometheus");
  return /^caucus_disk_state{state="(\w+)"} 1/m.exec(String(body))?.[1] ?? "";
}

function reaches(node: NodeProcess, state: RegExp): Promise<void> {
  return eventually(`node ${node.label}`, async () => assert.match(await stateOf(node), state));
}

function says(node: NodeProcess, pattern: RegExp): Promise<void> {
  return eventually("/readyz", async () => {
    const { body, status } = await ask(node, "/readyz");
    assert.match(`${status} ${JSON.stringify(body)}`, pattern);
  });
}

function hasReserve({ path }: SmallDisk): Promise<unknown> {
  return eventually("a reserve", () => statSync(join(path, "reserve")).blocks * 512 >= 16 * MIB);
}

for (const engine of ["rocksdb", "lmdb"]) {
  const withDisks = async (
    disks: readonly SmallDisk[],
    body: (trial: Trial, cluster: ProcessCluster) => Promise<void>,
    ...more: readonly string[]
  ): Promise<void> => {
    const dataDirectories = disks.map(({ path }) => path);
    const flags = ["--storage", engine, "--election-timeout-ms", "1500", ...more];
    try {
      await withCluster({ size: disks.length, dataDirectories, flags }, async (cluster) => {
        const trial = new Trial(cluster);
        await eventually("node 1 leads", () => trial.run("cluster transfer 1"));
        await trial.write();
        await body(trial, cluster);
        await trial.allComeBack();
      });
    } finally {
      for (const disk of disks) disk.remove();
    }
  };
  const disksOf = (...sizes: readonly number[]) => sizes.map((size) => new SmallDisk(size));

  describe(`${engine}, filled by puts`, { skip: whyNoDisks("ext4") }, () => {
    it(`N152, N153: a full follower stops nothing, and is back after deletes (${engine})`, () =>
      withDisks(disksOf(LARGE, LARGE, TINY), async (trial, cluster) => {
        const full = cluster.node(3);
        await trial.writeUntil(full, /low/);
        await trial.writeUntil(full, /exhausted/);
        for (let count = 0; count < BEYOND; count++) await trial.write();
        await says(full, /^503 .*stopped following/);
        assert.match(await trial.run("cluster explain"), /disk of node 3 is full/);
        // A compaction that frees nothing brings a snapshot that does not fit.
        await trial.client.compact(2);
        const leader = await cluster.leader();
        await eventually("a failed snapshot", () => /delivered\W+false/.test(leader.output));
        await trial.deleteAndCompact();
      }));

    it(`N151: a full leader hands over, and is not chosen again (${engine})`, () =>
      withDisks(disksOf(TINY, LARGE, LARGE), async (trial, cluster) => {
        await trial.writeUntil(cluster.node(1), /exhausted/);
        for (let count = 0; count < BEYOND; count++) await trial.write();
        await assert.rejects(trial.run("cluster transfer 1"), /disk of the target is full/);
        for (let count = 0; count < 3; count++) {
          await eventually("a transfer", () => trial.run("cluster transfer"));
          assert.notEqual((await cluster.leader()).label, 1);
        }
        await trial.deleteAndCompact();
      }));

    it(`N150, S32: with all three full, deletes and compaction make room (${engine})`, () =>
      withDisks(disksOf(TINY, TINY, TINY), async (trial, cluster) => {
        const lease = await trial.client.leases.grant(3_600_000);
        await trial.writeUntilRefused();
        assert.match(await trial.run("cluster explain"), /writes that add data are refused/);
        await trial.client.leases.revoke(lease.id);
        const backup = join(dirname(cluster.node(1).dataDirectory), "backup");
        await trial.run(`backup ${backup}`);
        await trial.run(`backup verify ${backup}`);
        // Two full disks refuse puts. The third may be only low, and then still has its Raft log.
        for (const node of cluster.nodes) {
          if ((await stateOf(node)) !== "low") continue;
          assert.equal((await ask(node, "/api/compact", { json: {} })).status, 200);
        }
        await Promise.all(cluster.nodes.map((node) => node.kill()));
        await Promise.all(cluster.nodes.map((node) => node.start()));
        await trial.holdsEverything(await cluster.leader());
        await trial.deleteAndCompact();
        for (const node of cluster.nodes) {
          await eventually("two thirds of the disk are room again", async () => {
            const text = String((await ask(node, "/metrics/prometheus")).body);
            const room = [...text.matchAll(/^caucus_disk_(?:free|reserve)_bytes (\d+)/gm)];
            return room.reduce((sum, [, bytes]) => sum + Number(bytes), 0) > (TINY * MIB * 2) / 3;
          });
        }
      }));
  });

  describe(`${engine}, by other causes`, { skip: whyNoDisks("ext4") }, () => {
    it(`N154: another program fills all disks in the middle of writes (${engine})`, () => {
      const disks = disksOf(SMALL, SMALL, SMALL);
      return withDisks(disks, async (trial) => {
        await Promise.all(disks.map(hasReserve));
        for (let count = 0; count < 20; count++) await trial.write();
        const writing = trial.writeUntilRefused();
        await Promise.all(disks.map((disk) => disk.fill()));
        await writing;
        await trial.deleteAndCompact();
      });
    });

    it(`S31: without inodes, puts are refused and deletes go on (${engine})`, () => {
      const disk = new SmallDisk(SMALL);
      return withDisks([disk], async (trial, cluster) => {
        await hasReserve(disk);
        disk.takeInodes();
        await says(cluster.node(1), /^200 .*is full.*\d\d inodes free/);
        await assert.rejects(trial.write(), { code: "disk_full" });
        await trial.deleteAndCompact();
        disk.giveBack();
        await hasReserve(disk);
      });
    });

    it(`N154: a leader's disk turns read-only, and is mounted anew (${engine})`, () => {
      const disk = new SmallDisk(SMALL);
      return withDisks([disk, ...disksOf(SMALL, SMALL)], async (trial, cluster) => {
        const node = cluster.node(1);
        await turnReadOnlyBetweenSyncs(disk, node);
        // The outcome of the writes that find this out is unknown.
        await eventually("a write", () => trial.write());
        await says(node, /^503 .*is read-only/);
        await reaches(node, /unwritable/);
        disk.unmount();
        assert.equal((await node.kill("SIGTERM")).code, 0);
        // Only a mount that can write replays the journal.
        disk.mount();
        disk.unmount();
        disk.mount("ro");
        await node.start();
        await says(node, /^503 .*is read-only/);
        disk.unmount();
        await trial.write();
        disk.mount();
      });
    });
  });

  describe(`${engine}, at a quota`, { skip: whyNoDisks("btrfs") }, () => {
    it(`S31: over a quota that only a write reveals (${engine})`, () => {
      const disk = new SmallDisk(LARGE, "btrfs");
      // As docs/design/storage.md asks.
      if (engine === "lmdb") execFileSync("chattr", ["+C", disk.path]);
      disk.limit(`${SMALL}M`);
      const body = async (trial: Trial, cluster: ProcessCluster): Promise<void> => {
        const node = cluster.node(1);
        // LMDB maps its lock file, and btrfs needs a new block for every write to it.
        const supervise = async (): Promise<void> => {
          while ((await node.ended()).signal === "SIGBUS") node.launch();
        };
        if (engine === "lmdb") void supervise();
        await hasReserve(disk);
        await trial.writeUntilRefused();
        await says(node, /^200 .*a quota is reached/);
        await trial.deleteAndCompact();
      };
      return withDisks([disk], body, "--disk-reserve-bytes", `${16 * MIB}`);
    });

    // At a quota of btrfs, even a read of LMDB can end its process, by writing to the lock file.
    if (engine === "lmdb") return;
    it("S31: deletes go on while a node tries whether its quota was raised", () => {
      const disk = new SmallDisk(LARGE, "btrfs");
      // With less than one and a half reserves, the node stays full whatever it frees.
      disk.limit("47M");
      const body = async (trial: Trial, cluster: ProcessCluster): Promise<void> => {
        const node = cluster.node(1);
        await hasReserve(disk);
        await trial.writeUntilRefused();
        const { term } = await clusterView(node);
        // Each try leaves a new file for the reserve.
        const endMs = performance.now() + 90_000;
        for (const files = new Set<number>(); files.size < 4; ) {
          assert.ok(performance.now() < endMs, "the node does not try its quota");
          await trial.client.transaction().delete({ prefix: "nothing/" }).commit();
          const file = statSync(join(disk.path, "reserve"), { throwIfNoEntry: false });
          if (file !== undefined) files.add(file.ino);
        }
        assert.equal((await clusterView(node)).term, term, "the node has started again");
        disk.limit("none");
      };
      return withDisks([disk], body, "--disk-reserve-bytes", `${32 * MIB}`);
    });
  });
}
