/** Real members that serve etcd's API, on small real file systems, while keys are rewritten for hours. */
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { statSync } from "node:fs";
import { dirname } from "node:path";
import { describe, it } from "node:test";
import { eventually, freePorts, needs } from "@caucus/base/testing";
import {
  ask,
  type Endpoint,
  metric,
  type NodeProcess,
  type ProcessCluster,
  RegistryCluster,
  runCommand,
  SmallDisk,
  startProgram,
  whyNoDisks,
} from "@caucus/cli/testing";
import { type Client, createClient } from "@caucus/client";

const HOUR_MS = 3_600_000;
/** Each SIGUSR2 lets 31 minutes pass on the monotonic clock, by which the history ages. */
const MOVED_CLOCK = `let movedMs = 0; const now = performance.now.bind(performance);
  performance.now = () => now() + movedMs; process.on("SIGUSR2", () => { movedMs += 1860000; });`;
const nodeOptions = [`--import=data:text/javascript,${encodeURIComponent(MOVED_CLOCK)}`];
const FALLS_BACK = /default retention falls back to an hour/;

interface Scene {
  readonly cluster: RegistryCluster;
  readonly members: ProcessCluster;
  readonly disks: readonly SmallDisk[];
  /** Runs `etcdctl` on all members. */
  readonly etcdctl: (...argv: string[]) => ReturnType<typeof startProgram>;
}

async function withDisks(
  engine: string,
  mebibytes: readonly number[],
  body: (scene: Scene) => Promise<void>,
): Promise<void> {
  const disks = mebibytes.map((size) => new SmallDisk(size));
  try {
    // Without the mount, a test would fill the disk of the machine.
    for (const { path } of disks) assert.notEqual(statSync(path).dev, statSync(dirname(path)).dev);
    const addresses = (await freePorts(disks.length)).map((port) => `127.0.0.1:${port}`);
    await using cluster = await RegistryCluster.start({
      size: disks.length,
      dataDirectories: disks.map(({ path }) => path),
      flags: ["--storage", engine, "--election-timeout-ms", "1500"],
      nodeOptions,
      formedBy: (all, at) => [
        all.length === 1 ? "--bootstrap" : `--join=${all.filter((_, other) => other !== at)}`,
        `--etcd-addr=${addresses[at]}`,
      ],
    });
    const { members } = cluster;
    await hasAge(members.node(1), 0);
    const etcdctl: Scene["etcdctl"] = (...argv) =>
      startProgram("etcdctl", [`--endpoints=${addresses.join()}`, ...argv]);
    await body({ cluster, members, disks, etcdctl });
  } finally {
    for (const disk of disks) disk.remove();
  }
}

function clientOf({ apiAddress }: Endpoint): Client {
  return createClient({ endpoints: [`http://${apiAddress}`], timeoutMs: 40_000 });
}

/** Rewrites four keys, which adds a mebibyte each time. Returns the last revision. */
async function rewrite(node: Endpoint, times: number): Promise<number> {
  const client = clientOf(node);
  for (let count = 0; count < times; count++)
    for (const key of "abcd") await client.write(key, randomBytes(192 * 1024).toString("base64"));
  return (await client.retention()).revision;
}

async function passHalfAnHour({ running }: ProcessCluster): Promise<void> {
  for (const node of running) node.signal("SIGUSR2");
  await eventually("a write", () => clientOf(running[0] as NodeProcess).write("tick", ""));
}

function hasAge(node: Endpoint, ageMaxMs: number): Promise<void> {
  return eventually(`the age at ${node.apiAddress} is limited to ${ageMaxMs}`, async () =>
    assert.equal((await clientOf(node).retention()).ageMaxMs, ageMaxMs),
  );
}

async function printed({ apiAddress }: Endpoint, line: string): Promise<string> {
  const ran = await runCommand(line.split(" "), { environment: { CAUCUS_ENDPOINT: apiAddress } });
  return ran.out + ran.err;
}

const skip = whyNoDisks("ext4") || needs("etcdctl").skip;

