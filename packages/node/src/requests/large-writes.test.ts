import assert from "node:assert/strict";
import { test } from "node:test";
import { LeaderRouting, type Route } from "../replica/leader-routing.ts";
import { Deadlines } from "../runtime/deadlines.ts";
import { WriteQueue } from "./large-writes.ts";

const MIB = 1024 * 1024;
const LEADER = { key: "2".repeat(32), label: 2, rpcAddress: "h:2", apiAddress: "h:2" };

/** Numbered writes of 1 MiB, in virtual time. */
class Harness {
  route: Route = { kind: "self" };
  readonly deadlines: Deadlines = new Deadlines(0);
  readonly routing: LeaderRouting = new LeaderRouting(() => this.route);
  readonly large: WriteQueue = new WriteQueue(this.deadlines, this.routing);
  readonly proposed: number[] = [];
  readonly #ends: (() => void)[] = [];

  constructor(count: number) {
    this.routing.changed();
    for (let number = 0; number < count; number++) {
      assert.ok(this.add(number), `write ${number} is taken`);
    }
  }

  add(number: number, deadlineMs = 5_000): boolean {
    return this.large.add(MIB, deadlineMs, (_isOverdue, ended) => {
      this.proposed.push(number);
      this.#ends.push(ended);
    });
  }

  endOldest(): void {
    this.#ends.shift()?.();
  }
}

test("N67: few large writes are proposed at once, the others in their order as those end", () => {
  const harness = new Harness(10);
  const { proposed } = harness;
  assert.deepEqual(proposed, [0, 1, 2, 3]);
  harness.endOldest();
  assert.deepEqual(proposed.slice(4), [4]);
  harness.endOldest();
  harness.endOldest();
  assert.deepEqual(proposed.slice(5), [5, 6]);
});

test("N67: one above the limit goes alone, and a node that refuses all at once refuses all that wait", () => {
  const { large } = new Harness(0);
  const sizes: number[] = [];
  let endFirst = () => {};
  const add = (bytes: number, isRefused: boolean): void => {
    large.add(bytes, 5_000, (_isOverdue, ended) => {
      sizes.push(bytes);
      if (isRefused) ended();
      else endFirst = ended;
    });
  };
  add(8 * MIB, false);
  for (let count = 0; count < 60; count++) add(MIB, true);
  assert.deepEqual(sizes, [8 * MIB]);
  endFirst();
  assert.equal(sizes.length, 61);
});

test("N67: nobody waits beyond the deadline, or here while another node leads", () => {
  const late = new Harness(4);
  late.add(4, 100);
  late.add(5);
  late.deadlines.advance(200);
  assert.deepEqual(late.proposed.slice(4), [4]);

  const moved = new Harness(8);
  // Something other than the leader has changed.
  moved.routing.changed();
  assert.equal(moved.proposed.length, 4);
  moved.route = { kind: "other", leader: LEADER };
  moved.routing.changed();
  assert.equal(moved.proposed.length, 8);
});

test("N67: what waits is bounded", () => {
  const harness = new Harness(4 + 64);
  assert.equal(harness.add(68), false);
  harness.endOldest();
  assert.ok(harness.add(69));
});
