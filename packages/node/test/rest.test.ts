/** A whole member in virtual time, so that its wake-ups and its reads of the state can be counted. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { openMemoryStorage } from "@caucus/storage";
import { ClusterNode } from "../src/assembly/cluster-node.ts";
import { resolveNodeConfig } from "../src/assembly/node-options.ts";
import { SYSTEM_RUNTIME } from "../src/assembly/start-node.ts";
import type { Runtime } from "../src/runtime/runtime.ts";

class VirtualMember {
  nowMs = 0;
  wakeUps = 0;
  reads = 0;
  readonly node: ClusterNode;
  readonly #timers = new Set<{ dueMs: number; run(): void }>();

  constructor() {
    const runtime: Runtime = {
      ...SYSTEM_RUNTIME,
      clock: { monotonicMs: () => this.nowMs, wallMs: () => 1_800_000_000_000 + this.nowMs },
      repeat: (everyMs, run) => {
        const timer = {
          dueMs: this.nowMs + everyMs,
          run() {
            timer.dueMs += everyMs;
            run();
          },
        };
        this.#timers.add(timer);
        return () => this.#timers.delete(timer);
      },
    };
    const storage = openMemoryStorage({ label: 1 });
    const get = storage.stateStore.get.bind(storage.stateStore);
    storage.stateStore.get = (...args) => {
      this.reads++;
      return get(...args);
    };
    const address = "127.0.0.1:1";
    const options = { label: 1, rpcAddress: address, apiAddress: address };
    this.node = new ClusterNode(
      resolveNodeConfig({ ...options, storage: "memory" }),
      storage,
      runtime,
    );
  }

  /** Fires the timers of the next `ms`, and lets the work of each end before the next. */
  async pass(ms: number): Promise<void> {
    const endMs = this.nowMs + ms;
    for (;;) {
      for (let turn = 0; turn < 10; turn++) await new Promise(setImmediate);
      const [next] = [...this.#timers].sort((one, other) => one.dueMs - other.dueMs);
      this.nowMs = Math.min(endMs, next?.dueMs ?? endMs);
      if (next === undefined || next.dueMs > endMs) return;
      this.wakeUps++;
      next.run();
    }
  }
}

test("N180, R46: a member at rest wakes for little but heartbeats, and still ends a lease in time", async (t) => {
  const member = new VirtualMember();
  const { node } = member;
  t.after(() => Promise.all([node.stop(), member.pass(5_000)]));
  await node.start();
  await Promise.all([node.service.initialize(), member.pass(10_000)]);
  const granting = node.service.write({ kind: "grant-lease", lease: 7n, ttlMs: 15_000 });
  await member.pass(0);
  await granting;
  await member.pass(3_000);

  member.wakeUps = 0;
  member.reads = 0;
  await member.pass(10_000);
  assert.ok(member.wakeUps <= 150, `${member.wakeUps} wake-ups in ten seconds`);
  assert.ok(member.reads <= 150, `${member.reads} reads of the state in ten seconds`);

  const { appliedIndex } = node.service.status();
  await member.pass(2_199);
  assert.equal(node.service.status().appliedIndex, appliedIndex, "its last call takes 200 ms");
  await member.pass(71);
  assert.equal(node.service.status().appliedIndex, appliedIndex + 1);
});
