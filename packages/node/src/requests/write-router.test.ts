import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { Clock } from "@caucus/base";
import { type CommandResult, encodeCommand, encodeResult } from "@caucus/kv";
import type { ProposalOutcome } from "@caucus/raft";
import type { ForwardedReply, ForwardedWrite } from "@caucus/rpc";
import { AppliedResults } from "../replica/applied-results.ts";
import { LeaderRouting, type Route } from "../replica/leader-routing.ts";
import { Deadlines } from "../runtime/deadlines.ts";
import type { ServiceRefusal } from "../runtime/node-context.ts";
import { StallMonitor } from "../runtime/stall-monitor.ts";
import { AppliedWaits } from "./applied-waits.ts";
import type { WriteOutcome } from "./write-reply.ts";
import { WriteRouter } from "./write-router.ts";

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);
const DATA = encodeCommand({ kind: "put", key: bytes("a"), value: bytes("1") });
const RESULT = { kind: "done", revision: 1, count: 1, previous: undefined } as const;
const APPLIED: ProposalOutcome<CommandResult> = {
  kind: "applied",
  index: 3,
  term: 1,
  result: RESULT,
};
const APPLIED_THERE: ForwardedReply = { ...APPLIED, result: encodeResult(RESULT) };
const MIB = 1_024 * 1_024;
const LEADER = { key: "2".repeat(32), label: 2, rpcAddress: "h:2", apiAddress: "h:2" };
const TO_LEADER: Route = { kind: "other", leader: LEADER };

/** A write path in virtual time. The test answers its proposals and forwarded writes. */
class Harness {
  nowMs = 1_000;
  route: Route = { kind: "self" };
  refusal: ServiceRefusal | undefined;
  readonly proposals: ((outcome: ProposalOutcome<CommandResult>) => void)[] = [];
  readonly forwards: ((reply: ForwardedReply) => void)[] = [];
  readonly notices: ForwardedWrite["appended"][] = [];
  /** Set for a follower that commits by itself. */
  results: AppliedResults<CommandResult> | undefined;
  readonly outcomes: WriteOutcome[] = [];
  readonly refusedWrites: string[] = [];
  readonly deadlines: Deadlines = new Deadlines(1_000);
  readonly clock: Clock = { monotonicMs: () => this.nowMs, wallMs: () => 1 };
  readonly stalls: StallMonitor = new StallMonitor(this.clock);
  readonly applied: AppliedWaits = new AppliedWaits(this.deadlines, () => false);
  readonly routing: LeaderRouting = new LeaderRouting(() => this.route);
  readonly path: WriteRouter = new WriteRouter({
    driver: { propose: (_data, _deadlineMs, done) => void this.proposals.push(done) },
    routing: this.routing,
    calls: {
      forward: (_address, { appended }, reply) => {
        this.forwards.push(reply);
        this.notices.push(appended);
      },
    },
    ownResults: () => this.results,
    applied: this.applied,
    deadlines: this.deadlines,
    clock: this.clock,
    stalls: this.stalls,
    whyRefused: () => this.refusal,
    stateLevel: 2,
    refused: (why) => void this.refusedWrites.push(why),
    diskRefusalOf: () => undefined,
    stamps: () => ({ leaderTimeMs: 1, elapsedMs: 0, dateMs: 0 }),
  });

  submit(route: Route, more: { forward?: boolean } = {}): void {
    this.goTo(route);
    const request = { data: DATA, deadlineMs: 2_000, forward: more.forward ?? true };
    this.path.submit(request, (outcome) => this.outcomes.push(outcome));
  }

  goTo(route: Route): void {
    this.route = route;
    this.routing.changed();
  }

  advanceTo(nowMs: number): void {
    this.nowMs = nowMs;
    this.deadlines.advance(nowMs);
  }

  get ending(): string {
    const [outcome, ...more] = this.outcomes;
    assert.equal(more.length, 0, "one answer");
    if (outcome === undefined) return "open";
    if (outcome.kind !== "failed") return outcome.kind;
    return `${outcome.error.code} ${outcome.error.outcome}`;
  }
}

