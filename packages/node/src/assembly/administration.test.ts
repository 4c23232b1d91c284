import assert from "node:assert/strict";
import { test } from "node:test";
import { CaucusError, Scheduler } from "@caucus/base";
import { EMPTY_CONFIGURATION } from "@caucus/raft";
import type { AdminRequest } from "@caucus/rpc";
import type { Route } from "../replica/leader-routing.ts";
import { AppliedWaits } from "../requests/applied-waits.ts";
import { Deadlines } from "../runtime/deadlines.ts";
import { StallMonitor } from "../runtime/stall-monitor.ts";
import type { ActiveMember } from "./active-member.ts";
import { Administration } from "./administration.ts";

const LEADER = { key: "2".repeat(32), label: 2, rpcAddress: "h:2", apiAddress: "h:2" };

const CHANGED = { index: 7, term: 1, configuration: EMPTY_CONFIGURATION };

/** A node whose clock and leader the test controls. */
function harness(route: Route) {
  const time = { nowMs: 1_000 };
  const clock = { monotonicMs: () => time.nowMs, wallMs: () => 0 };
  const deadlines = new Deadlines(time.nowMs);
  const applied = new AppliedWaits(deadlines, () => false);
  const transfers: unknown[] = [];
  const serving = { ends: false };
  const sent: AdminRequest[] = [];
  const active = {
    applied,
    routing: { route },
    raft: { status: () => ({ appliedIndex: 7 }) },
    leadership: { respectTransfer: () => undefined },
    autopilot: {
      explain: () => "explained",
      operator: { transferLeadership: async (label: unknown) => void transfers.push(label) },
    },
  };
  const administration = new Administration({
    calls: {
      admin: async (_address, request) => {
        sent.push(request);
        return { kind: "done", result: JSON.stringify(CHANGED), appliedIndex: 7 };
      },
    },
    deadlines,
    clock,
    stalls: new StallMonitor(clock),
    slices: new Scheduler({ ...clock, defer: setImmediate }),
    require: () => {
      if (serving.ends) throw new CaucusError("unavailable", "stops", { outcome: "not_applied" });
      return active as unknown as ActiveMember;
    },
  });
  return { active, administration, applied, sent, serving, time, transfers };
}

const TRANSFER = {
  method: "transfer-leadership",
  body: '{"label":3}',
  beginWithinMs: 900,
} as const;

test("N51: a change that waited here until its time was over does not begin", async () => {
  const { administration, time, transfers } = harness({ kind: "self" });
  time.nowMs += 899;
  assert.equal((await administration.answer(TRANSFER)).kind, "done");
  assert.deepEqual(transfers, [3]);
  time.nowMs += 1;
  const refused = await administration.answer(TRANSFER);
  assert.ok(refused.kind === "failed");
  assert.deepEqual([refused.error.code, refused.error.outcome], ["timeout", "not_applied"]);
  time.nowMs += 5_000;
  await assert.rejects(administration.onLeader("transfer-leadership", {}), { code: "timeout" });
  assert.equal(transfers.length, 1);
});

test("N51: a leader that stood still explains all the same", async () => {
  const { administration, time } = harness({ kind: "self" });
  time.nowMs += 5_000;
  const body = JSON.stringify({ key: LEADER.key });
  const reply = await administration.answer({ method: "explain", body, beginWithinMs: 1_500 });
  assert.ok(reply.kind === "done");
  assert.equal(reply.result, '"explained"');
});

test("a change that was made is not called failed because the leader stops or was removed", async () => {
  const { active, administration, serving } = harness({ kind: "self" });
  active.autopilot.operator.transferLeadership = async () => {
    serving.ends = true;
  };
  assert.equal((await administration.answer(TRANSFER)).kind, "done");
});

test("N50: a change by the leader is answered once this node has applied it", async () => {
  const { administration, applied, sent } = harness({ kind: "other", leader: LEADER });
  let isAnswered = false;
  const change = administration.onLeader("remove-member", { label: 3 }).then(() => {
    isAnswered = true;
  });
  applied.reached(6);
  await new Promise((resolve) => setImmediate(resolve));
  assert.deepEqual([sent[0]?.beginWithinMs, isAnswered], [4_900, false]);
  applied.reached(7);
  await change;
});
