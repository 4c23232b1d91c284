import assert from "node:assert/strict";
import { test } from "node:test";
import {
  ask,
  type NodeProcess,
  notReadyReasons,
  type ProcessCluster,
  readConsistent,
  readLocal,
  withCluster,
  write,
} from "@caucus/cli/testing";

/** How long a request with the default timeout may take, as documented. */
const PROMISED_MS_MAX = 5_000;
/** Extra time that a busy machine may need to deliver an answer. */
const DELIVERY_MS_MAX = 5_000;

interface Problem {
  readonly code: string;
  readonly detail: string;
  readonly outcome?: string;
}

/** Sends a request and checks that it fails in time, with 503 or 504 and a reason. */
async function fails(node: NodeProcess, path: string, json?: unknown): Promise<Problem> {
  const startedMs = performance.now();
  const { status, body } = await ask(node, path, { json });
  const elapsedMs = performance.now() - startedMs;
  const problem = body as Problem;
  const shown = `${path} on node ${node.label}: ${status} ${JSON.stringify(body)}`;
  assert.ok(status === 503 || status === 504, shown);
  assert.ok(
    elapsedMs <= PROMISED_MS_MAX + DELIVERY_MS_MAX,
    `${shown} after ${Math.round(elapsedMs)} ms`,
  );
  // The last one: this node had sent the write to a leader that was just being killed.
  assert.match(problem.detail, /no leader|quorum|broke before it answered/, shown);
  // The status of a failed write must match its outcome.
  if (json !== undefined) {
    assert.equal(problem.outcome, status === 503 ? "not_applied" : "unknown", shown);
  }
  return problem;
}

const KEYS = Array.from({ length: 20 }, (_, number) => `key-${number}`);

async function losesTwoOfThree(cluster: ProcessCluster, left: NodeProcess): Promise<void> {
  const killed = cluster.nodes.filter((node) => node !== left);
  await Promise.all(killed.map((node) => node.kill("SIGKILL")));
  // Immediately, while an old leader does not yet know that it has lost its quorum …
  await Promise.all([
    fails(left, "/api/write", { key: "first", value: "1" }),
    fails(left, "/api/consistent_read/key-0"),
  ]);
  assert.equal((await readLocal(left, "key-0")).value, "value of key-0");
  // … and once it does.
  assert.match((await notReadyReasons(left)).join(), /no leader is known/);
  const [problem] = await Promise.all([
    fails(left, "/api/write?timeout_ms=1000", { key: "second", value: "2" }),
    fails(left, "/api/consistent_read/key-0?timeout_ms=1000"),
  ]);
  assert.equal(problem.outcome, "not_applied");

  await Promise.all(killed.map((node) => node.start()));
  await cluster.ready();
  for (const node of cluster.nodes) {
    for (const key of KEYS) {
      assert.equal((await readConsistent(node, key)).value, `value of ${key}`);
    }
  }
  // A write reported as not applied must not take effect later.
  assert.equal((await readConsistent(left, "second")).value, null);
  await write(left, "third", "3");
}

test("S0-72, S1-50, S2-05: one of three left: writes and linearizable reads fail within 5 s, local reads answer, nothing is lost", async () => {
  await withCluster({}, async (cluster) => {
    for (const [number, key] of KEYS.entries()) {
      await write(cluster.node((number % 3) + 1), key, `value of ${key}`);
    }
    await losesTwoOfThree(cluster, await cluster.leader());
    const leader = await cluster.leader();
    const follower = cluster.nodes.find((node) => node !== leader) as NodeProcess;
    await losesTwoOfThree(cluster, follower);
  });
});
