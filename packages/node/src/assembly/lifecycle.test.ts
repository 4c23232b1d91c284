import assert from "node:assert/strict";
import { test } from "node:test";
import { CaucusError, silentLogger } from "@caucus/base";
import { Deadlines } from "../runtime/deadlines.ts";
import type { ActiveMember } from "./active-member.ts";
import { Lifecycle } from "./lifecycle.ts";

const ACTIVE = { routing: { wake: () => {} } } as unknown as ActiveMember;
const LOST = new CaucusError("conflict", "the log is lost", { reason: "refused_by_cluster" });
const BROKEN = new Error("EIO");

function openLifecycle(): Lifecycle {
  return new Lifecycle({
    deadlines: new Deadlines(0),
    clock: { monotonicMs: () => 0, wallMs: () => 0 },
    logger: silentLogger,
  });
}

test("a life only moves forward", () => {
  const lifecycle = openLifecycle();
  lifecycle.enter({ kind: "member", active: ACTIVE });
  lifecycle.enter({ kind: "returning", active: ACTIVE });
  assert.equal(lifecycle.life.kind, "member");
  lifecycle.giveUp(LOST);
  lifecycle.enter({ kind: "yielding", active: ACTIVE });
  assert.deepEqual([lifecycle.life.kind, lifecycle.active], ["refused", ACTIVE]);
  lifecycle.stopping();
  lifecycle.giveUp(LOST);
  assert.equal(lifecycle.life.kind, "stopping");
});

test("requests are refused and loops end once the cluster yields, storage fails or the node stops", () => {
  const yields = openLifecycle();
  assert.deepEqual([yields.whyRefused(), yields.signal.aborted], [undefined, false]);
  yields.serveNothing("the cluster yields");
  assert.deepEqual(
    [yields.whyRefused()?.message, yields.signal.aborted],
    ["the cluster yields", true],
  );
  const stops = openLifecycle();
  stops.stopping();
  assert.deepEqual([stops.whyRefused()?.code, stops.signal.aborted], ["unavailable", true]);
  stops.poisoned(BROKEN);
  assert.deepEqual([stops.whyRefused()?.code, stops.state], ["poisoned", "stopping"]);
});

test("the first reason to end is the one that is told", async () => {
  const lifecycle = openLifecycle();
  lifecycle.poisoned(BROKEN);
  lifecycle.giveUp(LOST);
  lifecycle.stopping();
  lifecycle.stopped();
  assert.deepEqual(await lifecycle.ended, { kind: "poisoned", error: BROKEN });
  assert.equal(lifecycle.poison, BROKEN);
});
