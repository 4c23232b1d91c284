/** Backups of a million keys, and what is left of a cluster, with real processes. */
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { readdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { buffer } from "node:stream/consumers";
import { type TestContext, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { eventually, scaled } from "@caucus/base/testing";
import {
  ask,
  type NodeProcess,
  notReadyReasons,
  runCommand,
  startCaucus,
  withCluster,
} from "@caucus/cli/testing";
import { clientOf } from "@caucus/cli-base/client";
import { type Client, createClient } from "@caucus/client";
import { readBackup } from "@caucus/node";
import { assertDamageIsFound } from "@caucus/node/testing";
import { createSecret, rootCredentials } from "@caucus/security";

const KEYS = 20_000 * scaled(50);
const PATIENT = { ports: "shared", flags: ["--election-timeout-ms=3000"] } as const;

const keyOf = (number: number): string => `key/${String(number).padStart(7, "0")}`;
const clientAt = ({ apiAddress }: NodeProcess): Client =>
  createClient({ endpoints: [`http://${apiAddress}`], timeoutMs: 60_000 });

async function fill(client: Client, from: number, to: number, valueBytes = 100): Promise<void> {
  for (let first = from; first < to; first += 1_000) {
    const success = Array.from({ length: 1_000 }, (_, more) => ({
      op: "put" as const,
      key: keyOf(first + more),
      value: randomBytes(valueBytes / 2).toString("hex"),
    }));
    await client.transaction({ success }).commit();
  }
}

function residentMiB(pid: number): number {
  try {
    return (
      Number(/VmRSS:\s+(\d+)/.exec(readFileSync(`/proc/${pid}/status`, "utf8"))?.[1] ?? 0) >> 10
    );
  } catch {
    return 0;
  }
}

/** Runs a command, and reports its time and the memory that it and `node` have needed. */
async function measured(
  t: TestContext,
  argv: readonly string[],
  node?: NodeProcess,
): Promise<Record<string, unknown>> {
  // This heap is far too small for all records.
  await using command = startCaucus([...argv, "--json"], {
    NODE_OPTIONS: "--max-old-space-size=96",
  });
  const [beganMs, before] = [performance.now(), residentMiB(node?.pid ?? 0)];
  let [own, ofNode] = [0, 0];
  while (command.end === undefined) {
    own = Math.max(own, residentMiB(command.pid));
    ofNode = Math.max(ofNode, residentMiB(node?.pid ?? 0));
    await sleep(50);
  }
  assert.equal(command.end.code, 0, command.printed());
  t.diagnostic(
    `${argv.join(" ")}: ${Math.round(performance.now() - beganMs)} ms, ${own} MiB${node ? `; the node from ${before} to ${ofNode} MiB` : ""}`,
  );
  return JSON.parse(command.output().out);
}

async function startEmpty(nodes: readonly NodeProcess[]): Promise<void> {
  for (const node of nodes) {
    rmSync(node.dataDirectory, { recursive: true });
    await node.start();
    await eventually(
      "it is ready",
      async () => (await ask(node, "/readyz")).status === 200,
      300_000,
    );
  }
}

test(`${KEYS} keys are backed up under load, and restored to three nodes`, (t) =>
  withCluster(PATIENT, async (cluster) => {
    const leader = await cluster.leader();
    const others = cluster.nodes.filter((node) => node !== leader);
    const [client, follower] = [clientAt(leader), others[0] as NodeProcess];
    const file = join(dirname(leader.dataDirectory), "backup");
    await Promise.all([fill(client, 0, KEYS / 2), fill(client, KEYS / 2, KEYS)]);
    let [writes, isSaved] = [0, false];
    const writers = Array.from({ length: 8 }, async () => {
      while (!isSaved) await client.write(keyOf((++writes * 7_919) % KEYS), "changed");
    });
    const saved = await measured(
      t,
      ["backup", file, "--endpoint", follower.apiAddress],
      follower,
    ).finally(() => {
      isSaved = true;
    });
    await Promise.all(writers);
    t.diagnostic(`${saved["bytes"]} bytes, ${writes} writes meanwhile`);
    assert.deepEqual([saved["keys"], saved["not_compared"] ?? ""], [KEYS, ""]);
    assert.doesNotMatch(follower.output, /has other keys/);
    for (const line of follower.output.match(/a backup is being compared.*/g) ?? [])
      t.diagnostic(line);
    await Promise.all(cluster.nodes.map((node) => node.kill()));
    await measured(t, ["backup", "verify", file]);
    rmSync(leader.dataDirectory, { recursive: true });
    await measured(t, [
      "restore",
      file,
      "--data-dir",
      leader.dataDirectory,
      `--id=${leader.label}`,
    ]);
    await leader.start();
    await startEmpty(others);
    for (const node of cluster.nodes)
      assert.equal((await readBackup(clientAt(node).backup())).digest, saved["digest"]);
  }));

test("N142, N143: damage, a reader that stalls, and a kill of either side fail a backup", () =>
  withCluster({ ...PATIENT, size: 1 }, async (cluster) => {
    const node = cluster.node(1);
    const [client, root] = [clientAt(node), dirname(node.dataDirectory)];
    await fill(client, 0, 10_000);
    await assertDamageIsFound(await buffer(client.backup()));
    await fill(client, 10_000, 50_000, 2_000);
    let pauseMs = 68_000;
    const stalling = readBackup(client.backup(), async () => {
      await sleep(pauseMs);
      pauseMs = 0;
    });
    await assert.rejects(
      stalling,
      /offset \d+: the node gave up, because nothing was read for 60 s/,
    );
    for (const victim of ["command", "node"]) {
      const file = join(root, victim);
      writeFileSync(file, "older");
      await using command = startCaucus(["backup", file, "--endpoint", node.apiAddress]);
      await eventually("a part", () =>
        readdirSync(root).some(
          (name) => name.startsWith(`${victim}.`) && statSync(join(root, name)).size > 0,
        ),
      );
      process.kill(victim === "node" ? node.pid : command.pid, "SIGKILL");
      assert.equal((await command.ended).code, victim === "node" ? 6 : null);
      assert.equal(readFileSync(file, "utf8"), "older");
    }
  }));

test("another member takes over the schedule, and all know of its backups", () =>
  withCluster({ ports: "shared" }, async (cluster) => {
    for (const node of cluster.nodes) {
      await node.kill("SIGTERM");
      node.flags = [
        ...node.flags,
        `--backup-dir=${node.dataDirectory}-backups`,
        "--backup-every-ms=3000",
      ];
      await node.start();
    }
    const makerAt = async (node: NodeProcess): Promise<number> =>
      (await clientAt(node).backupStatus()).nodeId;
    const first = await eventually("a backup", async () =>
      cluster.node(await makerAt(cluster.node(1))),
    );
    rmSync(`${first.dataDirectory}-backups`, { recursive: true });
    writeFileSync(`${first.dataDirectory}-backups`, "");
    for (const node of cluster.nodes) {
      await eventually(
        "another maker",
        async () => ![0, first.label].includes(await makerAt(node)),
      );
    }
  }));

for (const secrets of ["no secret", "the same secret", "a new secret"]) {
  const secured = secrets === "no secret" ? {} : { secret: createSecret() };
  test(`N145, N146: one of three nodes is recovered with ${secrets}, and the others stay out`, () =>
    withCluster({ ports: "shared", ...secured }, async (cluster) => {
      const survivor = await cluster.leader();
      const lost = cluster.nodes.filter((node) => node !== survivor);
      const secretFile = `${cluster.secretFile}-of-survivor`;
      const connect = (): Client =>
        survivor.tls
          ? clientOf({ endpoint: [`https://${survivor.apiAddress}`], secretFile })
          : clientAt(survivor);
      writeFileSync(secretFile, secured.secret?.reveal() ?? "", { mode: 0o600 });
      const oldClient = connect();
      await oldClient.write("k", "acknowledged");
      await Promise.all(cluster.nodes.map((node) => node.kill()));
      const stdin = Buffer.from("acknowledged writes may be lost\n");
      const ran = await runCommand(["recover", "--unsafe", "--data-dir", survivor.dataDirectory], {
        stdin,
      });
      assert.equal(ran.code, 0, ran.err);
      if (secrets === "a new secret") {
        const fresh = createSecret();
        writeFileSync(secretFile, fresh.reveal());
        survivor.flags = survivor.flags.map((flag) =>
          flag === cluster.secretFile ? secretFile : flag,
        );
        survivor.tls = await rootCredentials([fresh]);
      }
      await Promise.all(cluster.nodes.map((node) => node.start()));
      for (const node of cluster.nodes) {
        const sighting = secrets === "a new secret" ? /secret/ : /was restored/;
        await eventually(`node ${node.label} sees the others`, async () =>
          assert.match((await notReadyReasons(node)).join(), sighting),
        );
      }
      await eventually("the client notices", () =>
        assert.rejects(oldClient.get("k"), { code: "wrong_cluster" }),
      );
      assert.equal((await connect().get("k"))?.value, "acknowledged");
      assert.equal((await connect().cluster()).members.length, 1);
      if (secrets === "a new secret") return;
      await Promise.all(lost.map((node) => node.kill()));
      await startEmpty(lost);
      assert.equal((await connect().cluster()).members.length, 3);
    }));
}
