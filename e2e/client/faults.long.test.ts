/** One client with a watch, a mirror, a lease, a lock, a waiter and a session, while its node fails. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { cp, rm } from "node:fs/promises";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { eventually } from "@caucus/base/testing";
import {
  endpointsOf,
  FAULTY_MACHINES,
  type NodeProcess,
  type ProcessCluster,
  setFaults,
  waitersAre,
  withCluster,
} from "@caucus/cli/testing";
import { CaucusError, type Client, createClient } from "@caucus/client";

type Fault = (cluster: ProcessCluster, used: NodeProcess) => Promise<unknown>;

/** Writes 1, 2, 3, … to one key, so that each value must equal the version of the key. */
class Program {
  readonly stopping = new AbortController();
  /** How each part has ended, and when. */
  readonly ends = new Map<string, { readonly code: string; readonly atMs: number }>();
  /** The latest value that each part has seen, and its longest time without one. */
  readonly seen = new Map<string, { value: number; atMs: number; gapMs: number }>();
  waiterToken = 0;

  async start(client: Client, ttlMs: number): Promise<void> {
    const { signal } = this.stopping;
    const ended = async (of: AbortSignal): Promise<never> =>
      once(of, "abort").then(() => Promise.reject(of.reason));
    const session = await client.session({ signal });
    const mirror = await client.mirror("n", {
      signal,
      onChange: () => this.#saw("mirror", Number(mirror.get("n"))),
    });
    const lease = await client.lease({ ttlMs, signal });
    this.#run("mirror", () => ended(mirror.signal));
    this.#run("lease", () => ended(lease.signal));
    this.#run("lock", () => client.lock("l", (held) => ended(held.signal), { ttlMs, signal }));
    await eventually("the lock", async () => (await client.showLock("l")).holder !== undefined);
    this.#run("waiter", async () => {
      this.waiterToken = await client.lock("l", ({ token }) => token, { ttlMs });
    });
    await waitersAre(client, "l", 1);
    this.#run("watch", async () => {
      for await (const change of client.watch("n", { from: 1, signal })) {
        assert.ok(change.type === "put" && change.value === `${change.version}`);
        this.#saw("watch", change.version);
      }
    });
    this.#run("session", async () => {
      for (let value = 1; ; value++) {
        await session.write("n", `${value}`, { timeoutMs: 2 * ttlMs });
        this.#saw("session", value);
      }
    });
  }

  /** Resolves once all have seen a hundred more writes. */
  async progress(): Promise<void> {
    const wanted = (this.seen.get("session")?.value ?? 0) + 100;
    await eventually(
      "progress",
      () =>
        this.ends.size > 0 ||
        [...this.seen.values()].filter(({ value }) => value >= wanted).length === 3,
    );
    assert.deepEqual([...this.ends], []);
  }

  #saw(part: string, value: number): void {
    const atMs = performance.now();
    const last = this.seen.get(part) ?? { value: 0, atMs, gapMs: 0 };
    assert.equal(value, last.value + 1);
    this.seen.set(part, { value, atMs, gapMs: Math.max(last.gapMs, atMs - last.atMs) });
  }

  #run(part: string, work: () => Promise<unknown>): void {
    const end = (code: string): unknown => this.ends.set(part, { code, atMs: performance.now() });
    work().then(
      () => end("done"),
      (error) => end(error instanceof CaucusError ? error.code : `${error}`),
    );
  }
}

const SURVIVED: Readonly<Record<string, Fault>> = {
  "kill -9": (_, used) => used.kill(),
  SIGSTOP: async (_, used) => used.signal("SIGSTOP"),
  "cut peer links": (_, used) => setFaults(used, { isCutOff: true }),
  async "a rolling restart"(cluster) {
    for (const node of cluster.nodes) {
      await node.kill("SIGTERM");
      await node.start();
      await cluster.ready();
    }
  },
};

for (const [name, fault] of Object.entries(SURVIVED)) {
  test(`nothing is lost, doubled or released by ${name} of the node in use, which leads`, (t) =>
    withCluster(FAULTY_MACHINES, async (cluster) => {
      const used = await cluster.leader();
      const program = new Program();
      t.after(() => program.stopping.abort());
      await program.start(createClient({ endpoints: endpointsOf(used, ...cluster.nodes) }), 10_000);
      await program.progress();
      await fault(cluster, used);
      // Whatever is not renewed ends within this time.
      await sleep(13_000);
      await program.progress();
      program.stopping.abort();
      await eventually("all have ended", () => program.ends.size === 6);
      assert.deepEqual([program.ends.get("lock")?.code, program.waiterToken], ["aborted", 3]);
      t.diagnostic(
        [...program.seen]
          .map(
            ([part, { gapMs, value }]) => `${part}: ${value} changes, gap ${gapMs.toFixed(0)} ms`,
          )
          .join("; "),
      );
    }));
}

async function whileDown(
  cluster: ProcessCluster,
  change: (directory: string) => Promise<void>,
): Promise<void> {
  await Promise.all(cluster.nodes.map((node) => node.kill()));
  for (const { dataDirectory } of cluster.nodes) await change(dataDirectory);
  await Promise.all(cluster.nodes.map((node) => node.start()));
  await cluster.ready();
}

for (const name of ["an empty", "a restored"]) {
  test(`${name} cluster at the same addresses ends everything with an error`, (t) =>
    withCluster({}, async (cluster) => {
      const recursive = { recursive: true };
      await whileDown(cluster, (directory) => cp(directory, `${directory}.copy`, recursive));
      const program = new Program();
      t.after(() => program.stopping.abort());
      await program.start(createClient({ endpoints: endpointsOf(...cluster.nodes) }), 30_000);
      await program.progress();
      await whileDown(cluster, async (directory) => {
        await rm(directory, recursive);
        if (name === "a restored") await cp(`${directory}.copy`, directory, recursive);
      });
      const readyMs = performance.now();
      await eventually("all have ended", () => program.ends.size === 6);
      t.diagnostic(
        [...program.ends]
          .map(
            ([part, { atMs, code }]) => `${part}: ${code} after ${(atMs - readyMs).toFixed(0)} ms`,
          )
          .join("; "),
      );
      // Which of the two it is depends on whether the write or a watch is answered first.
      const session = program.ends.get("session")?.code;
      assert.match(`${session}`, /^(wrong_cluster|session_expired)$/);
      assert.deepEqual(
        Object.fromEntries([...program.ends].map(([part, { code }]) => [part, code])),
        {
          ...{ watch: "wrong_cluster", mirror: "wrong_cluster", waiter: "wrong_cluster" },
          ...{ lease: "lease_lost", lock: "lock_lost" },
          session,
        },
      );
    }));
}