describe("the way of a write", () => {
  it("N5: is tried again after each definite refusal, where the leader is then", () => {
    const harness = new Harness();
    harness.submit({ kind: "self" });
    harness.proposals[0]?.({ kind: "transferring" });
    assert.equal(harness.ending, "open");
    harness.goTo(TO_LEADER);
    assert.equal(harness.forwards.length, 1);
    harness.forwards[0]?.({ kind: "not-leader" });
    harness.advanceTo(1_100);
    assert.equal(harness.forwards.length, 2);
    harness.forwards[1]?.(APPLIED_THERE);
    harness.applied.reached(3);
    assert.equal(harness.ending, "applied");
    harness.advanceTo(9_000);
    assert.equal(harness.proposals.length, 1);
  });

  it("N5: is not tried again when it may have been appended", () => {
    for (const answer of ["proposal", "reply"] as const) {
      const harness = new Harness();
      harness.submit(answer === "proposal" ? { kind: "self" } : TO_LEADER);
      harness.proposals[0]?.({ kind: "unknown", why: "stopped" });
      harness.forwards[0]?.({ kind: "unknown", reason: "connection-lost" });
      assert.equal(harness.ending, "timeout unknown");
      harness.advanceTo(9_000);
      harness.goTo({ kind: "self" });
      assert.equal(harness.proposals.length + harness.forwards.length, 1);
    }
  });

  it("N6: without a leader it ends as not applied, when no time is left for an attempt", () => {
    const harness = new Harness();
    harness.submit({ kind: "none" });
    harness.advanceTo(1_899);
    assert.equal(harness.ending, "open");
    harness.advanceTo(1_930);
    assert.equal(harness.ending, "no_leader not_applied");
    harness.goTo({ kind: "self" });
    assert.equal(harness.proposals.length, 0);
  });

  it("N6: a certain refusal is not made uncertain by one more attempt without time", () => {
    const harness = new Harness();
    harness.submit({ kind: "none" });
    harness.nowMs = 1_950;
    harness.goTo(TO_LEADER);
    assert.equal(harness.forwards.length, 0);
    assert.equal(harness.ending, "timeout not_applied");
  });
});

describe("a large write", () => {
  for (const route of [{ kind: "self" }, TO_LEADER] as const) {
    it(`N67: ends when a large one could begin, but its client has gone (${route.kind})`, () => {
      const harness = new Harness();
      const { forwards, outcomes, proposals } = harness;
      harness.goTo(route);
      const data = encodeCommand({ kind: "put", key: bytes("a"), value: new Uint8Array(MIB) });
      const context = { isOpen: true };
      for (let write = 0; write < 5; write++) {
        const request = { data, deadlineMs: 2_000, forward: true, context };
        harness.path.submit(request, (outcome) => outcomes.push(outcome));
      }
      const begun = proposals.length + forwards.length;
      assert.ok(begun > 0 && begun < 5, `${begun} writes have begun`);
      context.isOpen = false;
      for (const done of proposals) done(APPLIED);
      for (const reply of forwards) reply(APPLIED_THERE);
      harness.applied.reached(3);
      assert.equal(proposals.length + forwards.length, begun);
      const applied = outcomes.filter(({ kind }) => kind === "applied");
      assert.deepEqual([applied.length, outcomes.length], [begun, 5]);
    });
  }

  it("N67: a large one that waits for its turn goes to whoever leads then", () => {
    const harness = new Harness();
    harness.goTo(TO_LEADER);
    const data = encodeCommand({ kind: "put", key: bytes("a"), value: new Uint8Array(MIB) });
    for (let write = 0; write < 5; write++) {
      harness.path.submit({ data, deadlineMs: 2_000, forward: true }, () => {});
    }
    const begun = harness.forwards.length;
    harness.goTo({ kind: "self" });
    harness.advanceTo(1_100);
    assert.deepEqual([harness.forwards.length, harness.proposals.length], [begun, 5 - begun]);
  });
});

