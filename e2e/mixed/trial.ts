/** Runs disturbances at once beside bystanders, and then checks what the members have stored. */
import assert from "node:assert/strict";
import { setMaxListeners } from "node:events";
import { cpSync } from "node:fs";
import type { TestContext } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { createSeededRng, nextInteger } from "@caucus/base";
import { eventually } from "@caucus/base/testing";
import { ask, metric, runCommand } from "@caucus/cli/testing";
import { APIS, Connection, PREFIX } from "./apis.ts";
import { Bystander } from "./bystander.ts";
import { backUp, DISTURBANCES, fill, revisionAt } from "./disturbances.ts";
import { type Scene, type SetUp, startScene } from "./scene.ts";

/** Two or three different ones. The first takes turns, so that a few seeds in a row have them all. */
export function chooseDisturbances(seed: number, among: readonly string[]): string[] {
  const rng = createSeededRng(seed);
  const left = [...among];
  const chosen = left.splice(seed % left.length, 1);
  for (let more = 1 + nextInteger(rng, 2); more > 0; more--)
    chosen.push(...left.splice(nextInteger(rng, left.length), 1));
  return chosen;
}

/** The seed chooses the set-up except for what is `fixed`, and where and when each disturbance begins. */
export async function runTrial(
  t: TestContext,
  seed: number,
  names: readonly string[],
  fixed: Partial<SetUp> = {},
): Promise<void> {
  const rng = createSeededRng(seed);
  const oneOf = <Value>(...values: Value[]) => values[nextInteger(rng, values.length)] as Value;
  // Values above 1 KiB are stored apart, and from 2,048 changes on, an entry's history is written ahead.
  const [keys, valueBytes] = oneOf([500, 10_000], [500, 100], [10_000, 1_000], [20_000, 100]);
  const setUp = {
    hasSecret: oneOf(true, false) || names.includes("change of rights"),
    hasAgent: oneOf(true, false),
    agentFlags: seed % 2 === 0 ? ["--no-gossip"] : [],
    hasSmallDisks: names.includes("full disk"),
    engine: oneOf("rocksdb", "lmdb"),
    ...({ keys, valueBytes } as Pick<SetUp, "keys" | "valueBytes">),
    burstRanges: 60,
    ...fixed,
  };
  t.diagnostic(JSON.stringify(setUp));
  const scene = await startScene(t, setUp);
  const { agents, members } = scene.cluster;
  const ending = new AbortController();
  setMaxListeners(0, ending.signal);
  try {
    const bystanders = bystandersOf(scene, ending.signal);
    // Bystanders slow the filling down, but on full disks they would get no leases.
    if (!setUp.hasSmallDisks) await fill(scene, setUp.keys);
    const revision = await revisionAt(members.node(1));
    await Promise.all(bystanders.map((each) => each.start(revision)));
    // N187: a pause can use up the time that a compaction gives a watch which still reads old events.
    for (const node of members.nodes)
      await eventually(
        "the watches are up to date",
        async () => (await metric(node, "caucus_watches_behind")) === 0,
      );
    if (setUp.hasSmallDisks) await fill(scene, Number.POSITIVE_INFINITY);
    const first = nextInteger(rng, 3);
    const running = names.map(async (name, at) => {
      const disturb = DISTURBANCES[name] ?? assert.fail(name);
      await sleep(nextInteger(rng, 500));
      await disturb(scene, members.node(1 + ((first + at) % 3)));
    });
    // No disturbance may still start a process when a failure is cleaned up.
    await Promise.allSettled(running);
    await Promise.all(running);
    await Promise.all(bystanders.map((each) => each.finish()));
    ending.abort();
    t.diagnostic(
      `the longest gap between renewals or local reads: ${Math.round(scene.longestGapMs)} ms`,
    );
    if (scene.burst.rounds > 0)
      t.diagnostic(
        `the burst's rounds: ${scene.burst.rounds.toFixed(1)}, at most ${scene.longestGapRounds.toFixed(1)} in one gap`,
      );
    assert.equal(scene.violations.size, 0, [...scene.violations].join("\n"));
    await checkHashes(scene);
    await checkCopies(scene);
  } catch (thrown) {
    members.keepOnFailure("acknowledged", () => scene.acknowledged);
    members.keepOnFailure("violations", () => scene.violations);
    members.keepOnFailure("agents", () => agents.flatMap(({ output }) => output.split("\n")));
    members.reportFailure();
    throw thrown;
  } finally {
    ending.abort();
  }
}

function bystandersOf(scene: Scene, signal: AbortSignal): Bystander[] {
  const { agents, members } = scene.cluster;
  return [...members.nodes, ...agents].flatMap((process, position) =>
    Object.entries(APIS).flatMap(([kind, api]) => {
      const port = kind === "etcd" ? scene.etcdPorts[position] : process;
      if (port === undefined) return [];
      const node = "label" in process ? `node-${process.label}` : process.name;
      const at = new Connection(port, scene.token, signal);
      return new Bystander(scene, { name: `${kind}-at-${node}`, node, api, at }, signal);
    }),
  );
}

async function checkHashes({ etcdPorts }: Scene): Promise<void> {
  await eventually("the members' hashes agree", async () => {
    const hashes = etcdPorts.map(async (port) => {
      const { body } = await ask(port, "/v3/maintenance/hashkv", { json: {}, limitMs: 180_000 });
      return Object(body).hash ?? assert.fail(JSON.stringify(body));
    });
    assert.equal(new Set(await Promise.all(hashes)).size, 1);
  });
}

/** Starts one new cluster from the backup, and one from the directory of a killed member. */
async function checkCopies(scene: Scene): Promise<void> {
  const { acknowledged, backupFile, cluster, engine } = scene;
  const { members } = cluster;
  const stdin = Buffer.from("acknowledged writes may be lost\n");
  if (scene.backedUp === undefined) await backUp(scene);
  await Promise.all([...members.running, ...cluster.agents].map((node) => node.kill()));
  for (const [command, due = []] of [
    [["restore", backupFile, "--id", "1", "--storage", engine], scene.backedUp],
    [["recover", "--unsafe"], acknowledged],
  ] as const) {
    const node = await members.add({ label: 1, flags: [] });
    if (command[0] === "recover")
      cpSync(members.node(1).dataDirectory, node.dataDirectory, { recursive: true });
    const { code, err } = await runCommand([...command, "--data-dir", node.dataDirectory], {
      stdin,
    });
    assert.equal(code, 0, err);
    await node.start();
    // The copy's registry misses the other nodes, and may warn of that for five minutes.
    await eventually("the copy is ready", async () => {
      assert.equal((await ask(node, "/readyz")).status, 200);
    });
    const stored = new Set((await ask(node, `/v1/kv/${PREFIX}?keys`)).body as string[]);
    assert.deepEqual(
      due.filter((key) => !stored.has(key)),
      [],
      `${command[0]} has lost keys`,
    );
    await node.kill();
  }
}
