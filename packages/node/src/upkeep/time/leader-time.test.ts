import assert from "node:assert/strict";
import { test } from "node:test";
import { applyEnvelope, encodeEnvelope, PendingState, type PointReader } from "@caucus/kv";
import { LeaderTime } from "./leader-time.ts";

const NOTHING_STORED: PointReader = { get: () => undefined };

/** One node's state, clocks and leadership, as the test sets them. */
class World {
  nowMs = 5_000;
  wallMs = 1_800_000_000_000;
  term: number | undefined = 1;
  configurationIndex = 1;
  readonly state = new PendingState({ ...NOTHING_STORED, scan: () => [] });
  readonly time = new LeaderTime({
    clock: { monotonicMs: () => this.nowMs, wallMs: () => this.wallMs },
    state: this.state,
    leading: () => {
      const { configurationIndex, term } = this;
      return term === undefined ? undefined : { term, configurationIndex };
    },
    dateMs: () => this.wallMs,
  });

  constructor() {
    const members = ["a"];
    this.apply({}, { kind: "report-state-level", level: 2, members });
    this.apply({}, { kind: "raise-state-level", level: 2, members });
  }

  apply(
    stamps: object,
    command: Parameters<typeof encodeEnvelope>[0]["command"] = { kind: "open-session" },
  ) {
    applyEnvelope(this.state, encodeEnvelope({ ...stamps, session: undefined, command }));
  }

  elapsed(): number {
    return this.time.stamps().elapsedMs;
  }
}

test("N62: a leader counts on from the state that it took over, whatever its wall clock says", () => {
  const world = new World();
  world.apply({ elapsedMs: 70 });
  assert.equal(world.elapsed(), 70);
  world.wallMs += 1e12;
  world.nowMs += 5;
  assert.equal(world.elapsed(), 75);
  assert.equal(world.time.stamps().leaderTimeMs, 0, "of no meaning since level 2");
});

test("N62: what an earlier leader has still appended brings it further, and never twice", () => {
  const world = new World();
  assert.equal(world.elapsed(), 0);
  world.nowMs += 10;
  world.apply({ elapsedMs: 500 });
  world.time.look();
  assert.equal(world.elapsed(), 500);
  world.nowMs += 10;
  world.time.look();
  assert.equal(world.elapsed(), 510);
});

test("N62: time without leading does not count, also between two terms of one node", () => {
  const world = new World();
  world.apply({ elapsedMs: 100 });
  world.time.look();
  world.term = undefined;
  world.nowMs += 60_000;
  world.time.look();
  world.term = 3;
  assert.equal(world.elapsed(), 100);
});

test("N61: the date goes on between two looks at the clocks", () => {
  const world = new World();
  world.time.look();
  world.nowMs += 7;
  assert.equal(world.time.stamps().dateMs, world.wallMs + 7);
});

test("N61: the clocks of voters that have just been added count from the next entry on", () => {
  const world = new World();
  world.time.look();
  world.wallMs = 0;
  assert.notEqual(world.time.stamps().dateMs, 0);
  world.configurationIndex = 2;
  assert.equal(world.time.stamps().dateMs, 0);
});