describe("more large writes than can be made", () => {
  const data = encodeCommand({ kind: "put", key: bytes("a"), value: new Uint8Array(30_000) });

  function flooded(route: Route, flood = data): Harness {
    const harness = new Harness();
    harness.goTo(route);
    for (let sent = 0; sent < 20 * MIB; sent += flood.length) {
      const request = { data: flood, deadlineMs: 2_000, forward: true };
      harness.path.submit(request, (outcome) => harness.outcomes.push(outcome));
    }
    return harness;
  }

  for (const route of [{ kind: "self" }, TO_LEADER] as const) {
    it(`N67: are refused as overloaded after half of their time (${route.kind})`, () => {
      const harness = flooded(route);
      harness.advanceTo(1_490);
      assert.equal(harness.ending, "open");
      harness.advanceTo(1_530);
      const { forwards, outcomes, proposals } = harness;
      assert.equal(proposals.length + forwards.length, Math.floor((4 * MIB) / data.length));
      const ends = outcomes.map(
        (end) => "error" in end && `${end.error.code} ${end.error.outcome}`,
      );
      assert.deepEqual(new Set(ends), new Set(["overloaded not_applied"]));
    });
  }

  it("N67: outlast an election, and are told if the node stops", () => {
    const [electing, stopping] = [flooded(TO_LEADER), flooded(TO_LEADER)];
    electing.goTo({ kind: "none" });
    electing.advanceTo(1_600);
    electing.goTo({ kind: "self" });
    assert.deepEqual([electing.ending, electing.proposals.length > 0], ["open", true]);
    stopping.refusal = { code: "unavailable", message: "this node is stopping" };
    stopping.deadlines.expireAll();
    const codes = stopping.outcomes.map((end) => "error" in end && end.error.code);
    assert.deepEqual(new Set(codes), new Set(["unavailable"]));
  });

  it("N67: do not keep out those that other nodes forward", () => {
    const { path, proposals } = flooded({ kind: "self" });
    const replies: string[] = [];
    path.acceptForwarded({ data, timeoutMs: 1_000 }, ({ kind }) => replies.push(kind));
    proposals[0]?.(APPLIED);
    proposals.at(-1)?.(APPLIED);
    assert.deepEqual(replies, ["applied"]);
  });

  it("N67: are overtaken by one of a smaller class", () => {
    const { path, proposals } = flooded({ kind: "self" }, new Uint8Array(MIB));
    path.submit({ data, deadlineMs: 2_000, forward: true }, () => {});
    assert.equal(proposals.length, 5);
  });
});

describe("the end of a write", () => {
  it("N50: a write that the leader has applied is answered when this node has, too", () => {
    const harness = new Harness();
    harness.submit(TO_LEADER);
    harness.forwards[0]?.(APPLIED_THERE);
    harness.applied.reached(2);
    assert.equal(harness.ending, "open");
    harness.applied.reached(3);
    assert.equal(harness.ending, "applied");
    const late = new Harness();
    late.submit(TO_LEADER);
    late.forwards[0]?.(APPLIED_THERE);
    late.advanceTo(2_030);
    assert.equal(late.ending, "applied");
  });

  it("N51: nothing is proposed once its time is over", () => {
    const harness = new Harness();
    harness.nowMs = 2_000;
    harness.submit({ kind: "self" });
    harness.submit(TO_LEADER);
    assert.deepEqual([harness.proposals.length, harness.forwards.length], [0, 0]);
    for (const outcome of harness.outcomes) {
      assert.ok(outcome.kind === "failed" && outcome.error.outcome === "not_applied");
    }
  });

  it("N6: overload, a stop and a forbidden forward are not applied, and end it at once", () => {
    const overloaded = new Harness();
    overloaded.submit(TO_LEADER);
    overloaded.forwards[0]?.({ kind: "overloaded", limit: "64 proposals" });
    assert.equal(overloaded.ending, "overloaded not_applied");
    const [refused] = overloaded.outcomes;
    assert.ok(refused?.kind === "failed" && refused.error.retryAfterSeconds === 1);
    overloaded.advanceTo(1_900);
    assert.equal(overloaded.forwards.length, 1, "not asked again");
    const stopped = new Harness();
    stopped.submit({ kind: "self" });
    stopped.proposals[0]?.({ kind: "stopped" });
    assert.equal(stopped.ending, "unavailable not_applied");
    const waiting = new Harness();
    waiting.submit({ kind: "none" });
    waiting.refusal = { code: "unavailable", message: "the node is stopping" };
    waiting.deadlines.expireAll();
    assert.equal(waiting.ending, "unavailable not_applied");
    for (const route of [TO_LEADER, { kind: "none" } as const]) {
      const forbidden = new Harness();
      forbidden.submit(route, { forward: false });
      assert.equal(forbidden.ending, "not_leader not_applied");
    }
  });
});

