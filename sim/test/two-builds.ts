/**
 * An upgrade as operators do it, with real processes. The next build knows one more state level. At
 * that level, every command that writes raises the revision by two, and get-and-set is new.
 */
import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { eventually } from "@caucus/base/testing";
import {
  ask,
  CAUCUS_BIN,
  type NodeProcess,
  type ProcessCluster,
  withCluster,
} from "@caucus/cli/testing";
import { createClient } from "@caucus/client";
import { KNOWN_STATE_LEVEL, readAppliedPosition } from "@caucus/kv";
import { openStorage } from "@caucus/storage";
import { type Mutant, mutant, patchesOf } from "../src/kernel/mutant.ts";
import { nodeOptionsOf, UNBUNDLED_COMMAND } from "../src/run/patched-sources.ts";

const CLIENTS = 4;

const patch = patchesOf("kv");

export interface TwoBuilds {
  /** What determines how much a write raises the revision in the next build. */
  readonly meaning: "state" | "build";
  readonly log: (line: string) => void;
}

export interface Upgraded {
  /** Number of requests by the typed client, and the messages of those that failed. */
  readonly requests: number;
  readonly failures: readonly string[];
  /** SHA-256 of each node's state. */
  readonly states: ReadonlySet<string>;
}

/** What the next build changes. `meaning` is that of {@link TwoBuilds}. */
export function nextBuild(meaning: TwoBuilds["meaning"]): Mutant {
  const level = KNOWN_STATE_LEVEL + 1;
  const isNew = meaning === "state" ? `counters.level >= ${level}` : "true";
  return mutant(
    `the next build, which goes by the ${meaning}`,
    patch("model/state-level", `LEVEL = ${KNOWN_STATE_LEVEL};`, `LEVEL = ${level};`),
    patch(
      "core/keys/key-changes",
      "this.#revision = counters.revision + 1;",
      `this.#revision = counters.revision + (${isNew} ? 2 : 1);`,
    ),
    patch(
      "core/command-codec",
      "function formatOf(command: Command): number {",
      `function formatOf(command: Command): number { if (command.kind === "get-and-set") return ${level + 1};`,
    ),
  );
}

/** Upgrades all nodes, after rolling two of them back once. Finally, the state level rises. */
export async function upgradeUnderLoad({ log, meaning }: TwoBuilds): Promise<Upgraded> {
  let upgraded: Upgraded | undefined;
  await withCluster({}, async (cluster) => {
    const load = new TypedLoad(cluster);
    const states = await replaceAll(cluster, nextBuild(meaning), KNOWN_STATE_LEVEL + 1, log)
      .finally(() => load.end())
      .then(() => statesOf(cluster))
      .catch((cause) => {
        throw new Error([cause, ...lastWordsOfStopped(cluster)].join("\n"), { cause });
      });
    upgraded = { requests: load.requests, failures: load.failures, states };
  });
  assert.ok(upgraded !== undefined);
  return upgraded;
}

/** An outvoted member stops at any moment, and whatever waits for it then only times out. */
function lastWordsOfStopped({ nodes }: ProcessCluster): string[] {
  return nodes
    .filter(({ isRunning }) => !isRunning)
    .map(({ label, output }) => `node ${label}: ${output.trimEnd().split("\n").at(-1)}`);
}

async function replaceAll(
  cluster: ProcessCluster,
  next: Mutant,
  level: number,
  log: TwoBuilds["log"],
): Promise<void> {
  const [first, second, third] = cluster.nodes as [NodeProcess, NodeProcess, NodeProcess];
  for (const [node, build] of [
    [first, next],
    [second, next],
    [second, undefined],
    [first, undefined],
    [first, next],
    [second, next],
  ] as const) {
    await replace(cluster, node, build);
    log(`node ${node.label} runs the ${build ? "next" : "present"} build`);
  }
  const early = await getAndSet(first);
  assert.match(early, new RegExp(`rises to ${level} .*node 3 knows only level ${level - 1}`));
  await replace(cluster, third, next);
  await eventually("the state level rises", async () => {
    const levels = await Promise.all(cluster.nodes.map(levelOf));
    assert.deepEqual(levels, [level, level, level]);
  });
  log(`the state level is ${level}`);
  assert.match(await getAndSet(first), /"success":true/);
}

