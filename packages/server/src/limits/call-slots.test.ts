import assert from "node:assert/strict";
import { test } from "node:test";
import { CallSlots, type OpenCall } from "./call-slots.ts";
import { Connections } from "./connections.ts";

function slotsOf(max: number) {
  const slots = new CallSlots(max, new Connections(32).strangers);
  const ended: string[] = [];
  const take = (count: number, standing: OpenCall["standing"], client: string) =>
    Array.from({ length: count }, (_, number) => {
      const destroy = () => {
        ended.push(client + number);
        slots.giveBack(call);
      };
      const call: OpenCall = { client, standing, destroy };
      return slots.take(call);
    }).filter(Boolean).length;
  return { slots, ended, take };
}

test("H104: strangers take no slot, and end each other", () => {
  const { ended, slots, take } = slotsOf(16);
  assert.equal(take(10, "stranger", "a"), 10);
  assert.deepEqual([slots.open, ended], [0, ["a0", "a1"]]);
});

test("H104: guests fill the free slots, and users take each of them back", () => {
  const { ended, slots, take } = slotsOf(16);
  assert.deepEqual([take(2, "guest", "a"), take(20, "guest", "b"), ended], [2, 14, []]);
  assert.equal(take(1, "user", "b"), 1);
  assert.deepEqual(ended, ["b0"], "a client that has its share replaces its own call");
  assert.deepEqual([take(10, "user", "c"), take(10, "user", "d")], [10, 5]);
  assert.deepEqual([slots.open, ended.length], [16, 16]);
});

test("H262: beside connections that have taken all slots, a further one gets some", () => {
  const slots = new CallSlots(6_144, new Connections(32).strangers);
  const open = (count: number, connection: object | undefined): OpenCall[] =>
    Array.from({ length: count }, (): OpenCall => {
      return { client: "a", connection, standing: "user", destroy: assert.fail };
    }).filter((call) => slots.take(call));
  const streams = open(6_144, undefined);
  assert.equal(streams.length, 5_376, "streams get nothing of the reserve");
  const flood = Array.from({ length: 50 }, () => open(1_000, {})).flat();
  const quiet = open(10, {});
  assert.equal(quiet.length, 10);
  const crowd = Array.from({ length: 2_000 }, () => open(1, {})).flat();
  assert.equal(slots.open, 5_376 + 1_344, "one client has only its share of the reserve");
  for (const call of [...streams, ...flood, ...quiet, ...crowd]) slots.giveBack(call);
  assert.equal(slots.open, 0);
});
