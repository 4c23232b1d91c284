/** Large deletions on real processes that are killed, hang and fall behind, and the copies that are taken meanwhile. */
import assert from "node:assert/strict";
import { cpSync, existsSync } from "node:fs";
import { open } from "node:fs/promises";
import { test } from "node:test";
import { eventually, needs, sampled } from "@caucus/base/testing";
import {
  ask,
  metric,
  type NodeProcess,
  type ProcessCluster,
  runCommand,
} from "@caucus/cli/testing";
import { EtcdDatabase } from "@caucus/etcd";
import { revisionAt } from "../../mixed/disturbances.ts";
import { run } from "../../testing/programs.ts";
import {
  type DeletingCluster,
  FILLED_VALUE,
  fill,
  keyOf,
  OPEN_REVISION,
  startDeleting,
} from "./deleting-cluster.ts";
import { BYSTANDER, checkAnswers, OLD, RecordingClients } from "./recording-clients.ts";

const KEYS = 5_000;
const LOG_ENTRIES = 100;
const COMPACTION = [`--compaction-entries=${LOG_ENTRIES}`, "--compaction-keep-entries=20"];

interface Scene extends DeletingCluster {
  readonly members: ProcessCluster;
  readonly clients: RecordingClients;
  readonly leader: NodeProcess;
  /** Of the two followers, this one has received the deletion's request. */
  readonly caller: NodeProcess;
  readonly follower: NodeProcess;
}

/** Each begins while a deletion is held open, releases that, and leaves all members running. */
const FAULTS: Readonly<Record<string, (scene: Scene) => Promise<void>>> = {
  async "the leader is killed"({ clients, leader, release, step }) {
    await leader.kill();
    await clients.progress(20);
    await step();
    release();
    await leader.start();
  },
  async "the leader hangs, and wakes with slices to propose"({
    clients,
    follower,
    leader,
    members,
    release,
    step,
  }) {
    leader.signal("SIGSTOP");
    await clients.progress(20);
    await step(members.nodes.filter((node) => node !== leader));
    release();
    leader.signal("SIGCONT");
    await follower.kill();
    await follower.start();
  },
  async "a member gets it in a snapshot, and ends it as the leader"(scene) {
    const { clients, follower, members, release, step } = scene;
    await eventually(
      "a snapshot is installed",
      async () => {
        await follower.kill();
        await clients.progress(2 * LOG_ENTRIES);
        await step();
        await follower.start();
        await step();
        return (await metric(follower, "caucus_raft_snapshots_installed_total")) > 0;
      },
      300_000,
    );
    await eventually("it leads", async () => {
      await ask(follower, "/api/transfer-leadership", { json: { node_id: follower.label } });
      return (await members.leader()) === follower;
    });
    release();
  },
  async "all are killed between slices"({ clients, members, release }) {
    release();
    await clients.progress(3);
    await Promise.all(members.nodes.map((node) => node.kill()));
    await Promise.all(members.nodes.map((node) => node.start()));
  },
  "copies are taken": takeCopies,
};

async function caucus(...words: readonly string[]): Promise<string> {
  const stdin = Buffer.from("acknowledged writes may be lost\n");
  const { code, err, out } = await runCommand(words, { stdin });
  assert.equal(code, 0, `${words.join(" ")}: ${err}`);
  return out;
}

type Entries = readonly { readonly key: string; readonly value: string }[];

async function exported(...flags: readonly string[]): Promise<Entries> {
  const lines = (await caucus("export", "--timeout-ms=60000", ...flags)).split("\n");
  return lines.slice(0, -1).map((line) => JSON.parse(line));
}

async function inEtcdFile(path: string): Promise<Entries> {
  await using file = await open(path);
  const entries = [];
  for await (const batch of (await EtcdDatabase.open(file, new AbortController().signal)).history())
    for (const { key, record } of batch)
      entries.push({ key: `${Buffer.from(key)}`, value: `${Buffer.from(record?.value ?? [])}` });
  return entries;
}

/** For a copy that was taken after the deletion's revision. */
function assertDeleted(name: string, entries: Entries): void {
  assert.equal(entries.filter(({ value }) => value === FILLED_VALUE).length, 0, name);
  assert.ok(
    entries.some(({ key }) => key === BYSTANDER),
    name,
  );
}

/** The local backup and the directory have the open deletion. The other copies are asked for while it is open. */
async function takeCopies(scene: Scene): Promise<void> {
  const { caller, etcdOf, follower, leader, pathOf, release } = scene;
  // A node makes only two backups at once.
  const at = ({ apiAddress }: NodeProcess): string => `--endpoint=${apiAddress}`;
  const waiting = Promise.all([
    exported(at(caller)),
    caucus("backup", pathOf("backup"), at(caller)),
    caucus(
      "export",
      "--etcd-snapshot",
      pathOf("live.db"),
      "--accept-losses=later-writes",
      at(leader),
    ),
    run("etcdctl", `--endpoints=${etcdOf(leader).apiAddress}`, "snapshot", "save", pathOf("saved")),
  ]);
  waiting.catch(() => {});
  await caucus("backup", "--local", pathOf("local"), at(follower), "--timeout-ms=60000");
  await follower.kill();
  cpSync(follower.dataDirectory, pathOf(`survivor-${follower.label}`), { recursive: true });
  release();
  await follower.start();
  assertDeleted("the export", (await waiting)[0]);
}

