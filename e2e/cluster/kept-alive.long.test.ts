/** What clients see when real processes forward their writes, hang, and restart. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import {
  type Answer,
  ask,
  KeptAliveClient,
  type NodeProcess,
  type ProcessCluster,
  readConsistent,
  withCluster,
  write,
} from "@caucus/cli/testing";
import { createClient } from "@caucus/client";

const OWN_WRITES = 50;

/** How many clients of each kind: plain HTTP clients, and clients from `@caucus/client`. */
const CLIENTS = 4;

interface Dialect {
  readonly name: string;
  put(client: KeptAliveClient, key: string, value: string): Promise<{ readonly status: number }>;
  /** Reads the value that the node itself holds. */
  get(client: KeptAliveClient, key: string): Promise<unknown>;
}

async function fieldOf(answer: Promise<{ body: unknown }>, name: string): Promise<unknown> {
  return ((await answer).body as Record<string, unknown>)[name];
}

const DIALECTS: readonly Dialect[] = [
  {
    name: "api",
    put: (client, key, value) => client.ask("POST", "/api/write", { key, value }),
    get: (client, key) => fieldOf(client.ask("GET", `/api/read/${key}`), "value"),
  },
  {
    name: "raft-cluster",
    put: (client, key, value) => client.ask("POST", "/set", { key, value }),
    get: (client, key) => fieldOf(client.ask("GET", `/get?key=${key}`), "value"),
  },
  {
    name: "raft-key-value",
    put: (client, key, value) => client.ask("POST", "/write", { Set: { key, value } }),
    get: (client, key) => fieldOf(client.ask("POST", "/read", key), "Ok"),
  },
];

async function readOwnWrites(cluster: ProcessCluster): Promise<void> {
  const leader = await cluster.leader();
  const client = new KeptAliveClient(cluster.nodes.filter((node) => node !== leader));
  for (const { get, name, put } of DIALECTS) {
    let stale = 0;
    for (let at = 0; at < OWN_WRITES; at++) {
      const key = `${name}-${at}`;
      assert.equal((await put(client, key, `${at}`)).status, 200);
      if ((await get(client, key)) !== `${at}`) stale++;
    }
    assert.equal(stale, 0, `${name}: ${stale} of ${OWN_WRITES} local reads are stale`);
  }
  client.close();
}

/** Sends a write with a timeout of `timeoutMs` to `asked` while `stalled` is paused for longer. */
async function writeDuringStall(
  stalled: NodeProcess,
  asked: NodeProcess,
  key: string,
  timeoutMs: number,
): Promise<Answer> {
  stalled.signal("SIGSTOP");
  const path = `/api/write?timeout_ms=${timeoutMs}`;
  const answer = ask(asked, path, { json: { key, value: "late" } });
  await sleep(timeoutMs + 200);
  stalled.signal("SIGCONT");
  return await answer;
}

async function writeTooLate(cluster: ProcessCluster): Promise<void> {
  const leader = await cluster.leader();
  const follower = cluster.nodes.find((node) => node !== leader) as NodeProcess;
  const { body, status } = await writeDuringStall(follower, follower, "late-1", 300);
  assert.equal(status, 503, JSON.stringify(body));
  assert.equal((body as { outcome: string }).outcome, "not_applied");
  // This pause is too short for an election, so the leader still leads and finds the write in its
  // socket.
  await writeDuringStall(leader, follower, "late-2", 200);
  await write(follower, "after", "1");
  for (const key of ["late-1", "late-2"]) {
    assert.equal((await readConsistent(leader, key)).value, null, `${key} was executed`);
  }
}

/** Starts clients that write without a pause. The result stops them and returns their failures. */
function writeAllTheTime(cluster: ProcessCluster): () => Promise<readonly string[]> {
  const failures: string[] = [];
  let isOver = false;
  const repeat = async (name: string, put: (key: string) => Promise<unknown>): Promise<void> => {
    for (let at = 0; !isOver; at++) {
      await put(`${name}-${at}`).catch((error: unknown) => failures.push(`${name}: ${error}`));
    }
  };
  const endpoints = cluster.nodes.map(({ apiAddress }) => `http://${apiAddress}`);
  const running: Promise<void>[] = [];
  for (let number = 0; number < CLIENTS; number++) {
    const plain = new KeptAliveClient(cluster.nodes, number);
    const writeOnce = async (key: string): Promise<void> => {
      const { body, status } = await plain.ask("POST", "/api/write?timeout_ms=25000", {
        key,
        value: "1",
      });
      assert.equal(status, 200, JSON.stringify(body));
    };
    running.push(repeat(`plain ${number}`, writeOnce).finally(() => plain.close()));
    const typed = createClient({ endpoints, timeoutMs: 25_000 });
    running.push(repeat(`typed ${number}`, (key) => typed.write(key, "1")));
  }
  return async () => {
    isOver = true;
    await Promise.all(running);
    return failures;
  };
}

test("clients see their own writes, nothing is executed late, no request fails in a restart", async () => {
  await withCluster({ ports: "shared" }, async (cluster) => {
    // N50: after a write through a node, that node's local state contains it.
    await readOwnWrites(cluster);
    // N51: no write begins after its deadline.
    await writeTooLate(cluster);
    // H19: a restart neither cuts off clients nor fails their requests.
    const end = writeAllTheTime(cluster);
    const leader = await cluster.leader();
    assert.equal((await leader.kill("SIGTERM")).code, 0);
    await leader.start();
    await cluster.ready();
    const follower = cluster.nodes.find((node) => node !== leader);
    assert.equal((await follower?.kill("SIGTERM"))?.code, 0);
    assert.deepEqual(await end(), []);
  });
});