/** Restarts a node with the patches of `build`, or without any. */
export async function replace(
  cluster: ProcessCluster,
  node: NodeProcess,
  build: Mutant | undefined,
): Promise<void> {
  const { code } = await node.kill("SIGTERM");
  assert.equal(code, 0, `node ${node.label} ended with ${code}:\n${node.output}`);
  node.program = build ? UNBUNDLED_COMMAND : CAUCUS_BIN;
  const others = node.nodeOptions.filter((option) => !option.includes("patch-hook"));
  node.nodeOptions = [...others, ...(build ? nodeOptionsOf(build) : [])];
  await node.start();
  await cluster.ready();
}

async function levelOf(node: NodeProcess): Promise<unknown> {
  return await clusterField(node, "state_level");
}

async function getAndSet(node: NodeProcess): Promise<string> {
  const { body } = await ask(node, "/getset", { json: { key: "new", value: "1" } });
  return JSON.stringify(body);
}

async function clusterField(node: NodeProcess, name: string): Promise<unknown> {
  const { body } = await ask(node, "/api/cluster");
  return (body as Readonly<Record<string, unknown>>)[name];
}

/** Reads and writes with the typed client, which knows all nodes. */
class TypedLoad {
  requests = 0;
  readonly failures: string[] = [];
  readonly #clients: readonly Promise<void>[];
  #isOver = false;

  constructor({ nodes }: ProcessCluster) {
    const endpoints = nodes.map(({ apiAddress }) => `http://${apiAddress}`);
    this.#clients = Array.from({ length: CLIENTS }, (_, number) => this.#run(number, endpoints));
  }

  async end(): Promise<void> {
    this.#isOver = true;
    await Promise.all(this.#clients);
  }

  async #run(number: number, endpoints: readonly string[]): Promise<void> {
    const client = createClient({ endpoints, timeoutMs: 10_000 });
    for (let count = 0; !this.#isOver; count++) {
      const key = `${number}-${count % 100}`;
      try {
        await client.write(key, String(count));
        assert.equal((await client.get(key))?.value, String(count));
      } catch (error) {
        // A client that has seen a revision go back fails at once ever after, and would never yield.
        this.failures.push(String(error));
        return;
      }
      this.requests += 2;
    }
  }
}

/**
 * Waits until all nodes have applied the same entries, stops them gracefully, and hashes their
 * states.
 */
export async function statesOf(cluster: ProcessCluster): Promise<ReadonlySet<string>> {
  await eventually("all have applied the same", async () => {
    const indexes = await Promise.all(
      cluster.nodes.map((node) => clusterField(node, "applied_index")),
    );
    assert.equal(new Set(indexes).size, 1, indexes.join());
  });
  const leader = await cluster.leader();
  const followers = cluster.nodes.filter((node) => node !== leader);
  // Without a majority nothing more is committed.
  await Promise.all(followers.map((node) => node.kill("SIGTERM")));
  await leader.kill("SIGTERM");
  return new Set(await Promise.all(cluster.nodes.map(stateOf)));
}

/** Hashes everything except the applied position: the last leader may have added an empty entry. */
async function stateOf({ dataDirectory, label }: NodeProcess): Promise<string> {
  const { close, stateStore } = await openStorage({ directory: dataDirectory, label });
  const snapshot = stateStore.snapshot();
  const hash = createHash("sha256");
  assert.ok(readAppliedPosition(snapshot).index > 0);
  for (let records = snapshot.next(65_536); records.length > 0; records = snapshot.next(65_536)) {
    for (const { key, value } of records) {
      if (Buffer.from(key).toString() === "mapplied") continue;
      hash.update(`${key.length} ${value.length} `).update(key).update(value);
    }
  }
  snapshot.close();
  await close();
  return hash.digest("hex");
}