async function checkCopies({ cluster, pathOf }: DeletingCluster, revision: number): Promise<void> {
  const { members } = cluster;
  const local = `--backup=${pathOf("local")}`;
  for (const name of ["backup", "saved", "local"])
    assertDeleted(name, await exported(`--backup=${pathOf(name)}`));
  const before = await exported(local, `--prefix=${OLD}`, `--revision=${revision - 1}`);
  assert.equal(before.length, KEYS);
  await caucus("export", local, "--etcd-snapshot", pathOf("local.db"));
  for (const name of ["live.db", "local.db"]) assertDeleted(name, await inEtcdFile(pathOf(name)));
  const engine = members.node(1).flags.find((flag) => flag.startsWith("--storage=")) ?? "";
  const { label } =
    members.nodes.find((node) => existsSync(pathOf(`survivor-${node.label}`))) ?? assert.fail();
  await caucus(
    "restore",
    pathOf("local"),
    engine,
    `--id=${label}`,
    `--data-dir=${pathOf("restored")}`,
  );
  await caucus("recover", "--unsafe", `--data-dir=${pathOf(`survivor-${label}`)}`);
  for (const name of ["restored", `survivor-${label}`]) {
    const node = await members.add({ label, flags: [], dataDirectory: pathOf(name) });
    await node.start();
    await members.ready([node]);
    assertDeleted(name, await exported(`--endpoint=${node.apiAddress}`));
  }
}

/** Fills the range, and deletes it under the fault. Returns the deletion's revision. */
async function strike(
  deleting: DeletingCluster,
  clients: RecordingClients,
  fault: (scene: Scene) => Promise<void>,
): Promise<number> {
  const { members } = deleting.cluster;
  await eventually("the range is filled", () => fill(members.node(1), OLD, KEYS));
  const leader = await members.leader();
  const [caller, follower] = members.nodes.filter((node) => node !== leader) as [
    NodeProcess,
    NodeProcess,
  ];
  deleting.hold();
  // The fault may take the answer away.
  const answered = clients.perform(caller, "delete", OLD).catch(() => {});
  const revision = await deleting.step();
  await clients.progress(20);
  await fault({ ...deleting, members, clients, leader, caller, follower });
  for (const node of members.nodes) {
    await revisionAt(node);
    await eventually("the deletion ends", async () => (await metric(node, OPEN_REVISION)) === 0);
  }
  await answered;
  await clients.reach(revision);
  return revision;
}

for (const engine of sampled(["rocksdb", "lmdb"]))
  test(
    `N352 N355 N356: under faults, histories, watches and copies have all of a large deletion or none, on ${engine}`,
    needs(engine, "etcdctl"),
    async (t) => {
      await using deleting = await startDeleting({ flags: [`--storage=${engine}`, ...COMPACTION] });
      const { members } = deleting.cluster;
      const keys = [0, 300, KEYS / 2, KEYS - 1].map((place) => keyOf(OLD, place));
      const clients = new RecordingClients(members.nodes, deleting.etcdOf(members.node(1)), keys);
      members.keepOnFailure("history", () => clients.operations);
      try {
        const deletions: number[] = [];
        for (const [name, fault] of Object.entries(FAULTS)) {
          const beganMs = performance.now();
          deletions.push(await strike(deleting, clients, fault));
          t.diagnostic(`${name}: ${Math.round(performance.now() - beganMs)} ms`);
        }
        await clients.progress(20);
        const last = await revisionAt(members.node(1));
        await clients.reach(last);
        await clients.stop();
        const [revisions = [], ...others] = clients.watched.map((all) => all.slice(0, last + 1));
        for (const other of others)
          assert.ok(other.join(";") === revisions.join(";"), "watches differ");
        const answers = checkAnswers(clients.operations, revisions);
        t.diagnostic(
          `${answers} answers of ${clients.operations.length} requests, ${last} revisions`,
        );
        assert.deepEqual(
          [...revisions.keys()].filter((revision) => revisions[revision]?.[0]?.length === 1),
          deletions,
        );
        await Promise.all(members.running.map((node) => node.kill()));
        await checkCopies(deleting, deletions.at(-1) ?? 0);
      } catch (thrown) {
        members.reportFailure();
        throw thrown;
      } finally {
        await clients.stop();
      }
    },
  );
