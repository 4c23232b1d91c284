/** Three members on equal disks that are full get well by deleting, whatever the size of the values. */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { randomBytes } from "node:crypto";
import { describe, it, type TestContext } from "node:test";
import { promisify } from "node:util";
import { eventually, freePorts, needs } from "@caucus/base/testing";
import {
  ask,
  type NodeProcess,
  type ProcessCluster,
  runCommand,
  SmallDisk,
  whyNoDisks,
  withCluster,
} from "@caucus/cli/testing";
import { type Client, createClient } from "@caucus/client";

const DISK_MIB = 72;
/** At first, the nodes still find space by dropping their logs. A refusal counts once it lasts so long. */
const LASTING_MS = 4_000;

/** Returns the number of keys. */
async function fill(client: Client, valueBytes: number): Promise<number> {
  const batchKeys = Math.min(500, 250_000 / valueBytes);
  let keys = 0;
  let takenMs = performance.now();
  const write = async (): Promise<void> => {
    for (; ; keys += batchKeys, takenMs = performance.now()) {
      let batch = client.transaction();
      for (let key = keys; key < keys + batchKeys; key++)
        batch = batch.put(`old/${1_000_000 + key}`, randomBytes(valueBytes));
      await batch.commit();
    }
  };
  const isRefused = async (): Promise<boolean> => {
    await assert.rejects(write, { code: "disk_full" });
    return performance.now() > takenMs + LASTING_MS;
  };
  await eventually("puts are refused", isRefused, 300_000);
  return keys;
}

async function byRunbook({ apiAddress }: NodeProcess): Promise<void> {
  const run = (line: string) =>
    runCommand(line.split(" "), { environment: { CAUCUS_ENDPOINT: apiAddress } });
  const deleted = await run("kv delete --prefix old/ --in-pieces");
  assert.equal(deleted.code, 0, deleted.err);
  const compacted = await run(`kv compact ${/revision (\d+)/.exec(deleted.out)?.[1]}`);
  if (compacted.code !== 0) assert.match(compacted.err, /that of the last compaction/);
}

/** With the smallest values, a disk can hold more keys than its reserve has room for events. */
async function byEtcdctl(
  _node: NodeProcess,
  etcdAddress: string,
  valueBytes: number,
  t: TestContext,
): Promise<void> {
  const flags = `--endpoints ${etcdAddress} --command-timeout 120s -w json`;
  const run = (line: string) => promisify(execFile)("etcdctl", `${flags} ${line}`.split(" "));
  const remove = async (keys: string): Promise<void> => {
    const { stdout } = await run(`del ${keys}`);
    await run(`compact ${/"revision":(\d+)/.exec(stdout)?.[1]}`).catch((error: Error) =>
      assert.match(error.message, /has been compacted/),
    );
  };
  if (valueBytes > 100) return await remove("--prefix old/");
  const asAdvised = async (first: number, end: number): Promise<void> => {
    const refusal = await remove(`old/${first} old/${end}`).catch((error: Error) => error);
    if (refusal === undefined) return;
    const [, fitting] = /at most ([1-9]\d*) keys/.exec(refusal.message) ?? assert.fail(refusal);
    t.diagnostic(`refused: at most ${fitting} keys at once`);
    await asAdvised(first, first + Number(fitting));
    await asAdvised(first + Number(fitting), end);
  };
  await asAdvised(1_000_000, 2_000_000);
}

async function assertWell(cluster: ProcessCluster, client: Client): Promise<void> {
  for (const node of cluster.nodes) {
    const hasSpace = async (): Promise<void> => {
      const text = String((await ask(node, "/metrics/prometheus")).body);
      assert.match(text.match(/^caucus_disk_.*/gm)?.join() ?? "", /state="(ok|low)"} 1/);
    };
    await eventually(`node ${node.label} has space`, hasSpace, 60_000);
  }
  await eventually("puts are taken", () => client.write("new", "value"));
  for (const { apiAddress, output } of cluster.nodes) {
    assert.doesNotMatch(output, /no space left/i);
    const { entries } = await createClient({ endpoints: [`http://${apiAddress}`] }).list("");
    assert.deepEqual(
      entries.map(({ key }) => key),
      ["kept", "new"],
    );
  }
}

describe("three full disks", { skip: whyNoDisks("ext4") }, () => {
  for (const engine of ["rocksdb", "lmdb"])
    for (const valueBytes of [1_000, 10_000, 100])
      for (const [way, makeRoom] of Object.entries({
        etcdctl: byEtcdctl,
        "the runbook": byRunbook,
      }))
        it(
          `K151: ${engine} with values of ${valueBytes} bytes gets well by ${way}`,
          needs("etcdctl"),
          async (t) => {
            const disks = [1, 2, 3].map(() => new SmallDisk(DISK_MIB));
            for (const disk of disks) t.after(() => disk.remove());
            const dataDirectories = disks.map(({ path }) => path);
            const flags = ["--storage", engine, "--election-timeout-ms", "3000"];
            await withCluster({ size: 3, dataDirectories, flags }, async (cluster) => {
              const node = cluster.node(2);
              const etcdAddress = `127.0.0.1:${(await freePorts(1))[0]}`;
              await node.kill("SIGTERM");
              node.flags = [...node.flags, "--etcd-addr", etcdAddress];
              await node.start();
              const endpoints = cluster.nodes.map(({ apiAddress }) => `http://${apiAddress}`);
              const client = createClient({ endpoints, timeoutMs: 40_000 });
              await client.write("kept", "value");
              t.diagnostic(`${await fill(client, valueBytes)} keys`);
              await makeRoom(node, etcdAddress, valueBytes, t);
              await assertWell(cluster, client);
            });
          },
        );
});