describe("a forwarded write", () => {
  it("is answered with its result, that it came too late, or that this node does not lead", () => {
    const harness = new Harness();
    const replies: ForwardedReply[] = [];
    const write: ForwardedWrite = { data: DATA, timeoutMs: 500 };
    harness.goTo(TO_LEADER);
    harness.path.acceptForwarded(write, (reply) => replies.push(reply));
    harness.goTo({ kind: "self" });
    harness.path.acceptForwarded(write, (reply) => replies.push(reply));
    harness.path.acceptForwarded({ ...write, timeoutMs: 0 }, (reply) => replies.push(reply));
    harness.proposals[0]?.(APPLIED);
    assert.deepEqual(replies, [
      { kind: "not-leader" },
      { kind: "refused", reason: "late" },
      APPLIED_THERE,
    ]);
    assert.equal(harness.proposals.length, 1);
  });

  it("K36: is not proposed when this node could not apply it", () => {
    const harness = new Harness();
    harness.goTo({ kind: "self" });
    const members = ["a"];
    const empty = new Uint8Array(0);
    const writes = [
      Uint8Array.of(255, 255, 255, 255),
      empty,
      Uint8Array.of(...DATA, 0),
      encodeCommand({ kind: "raise-state-level", level: 3, members }, undefined),
      encodeCommand({ kind: "put", key: empty, value: empty }, undefined),
    ];
    const replies: ForwardedReply[] = [];
    for (const data of writes) {
      harness.path.acceptForwarded({ data, timeoutMs: 500 }, (reply) => replies.push(reply));
    }
    const refused = writes.map(() => ({ kind: "refused", reason: "not-understood" }));
    assert.deepEqual(replies, refused);
    assert.deepEqual([harness.proposals.length, harness.refusedWrites.length], [0, writes.length]);
    harness.submit(TO_LEADER);
    harness.forwards[0]?.({ kind: "refused", reason: "not-understood" });
    assert.equal(harness.ending, "unsupported not_applied");
  });
});

describe("a follower that commits by itself", () => {
  /** It keeps two results, and has forwarded one write. */
  function follower() {
    const harness = new Harness();
    const results = new AppliedResults<CommandResult>(0, { max: 2, weigh: () => 1 });
    harness.results = results;
    harness.submit(TO_LEADER);
    const apply = (index: number, term: number) => {
      results.record(index, term, { ...RESULT, revision: index });
      results.advance(index);
      harness.applied.reached(index);
    };
    return { harness, results, apply };
  }

  for (const first of ["notice", "apply"]) {
    it(`N330: answers once, with its own result, if the ${first} comes first`, () => {
      const { apply, harness } = follower();
      if (first === "notice") harness.notices[0]?.(3, 1);
      apply(2, 1);
      assert.equal(harness.ending, "open");
      apply(3, 1);
      apply(4, 1);
      if (first === "apply") harness.notices[0]?.(3, 1);
      harness.forwards[0]?.({ kind: "unknown", reason: "connection-lost" });
      assert.deepEqual(harness.outcomes, [{ ...APPLIED, result: { ...RESULT, revision: 3 } }]);
    });
  }

  it("N330: sends a write again, and only once, if another entry has taken its place", () => {
    const { apply, harness } = follower();
    harness.notices[0]?.(3, 1);
    apply(3, 2);
    harness.forwards[0]?.({ kind: "refused", reason: "superseded" });
    harness.advanceTo(1_100);
    assert.equal(harness.forwards.length, 2);
    assert.equal(harness.ending, "open");
  });

  for (const term of [1, 2]) {
    it(`T41: frees the write's place on the way to the leader when it applies an entry of term ${term} there`, () => {
      for (const first of ["notice", "apply"]) {
        const { apply, harness } = follower();
        const released: string[] = [];
        if (first === "apply") apply(3, term);
        harness.notices[0]?.(3, 1, () => released.push(harness.ending));
        if (first === "notice") {
          assert.equal(released.length, 0, "the leader's reply may still be needed");
          apply(3, term);
        }
        assert.deepEqual(released, ["open"], "once, and before the client can write again");
      }
    });
  }

  it("N330: leaves the answer to the leader if the result is too far back, or a snapshot has replaced it", () => {
    for (const cause of ["limit", "snapshot"]) {
      const { apply, harness, results } = follower();
      if (cause === "limit") for (const index of [3, 4, 5]) apply(index, 1);
      else results.advance(5);
      harness.notices[0]?.(3, 1, () => assert.fail("the leader's reply is still needed"));
      assert.equal(harness.ending, "open");
      harness.applied.reached(5);
      harness.forwards[0]?.(APPLIED_THERE);
      assert.deepEqual(harness.outcomes, [APPLIED]);
    }
  });
});
