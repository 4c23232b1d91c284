import assert from "node:assert/strict";
import { once } from "node:events";
import { type TestContext, test } from "node:test";
import { setImmediate as turn } from "node:timers/promises";
import { Scheduler } from "@caucus/base";
import { contextOf, newServer } from "../../test/contexts.ts";
import { type LeaderNeed, Waits } from "./waits.ts";

function member(t: TestContext) {
  let nowMs = 0;
  t.mock.timers.enable({ apis: ["setTimeout"] });
  t.mock.method(performance, "now", () => nowMs);
  const status = { state: "running", leader: {} as object | undefined, isPaused: false };
  const config = {
    slices: new Scheduler({ monotonicMs: () => 0, defer: setImmediate }),
    service: { status: () => status },
  } as never;
  const waits = new Waits({ config, stopping: new AbortController().signal });
  const ended: string[] = [];
  return {
    status,
    wait(name: string, need: LeaderNeed, headers = {}) {
      const header = (_name: string, leftMs: number) =>
        ended.push(`for ${Math.round(leftMs / 1_000)} s`);
      const answer = {
        request: { headers, context: contextOf(newServer()) },
        raw: {},
        header,
      } as never;
      waits
        .run(
          answer,
          { ...need, waitMs: 60_000 },
          async (signal) => void (await once(signal, "abort")),
        )
        .catch(({ code }) => ended.push(`${name}: ${code}`));
    },
    async endedWithin(ms: number) {
      for (const endMs = nowMs + ms; nowMs < endMs; t.mock.timers.tick(50)) nowMs += 50;
      await turn();
      return ended.splice(0).sort();
    },
  };
}

test("H155, H156: waits outlast an election, and end by the time since the loss of the leader", async (t) => {
  const { endedWithin, status, wait } = member(t);
  const ofConsul = { leaderlessMsMax: 10_000 };
  wait("ours", {});
  wait("stale", { consistency: "local" });
  wait("consul", ofConsul);
  wait("agent", ofConsul, { "caucus-asks-others": "true" });
  status.leader = undefined;
  assert.deepEqual(await endedWithin(1_900), []);
  status.leader = {};
  assert.deepEqual(await endedWithin(5_000), []);
  status.leader = undefined;
  assert.deepEqual(await endedWithin(3_000), ["agent: no_leader", "for 8 s", "ours: no_leader"]);
  wait("later", ofConsul);
  assert.deepEqual(await endedWithin(6_900), []);
  assert.deepEqual(await endedWithin(1_000), ["consul: no_leader", "later: no_leader"]);
  wait("retry", ofConsul);
  assert.deepEqual(await endedWithin(0), ["retry: no_leader"]);
});

test("H156: a member whose full disk takes no entries counts as cut off", async (t) => {
  const { endedWithin, status, wait } = member(t);
  wait("ours", {});
  status.isPaused = true;
  assert.deepEqual(await endedWithin(3_000), ["ours: no_leader"]);
});
