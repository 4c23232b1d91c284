import assert from "node:assert/strict";
import { Socket } from "node:net";
import { type TestContext, test } from "node:test";
import { setImmediate as turn } from "node:timers/promises";
import { silentLogger } from "@caucus/base";
import { createBudgets } from "../memory/budgets.ts";
import { Reservation } from "../memory/reservation.ts";
import { LargeMessages } from "./large-messages.ts";

const MIB = 1_024 * 1_024;

function bench(t: TestContext) {
  t.mock.timers.enable({ apis: ["setTimeout"] });
  const room = createBudgets(MIB, silentLogger).user.events;
  const large = new LargeMessages(new Socket(), room);
  const resumed: string[] = [];
  const watch = (name: string) => ({ resume: () => void resumed.push(name) });
  return { large, room, resumed, a: watch("a"), b: watch("b"), c: watch("c") };
}

test("H55: one large message at a time, in the order in which the watches asked", (t) => {
  const { a, b, c, large, resumed, room } = bench(t);
  assert.ok(large.begin(a, MIB));
  assert.ok(!large.begin(b, MIB) && !large.begin(c, MIB) && !large.begin(a, MIB));
  assert.equal(room.bytes, MIB);
  large.end();
  assert.deepEqual(resumed, ["b"]);
  // Others that try now don't overtake.
  assert.ok(!large.begin(a, MIB) && large.begin(b, MIB));
  large.end();
  large.leave(c);
  assert.deepEqual(resumed, ["b", "c", "a"]);
  assert.ok(large.begin(a, MIB));
});

test("H55: a watch for whose message there is no memory keeps its turn, and is woken when there is", async (t) => {
  const { a, b, large, resumed, room } = bench(t);
  const other = new Reservation(room, new Socket());
  for (const bytes of [MIB, 64 * MIB]) other.resize(bytes);
  assert.ok(!large.begin(a, MIB) && !large.begin(b, MIB));
  other.resize(64 * MIB - 1);
  await turn();
  assert.deepEqual(resumed, []);
  assert.ok(!large.begin(a, MIB));
  other.close();
  await turn();
  assert.deepEqual(resumed, ["a"]);
  assert.ok(!large.begin(b, MIB) && large.begin(a, MIB));
});