for (const engine of ["rocksdb", "lmdb"]) {
  describe(`the history on a small disk (${engine})`, { skip }, () => {
    it("N340: by default, 512 MiB take 30 MiB an hour for 20 hours, and keep the last hour", () =>
      withDisks(engine, [512], async ({ members }) => {
        const node = members.node(1);
        const ends: number[] = [];
        for (let half = 0; half < 40; half++) {
          ends.push(await rewrite(node, 15));
          const { oldestRevision } = await clientOf(node).retention();
          assert.ok(oldestRevision <= (ends.at(-3) ?? 1) + 1, "less than an hour is kept");
          if (half < 6) assert.equal(oldestRevision, 1, "a history that fits was compacted");
          // The leader looks at its disk every second, which is hours for this test.
          await eventually("the history fits, or the leader knows better", async () => {
            const { fallback, historyBytes } = await clientOf(node).retention();
            return fallback ?? historyBytes <= (await metric(node, "caucus_disk_free_bytes"));
          });
          await passHalfAnHour(members);
        }
        assert.match(node.output, FALLS_BACK);
        assert.equal(await metric(node, "caucus_disk_refused_writes_total"), 0);
      }));

    it("N341, N342: a chosen retention is kept, and doctor and refusals name the history", () =>
      withDisks(engine, [96], async ({ cluster, etcdctl, members }) => {
        const node = members.node(1);
        const agent = await cluster.addAgent("edge");
        assert.doesNotMatch(await printed(node, "doctor"), /chosen retention/);
        assert.match(await printed(node, "kv retention --revisions-max 500000"), /now chosen too/);
        assert.match(
          await printed(node, "doctor"),
          /warning +disk-space +node 1: the chosen retention allows 1024 MiB.*\n.*--bytes-max/,
        );
        // At first, the node still finds room by dropping its log.
        let refusedMs = Infinity;
        const isRefused = async (): Promise<boolean> => {
          const writing = async (): Promise<void> => {
            for (; ; refusedMs = Infinity) await rewrite(node, 1);
          };
          await assert.rejects(writing, { code: "disk_full" });
          refusedMs = Math.min(refusedMs, performance.now());
          return performance.now() > refusedMs + 5_000;
        };
        await eventually("puts are refused", isRefused, 300_000);

        const named = /the history takes \d+ MiB.*caucus (kv compact \d+)/;
        for (const { apiAddress } of [node, agent]) {
          for (const path of ["/api/kv/a", "/v1/kv/a"]) {
            await eventually(`a refusal at ${path}`, async () => {
              const answer = await fetch(`http://${apiAddress}${path}`, {
                method: "PUT",
                body: "",
              });
              assert.equal(answer.status, 507);
              assert.match(await answer.text(), named);
            });
          }
        }
        // etcd's clients recognize this error by its exact text.
        await using put = etcdctl("put", "a", "b");
        await put.ended;
        assert.match(put.printed(), /^Error: etcdserver: mvcc: database space exceeded$/m);

        for (let half = 0; half < 3; half++) node.signal("SIGUSR2");
        const report = await printed(node, "doctor");
        const { ageMaxMs, oldestRevision } = await clientOf(node).retention();
        assert.deepEqual([ageMaxMs, oldestRevision], [0, 1]);
        assert.doesNotMatch(node.output, FALLS_BACK);
        const command = named.exec(report)?.[1] ?? assert.fail(report);
        assert.match(await printed(node, command), /the oldest revision is now/);
        await eventually("puts are taken", () => rewrite(node, 1));
      }));
  });
}

describe("the history on the small disks of three members", { skip }, () => {
  it("N340: it falls back for the disks of followers, and a quiet watch outlasts that", async () => {
    const body = async ({ etcdctl, members }: Scene): Promise<void> => {
      const [first, second, third] = [members.node(1), members.node(2), members.node(3)];
      const leads = (node: NodeProcess): Promise<unknown> =>
        eventually(`node ${node.label} leads`, async () => {
          await printed(node, `cluster transfer ${node.label}`);
          assert.equal((await members.leader()).label, node.label);
        });
      const restart = async (node: NodeProcess): Promise<void> => {
        await node.kill("SIGTERM");
        await node.start();
        // A disk that is low gives a warning, which `members.ready` would not accept.
        await eventually("it is ready", async () => (await ask(node, "/readyz")).status === 200);
      };
      await leads(first);
      await using watcher = etcdctl("watch", "quiet");
      await eventually("the watch is open", async () => {
        const counts = members.nodes.map((node) => metric(node, "caucus_watches_open"));
        return (await Promise.all(counts)).includes(1);
      });

      const early = await rewrite(first, 5);
      for (let half = 0; half < 3; half++) await passHalfAnHour(members);
      await leads(first);
      assert.equal((await clientOf(first).retention()).oldestRevision, 1);
      while (!FALLS_BACK.test(first.output)) await rewrite(first, 1);
      await eventually("a compaction", async () => {
        assert.ok((await clientOf(third).retention()).oldestRevision >= early);
      });
      assert.ok((await clientOf(first).retention()).oldestRevision <= early + 3);
      await hasAge(second, HOUR_MS);
      assert.match(await printed(second, "kv retention"), FALLS_BACK);

      await restart(first);
      await leads(first);
      while ((await clientOf(first).retention()).ageMaxMs === 0) await rewrite(first, 1);
      // A choice stores the usual default of the age, not the one of this moment.
      assert.equal((await clientOf(first).setRetention({ bytesMax: 2 ** 25 })).ageMaxMs, 0);
      for (const node of [second, third]) await restart(node);
      await eventually("a write", () => clientOf(first).write("quiet", "news"));
      await watcher.saw(/news/);
    };
    await withDisks("rocksdb", [2_048, 192, 192], body);
  });
});
