/** Tables of the state that fill with dead entries, on a whole node. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { eventually } from "@caucus/base/testing";
import { type Command, readCounters } from "@caucus/kv";
import { saysWhy, type TestNode, withNodes } from "./test-cluster.ts";

async function fill(
  node: TestNode,
  count: number,
  command: (at: number) => Command,
): Promise<void> {
  const options = { principal: { kind: "root" }, timeoutMs: 30_000 } as const;
  await Promise.all(
    Array.from({ length: count }, (_, at) => node.service.write(command(at), options)),
  );
}

test("N240: a nearly full table drops the tokens that expired first", (context) =>
  withNodes(1, async ([node]) => {
    const storage = node.disk.open();
    const counters = () => readCounters(storage.stateStore);
    // At this level, the table holds only 20,000.
    await node.start({ join: [node.address], stateLevel: 9 }, storage);
    await eventually("the level", () => counters().level === 9);
    const yesterdayMs = Date.now() - 86_400_000;
    await fill(node, 15_001, (at) => ({
      kind: "put-auth-record",
      record: {
        ...{ kind: "token", name: String(at).padStart(16, "0"), label: "job", roles: [] },
        ...{ hash: "0".repeat(64), isInvitation: false, createdAtMs: 1, usedAtMs: 0 },
        expiresAtMs: at < 10 ? yesterdayMs : at < 20 ? Date.now() + 3_540_000 : 0,
      },
    }));
    // N320: the date must have run steadily for as long as the tokens are kept.
    const [now, date] = [performance.now.bind(performance), Date.now];
    context.mock.method(performance, "now", () => now() + 3_600_000);
    context.mock.method(Date, "now", () => date() + 3_600_000);
    await eventually("ten are gone", () => assert.equal(counters().auth.records, 14_991));
    context.mock.restoreAll();
  }));

test("N241: a member warns of its sessions until they expire, even if nobody writes", (context) =>
  withNodes(1, async ([node]) => {
    await node.start({ join: [node.address] });
    await eventually("the level", () => node.service.status().stateLevel >= 12);
    await fill(node, 8_100, () => ({ kind: "open-session" }));
    await saysWhy(node, /the table sessions is over 80% full/);
    const now = performance.now.bind(performance);
    context.mock.method(performance, "now", () => now() + 601_000);
    await eventually("the warning ends", () =>
      assert.deepEqual(node.service.readiness().reasons, []),
    );
  }));
