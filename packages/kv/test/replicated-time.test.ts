import assert from "node:assert/strict";
import { test } from "node:test";
import { applyEnvelope } from "../src/core/apply.ts";
import { encodeEnvelope } from "../src/core/command-codec.ts";
import { PendingState } from "../src/core/pending-state.ts";
import { DATE_SLACK_MS } from "../src/core/replicated-time.ts";
import { SESSION_TTL_MS } from "../src/core/sessions.ts";
import { readCounters } from "../src/core/state-meta.ts";
import type { Command, LeaderStamps, SessionTag } from "../src/model/command.ts";
import type { CommandResult } from "../src/model/result.ts";
import type { StateCounters } from "../src/model/state-records.ts";
import { MapStateStore } from "./map-state-store.ts";

const TEN_YEARS_MS = 10 * 365 * 24 * 3_600_000;
const TODAY_MS = 1_800_000_000_000;
const WRITE: Command = { kind: "put", key: Uint8Array.of(1), value: Uint8Array.of(1) };

class Replica {
  readonly state = new PendingState(new MapStateStore());

  apply(stamps: Partial<LeaderStamps>, command = WRITE, session?: SessionTag): CommandResult {
    const outcome = applyEnvelope(this.state, encodeEnvelope({ ...stamps, command, session }));
    assert.ok(outcome.kind === "applied", JSON.stringify(outcome));
    return outcome.result;
  }

  /** Raises the state level, as a Caucus 0.1.0 cluster does once all its members are upgraded. */
  raiseLevel(stamps: Partial<LeaderStamps>): void {
    this.apply(stamps, { kind: "report-state-level", level: 2, members: ["a"] });
    this.apply(stamps, { kind: "raise-state-level", level: 2, members: ["a"] });
    assert.equal(this.counters.level, 2);
  }

  openSession(stamps: Partial<LeaderStamps>): number {
    const result = this.apply(stamps, { kind: "open-session" });
    assert.ok(result.kind === "session", JSON.stringify(result));
    return result.session;
  }

  /** Whether the session still accepts a write. */
  lives(stamps: Partial<LeaderStamps>, session: number, sequence: number): boolean {
    const tag = { session, sequence, lowestUnanswered: sequence };
    const result = this.apply(stamps, WRITE, tag);
    assert.ok(result.kind === "done" || result.kind === "refused");
    return result.kind === "done";
  }

  get counters(): StateCounters {
    return readCounters(this.state);
  }
}

test("K33: no wall clock ends a session, nor keeps it from ending", () => {
  const replica = new Replica();
  replica.raiseLevel({});
  const session = replica.openSession({ elapsedMs: 1_000, dateMs: TODAY_MS });
  const wrong = { leaderTimeMs: TODAY_MS + TEN_YEARS_MS, dateMs: TODAY_MS + TEN_YEARS_MS };
  assert.ok(replica.lives({ ...wrong, elapsedMs: 2_000 }, session, 1));
  assert.ok(replica.lives({ elapsedMs: 1_000 + SESSION_TTL_MS, dateMs: TODAY_MS }, session, 2));
  const over = { elapsedMs: 1_000 + 2 * SESSION_TTL_MS, dateMs: TODAY_MS };
  assert.ok(!replica.lives(over, session, 3));
});

test("K34: sessions of Caucus 0.1.0 neither end when the level rises nor live for ever", () => {
  for (const aheadMs of [0, TEN_YEARS_MS]) {
    const replica = new Replica();
    // One leader's clock was ahead, and the replicated time has stood still since.
    replica.apply({ leaderTimeMs: TODAY_MS + aheadMs });
    const session = replica.openSession({ leaderTimeMs: TODAY_MS });
    replica.raiseLevel({ leaderTimeMs: TODAY_MS + 1_000, elapsedMs: 5, dateMs: TODAY_MS });
    const { elapsedMs } = replica.counters;
    assert.ok(replica.lives({ elapsedMs: elapsedMs + 1_000, dateMs: TODAY_MS }, session, 1));
    assert.equal(replica.counters.dateMs, TODAY_MS, "dates are right at once");
    assert.ok(!replica.lives({ elapsedMs: elapsedMs + 1_000 + SESSION_TTL_MS }, session, 2));
  }
});

test("K35: a date stands still rather than go back a little, and is put right when it was wrong", () => {
  const replica = new Replica();
  replica.raiseLevel({});
  const dateAfter = (elapsedMs: number, dateMs: number): number => {
    replica.apply({ elapsedMs, dateMs });
    return replica.counters.dateMs;
  };
  assert.equal(dateAfter(1, 0), 0, "nothing is known yet");
  assert.equal(dateAfter(2, TODAY_MS), TODAY_MS);
  assert.equal(dateAfter(3, TODAY_MS - DATE_SLACK_MS), TODAY_MS);
  assert.equal(dateAfter(10, 0), TODAY_MS + 7, "without agreement it goes on like a duration");
  assert.equal(dateAfter(11, TODAY_MS + TEN_YEARS_MS), TODAY_MS + TEN_YEARS_MS);
  assert.equal(dateAfter(12, TODAY_MS + 10), TODAY_MS + 10);
});
