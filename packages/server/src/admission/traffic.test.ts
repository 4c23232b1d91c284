import assert from "node:assert/strict";
import { test } from "node:test";
import { contextOf, newServer } from "../../test/contexts.ts";
import { HeavyHitters } from "./heavy-hitters.ts";
import { Traffic } from "./traffic.ts";

const server = newServer();

function requestOf(address: string, key?: unknown, sentBytes = 0) {
  return Object.assign(contextOf(server, { address }), { key, sentBytes });
}

test("H240: a million names neither grow the table nor hide a heavy one that comes late", () => {
  const table = new HeavyHitters();
  for (let at = 0; at < 1_000; at++) table.weigh(`old-${at}`, 100 + (at % 7));
  for (let at = 0; at < 1_000_000; at++) {
    table.weigh(`name-${at}`, 1).calls++;
    if (at >= 500_000 && at % 100 === 0) table.weigh("heavy", 1).calls++;
  }
  const rows = table.rows().sort((a, b) => b.calls - a.calls);
  assert.ok(rows.length <= 1_024);
  assert.equal(rows[0]?.name, "heavy");
  assert.ok(rows[0].calls > 4_990);
});

test("H240: many folders hide neither their parent nor one large answer", () => {
  const traffic = new Traffic(0);
  traffic.count(requestOf("10.0.0.1", "big/list/", 80e6), 0, false, 0);
  for (let at = 0; at < 10_000; at++)
    traffic.count(requestOf("10.0.0.2", `jobs/${at}/state`), 0, false, 0);
  const [parent] = traffic.report({ depth: 1, sort: "calls" }, 1_000).prefixes;
  assert.deepEqual([parent?.name, parent?.calls], ["jobs/", 10_000]);
  assert.equal(traffic.report({ depth: 2, sort: "sent" }, 1_000).prefixes[0]?.name, "big/list/");
});

test("a report has the rates of two periods, and watches for as long as they are open", () => {
  const traffic = new Traffic(0);
  const total = (nowMs: number) => traffic.report({ depth: 1, sort: "calls" }, nowMs).total;
  const watch = traffic.openWatch("root", "a/");
  traffic.count(requestOf("10.0.0.1", "a/b", 160), 32, true, 9_000);
  assert.deepEqual(total(16_000), {
    name: "",
    calls: 1 / 16,
    received: 0,
    sent: 10,
    time: 2,
    errors: 1 / 16,
    watches: 1,
  });
  assert.deepEqual([total(20_000).calls, total(20_000).watches], [0, 1]);
  traffic.count(requestOf("10.0.0.1"), 0, false, 21_000);
  watch.close();
  assert.deepEqual(traffic.report({ depth: 1, sort: "calls" }, 45_000).callers, []);
});

test("callers and prefixes have one spelling, and a prefix is always the true beginning of its key", () => {
  for (const [address, key, ...names] of [
    ["::ffff:10.0.0.1", "/registry/pods/default/a", "address:10.0.0.1", "/registry/pods/"],
    ["2001:db8::1", Buffer.from("\ufeffé/b"), "address:2001:db8:0:0::/64", "\ufeffé/"],
    ["10.0.0.1", Buffer.from("a/\xff/b", "latin1"), "address:10.0.0.1", "a/"],
    ["10.0.0.1", `${"x".repeat(200)}/b`, "address:10.0.0.1", ""],
  ] as const) {
    const traffic = new Traffic();
    traffic.count(requestOf(address, key), 0, false);
    const { callers, prefixes } = traffic.report({ depth: 2, sort: "calls" });
    assert.deepEqual([callers[0]?.name, prefixes[0]?.name], names);
  }
});
