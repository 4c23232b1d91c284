/** What leads back from an upgrade, or from the loss of all disks. */
import assert from "node:assert/strict";
import {
  cpSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { basename, join } from "node:path";
import { test } from "node:test";
import { gzipSync } from "node:zlib";
import { eventually, freePorts } from "@caucus/base/testing";
import { type ChildNode, startNode } from "@caucus/cli";
import { clusterView, runCommand, startCaucus, withCluster } from "@caucus/cli/testing";
import { createClient } from "@caucus/client";
import { KNOWN_STATE_LEVEL } from "@caucus/node";
import { openStorage } from "@caucus/storage";
import { REPOSITORY, temporaryFolder } from "../testing/programs.ts";

const HELD = KNOWN_STATE_LEVEL - 1;
const HOLD = `--hold-state-level=${HELD}`;

async function printed(...argv: readonly string[]): Promise<string> {
  const { code, err, out } = await runCommand(argv);
  return `${code} ${out}${err}`;
}

test("N260 N261: an imported cluster is held, and the last backup before the rise stays", async () => {
  await using folder = await temporaryFolder();
  const [data, backups] = [join(folder.path, "data"), join(folder.path, "backups")];
  const snapshot = join(REPOSITORY, "e2e/etcd/fixtures/3.6.6-bumped.db.gz");
  assert.match(
    await printed("import", snapshot, "--data-dir", data, HOLD),
    /^0 .*history is kept up to 1000000 revisions.*caucus node .* --hold-state-level \d+/s,
  );
  const flags = ["--backup-dir", backups, "--backup-every-ms=1000", "--backup-keep=1", HOLD];
  await withCluster(
    { size: 1, dataDirectories: [data], flags: [...flags, "--insecure"] },
    async (cluster) => {
      const node = cluster.node(1);
      const endpoint = `--endpoint=${node.apiAddress}`;
      const client = createClient({ endpoints: [`http://${node.apiAddress}`] });
      await eventually("a backup", async () => (await client.backupStatus()).file !== "");
      assert.equal((await clusterView(node)).state_level, HELD);
      assert.match(await printed("doctor", endpoint), /warning +versions .*--hold-state-level \d+/);
      assert.match(
        await printed("cluster", "upgrade", "status", endpoint),
        /--hold-state-level \d+/,
      );

      await node.kill("SIGTERM");
      node.flags = node.flags.with(
        node.flags.indexOf(HOLD),
        `--hold-state-level=${KNOWN_STATE_LEVEL}`,
      );
      await node.start();
      await eventually("the rise", async () => (await clusterView(node)).state_level > HELD);
      for (const value of ["1", "2"]) {
        const { revision } = await client.write("k", value);
        await eventually(
          "its backup",
          async () => (await client.backupStatus()).revision === revision,
        );
      }
      await eventually("one backup of each level", async () => {
        const shown = readdirSync(backups).map((name) =>
          printed("backup", "show", join(backups, name)),
        );
        const levels = (await Promise.all(shown)).map((text) =>
          Number(/level (\d+)/.exec(text)?.[1]),
        );
        assert.deepEqual(levels, [HELD, KNOWN_STATE_LEVEL]);
      });

      await node.kill("SIGTERM");
      await setLevel(data, KNOWN_STATE_LEVEL + 1);
      await using old = startCaucus([
        "node",
        "--id=1",
        "--insecure",
        "--data-dir",
        data,
        "--listen",
        node.apiAddress,
      ]);
      assert.match(`${(await old.ended).code} ${old.printed()}`, /^5 .*start a newer build/s);
    },
  );
});

async function setLevel(directory: string, level: number): Promise<void> {
  const storage = await openStorage({ directory, label: 1 });
  const key = Buffer.from("mcounters");
  const value = Uint8Array.from(storage.stateStore.get(key) ?? []).with(0, level);
  storage.stateStore.write([{ key, value }]);
  await storage.close();
}

test("N262 N263: a failing command fails the backups; no empty cluster is created beside them", async () => {
  await using folder = await temporaryFolder();
  const [outage, backups] = [join(folder.path, "outage"), join(folder.path, "backups")];
  const command = `--backup-command=test -s "$BACKUP_FILE" && test ! -e "${outage}"`;
  const flags = ["--backup-dir", backups, "--backup-every-ms=1000", "--backup-keep=1", command];
  await withCluster({ size: 1, flags }, async (cluster) => {
    const node = cluster.node(1);
    const client = createClient({ endpoints: [`http://${node.apiAddress}`] });
    const doctor = (): Promise<string> => printed("doctor", `--endpoint=${node.apiAddress}`);
    await eventually("a backup", async () => (await client.backupStatus()).file !== "");
    writeFileSync(outage, "");
    await eventually("a failure", async () => /code 1/.test((await client.backupStatus()).error));
    assert.match(await doctor(), /^15 .*scheduled backups fail/s);
    const { file } = await client.backupStatus();
    await eventually("the good backup stays beside the newest", () => {
      const [good, ...others] = readdirSync(backups);
      assert.deepEqual([good, others.length], [basename(file), 1]);
    });

    await node.kill("SIGTERM");
    rmSync(outage);
    rmSync(node.dataDirectory, { recursive: true });
    const argv = ["node", "--id=1", "--bootstrap", "--gossip-look-ms=0", ...flags];
    await using refused = startCaucus([
      ...argv,
      `--listen=${node.apiAddress}`,
      `--data-dir=${node.dataDirectory}`,
    ]);
    await eventually("its end", () => refused.end !== undefined);
    assert.match(
      `${refused.end?.code} ${refused.output().err}`,
      /^7 .*no new cluster.*caucus-.*\.backup/,
    );

    // A directory that is mounted later can only be pointed out.
    renameSync(backups, `${backups}.away`);
    await node.start();
    await eventually("a new cluster's backup", () => readdirSync(backups).length > 0);
    cpSync(`${backups}.away`, backups, { recursive: true });
    await eventually("the warning", async () => {
      assert.match(await doctor(), /warning +backup .*an earlier cluster.*\n.*restore caucus-/);
      assert.match(node.output, /backups of an earlier cluster/);
    });

    await node.kill("SIGTERM");
    rmSync(node.dataDirectory, { recursive: true });
    assert.match(await printed("restore", file, "--data-dir", node.dataDirectory), /^0 /);
    const { length } = node.output;
    await node.start();
    await eventually("its first backup", () => /saved a backup/.test(node.output.slice(length)));
    assert.doesNotMatch(await doctor(), /an earlier cluster/);
  });
});

test("N263: backups at any founder stop a new cluster, also one by POST /api/init", async () => {
  await using folder = await temporaryFolder();
  const backups = join(folder.path, "backups");
  mkdirSync(backups);
  writeFileSync(join(backups, `caucus-${"a".repeat(32)}-20260101T000000Z-r5.backup`), "");
  const [one, two] = (await freePorts(2)).map((port) => `127.0.0.1:${port}`);
  const argv = ["node", "--storage=memory", "--bootstrap-expect=2", "--gossip-look-ms=0"];
  const ofTwo = ["--id=2", `--listen=${two}`, `--backup-dir=${backups}`];
  await using second = startCaucus([...argv, ...ofTwo]);
  await second.saw(/listening on/);
  const init = await fetch(`http://${two}/api/init`, { method: "POST" });
  assert.match(`${init.status} ${await init.text()}`, /^409 .*has backups/);
  await using first = startCaucus([...argv, "--id=1", `--listen=${one}`, `--seed=${two}`]);
  await first.saw(/has not promised to join: .*has backups/);
  assert.doesNotMatch(first.printed(), /created the cluster/);
  rmSync(backups, { recursive: true });
  await first.saw(/created the cluster/);
});

test("caucus backup replaces any file but a backup of an unrelated cluster", async () => {
  await using folder = await temporaryFolder();
  const [file, data] = [join(folder.path, "today.backup"), join(folder.path, "restored")];
  const save = (node: ChildNode, to = file) => printed("backup", to, `--endpoint=${node.endpoint}`);
  await using old = await startNode({ storage: "memory" });
  await using empty = await startNode({ storage: "memory" });
  await Promise.all([old.ready(), empty.ready()]);
  await old.client.write("k", "v");
  writeFileSync(file, "no backup");
  for (let round = 0; round < 2; round++) assert.match(await save(old), /^0 /);

  const good = readFileSync(file);
  const others = {
    gzipped: gzipSync(good),
    newer: Buffer.from("caucus-backup-9".padEnd(99, "\n")),
  };
  for (const [name, bytes] of Object.entries({ plain: good, ...others })) {
    const path = join(folder.path, name);
    writeFileSync(path, bytes);
    assert.match(await save(empty, path), /^7 .*(another cluster|newer).*move it away/s, name);
    assert.deepEqual(readFileSync(path), bytes);
  }
  assert.equal(readdirSync(folder.path).length, 4);

  assert.match(await printed("restore", file, "--data-dir", data, "--id=1"), /^0 /);
  await using restored = await startNode({ dataDir: data, diskReserveBytes: 2 ** 24 });
  await restored.ready();
  assert.match(await save(restored), /^0 /);
  assert.match(await save(old), /^7 /);
});
