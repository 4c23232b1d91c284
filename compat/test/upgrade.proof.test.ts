/** An upgrade from a real build of the last release, which is made from this repository's history. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { pathToFileURL } from "node:url";
import { eventually } from "@caucus/base/testing";
import {
  ask,
  buildRelease,
  clusterView,
  type Endpoint,
  LAST_RELEASE,
  type ProcessCluster,
  programOf,
  whyMissing,
  withCluster,
} from "@caucus/cli/testing";
import { type Client, createClient } from "@caucus/client";
import { KNOWN_STATE_LEVEL } from "@caucus/kv";
import { ROOT, run } from "../src/releases.ts";
import {
  assertDeletesRange,
  assertRegistryIsWhole,
  registerChecked,
  replace,
  startAgent,
} from "./upgrade-steps.ts";

const { version } = LAST_RELEASE;
const skip = await whyMissing(LAST_RELEASE);

test(`N260: a rolling upgrade from ${version}, first rolled back by all, fails no request`, {
  skip,
}, async (t) => {
  const old = await buildRelease(t, LAST_RELEASE);
  const oldClient = await import(
    pathToFileURL(join(old, "packages/client/dist/src/index.js")).href
  );
  const [before, now] = [programOf(old), programOf(ROOT)];

  await withCluster({ program: before }, async (cluster) => {
    const endpoints = cluster.nodes.map(({ apiAddress }) => `http://${apiAddress}`);
    const agent = await startAgent(t, cluster, "new", now);
    const oldAgent = await startAgent(t, cluster, "old", before);
    for (const each of [agent, oldAgent]) await registerChecked(each);
    const askConsul = async ({ apiAddress }: Endpoint, path: string) =>
      (await fetch(`http://${apiAddress}/v1/${path}`, { method: "PUT" })).text();
    // The session must outlast every restart and change of leader.
    const { ID } = JSON.parse(await askConsul(oldAgent, "session/create"));
    const loads = [oldClient.createClient as typeof createClient, createClient].map(
      (create, number) => new Load(create({ endpoints, timeoutMs: 20_000 }), `load-${number}/`),
    );
    const { state_level: oldLevel } = await clusterView(cluster.node(1));
    // Without a new level, the way back must need no hold.
    const hold = oldLevel < KNOWN_STATE_LEVEL ? oldLevel : undefined;
    try {
      for (const [step, label] of [1, 2, 3, 2, 1, 3, 1, 2, 3].entries()) {
        // All go forward, then back, and then forward for good.
        const [program, heldLevel] = step < 3 ? [now, hold] : [step < 6 ? before : now];
        await replace(cluster, label, program, heldLevel);
        await Promise.all(loads.map((load) => load.goesOn()));
        // So that each build leads the other one, too.
        await ask(cluster.node(label), "/api/transfer-leadership", { json: { node_id: label } });
        assert.equal((await cluster.leader()).label, label);
        await assertRegistryIsWhole([agent, oldAgent]);
        for (const node of [cluster.node(label), agent, oldAgent])
          assert.equal(await askConsul(node, `kv/held?acquire=${ID}`), "true");
        await Promise.all(loads.map((load) => load.goesOn()));
        await assertDeletesRange(oldAgent, `range-${step}/`);
        if (step === 0) await assertNamesOldAgent(cluster.node(2));
        if (step === 2) await assertIsHeld(cluster, oldLevel, old);
      }
      await eventually("the state level has risen", async () => {
        for (const node of cluster.nodes)
          assert.equal((await clusterView(node)).state_level, KNOWN_STATE_LEVEL);
      });
      await assertDeletesRange(oldAgent, "range/");
      await assertNamesOldAgent(cluster.node(1));
      for (const each of [agent, oldAgent]) await registerChecked(each, "later");
      await assertRegistryIsWhole([agent, oldAgent, ...cluster.nodes], "later");
      assert.equal(await askConsul(agent, `kv/held?acquire=${ID}`), "true");
      assert.equal(
        (await ask(oldAgent, "/api/write", { json: { key: "k", value: "v" } })).status,
        200,
      );
      await Promise.all(loads.map((load) => load.goesOn()));
    } finally {
      await Promise.all(loads.map((load) => load.end()));
    }
    t.diagnostic(
      `${loads.map(({ rounds }) => rounds).join(" and ")} rounds of the old and the new client`,
    );
    await eventually("all hold the same", async () => {
      const lists = await Promise.all(
        cluster.nodes.map((node) => ask(node, "/api/kv?consistency=local")),
      );
      for (const list of lists) assert.deepEqual(list, { status: 200, body: lists[0]?.body });
    });
    if (hold !== undefined) await assertIsTooLate(cluster, before);
  });
});

/** The doctor of this build must name it, whichever release the member that it asks runs. */
async function assertNamesOldAgent({ apiAddress }: Endpoint): Promise<void> {
  // Under this load, the doctor may also find a slow disk, and exit with 15.
  const doctor = run(process.execPath, [programOf(ROOT), "doctor", "--endpoint", apiAddress]);
  assert.match(
    await doctor.catch(({ stdout }) => stdout),
    new RegExp(`the agent old runs ${version}`),
  );
}

/** All members run this build. The release in the folder `old` must be able to restore their backup. */
async function assertIsHeld(cluster: ProcessCluster, level: number, old: string): Promise<void> {
  const { apiAddress, dataDirectory } = cluster.node(1);
  const [file, endpoint] = [`${dataDirectory}.backup`, `--endpoint=${apiAddress}`];
  await run(process.execPath, [programOf(ROOT), "backup", file, endpoint]);
  await run(process.execPath, [programOf(old), "backup", "verify", "--deep", file]);
  for (const node of cluster.nodes) assert.equal((await clusterView(node)).state_level, level);
}

async function assertIsTooLate(cluster: ProcessCluster, before: string): Promise<void> {
  const { apiAddress, dataDirectory } = cluster.node(1);
  await cluster.node(1).kill();
  const tooLate = [before, "node", "--id=1", "--data-dir", dataDirectory, "--listen", apiAddress];
  // docs/operating/upgrades.md names these codes.
  await assert.rejects(
    run(process.execPath, tooLate, { timeout: 60_000 }),
    ({ code }) => code === 4 || code === 5,
  );
}

/** Counts up in a session while it holds a lock, and follows the count with a watch. */
class Load {
  rounds = 0;
  #isOver = false;
  #failure: unknown;
  readonly #running: Promise<void>;

  constructor(client: Client, prefix: string) {
    this.#running = this.#run(client, prefix).catch((error) => {
      this.#failure = error;
    });
  }

  /** Resolves after sixty more rounds. */
  async goesOn(): Promise<void> {
    const goal = this.rounds + 60;
    await eventually("the load goes on", () => this.rounds >= goal || this.#failure !== undefined);
    assert.ifError(this.#failure);
  }

  async end(): Promise<void> {
    this.#isOver = true;
    await this.#running;
    assert.ifError(this.#failure);
  }

  async #run(client: Client, prefix: string): Promise<void> {
    const key = `${prefix}count`;
    const session = await client.session();
    const { revision } = await session.write(key, "0");
    await client.lock(`${prefix}lock`, async (lock) => {
      for await (const change of client.watch(key, { from: revision })) {
        assert.equal(change.type === "put" && change.value, String(this.rounds));
        assert.equal((await client.get(key))?.version, this.rounds + 1);
        if (this.#isOver) break;
        await session.write(key, String(++this.rounds), { lock });
      }
    });
    await session.close();
  }
}
