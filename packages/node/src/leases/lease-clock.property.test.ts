/**
 * One lease under random leaders, in virtual time: reigns of any length, pauses, commits that take a
 * while, and entries that the next leader finds in its log or does not.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { LeaseRecord } from "@caucus/kv";
import * as fc from "fast-check";
import { LeaseClock } from "./lease-clock.ts";

const LEASE = 7n;
const TICK_MS = 10;
const LOOK_EVERY_MS = 50;
/** For the last call, one look and one commit. */
const SLACK_MS = 500;

interface Reign {
  /** Without the pause. */
  readonly lengthMs: number;
  /** How long there is no leader afterwards. */
  readonly gapMs: number;
  /** During its reign, the leader stands still once. */
  readonly pauseMs: number;
  /** Whether the next leader has the entries that were not committed yet. */
  readonly isLogKept: boolean;
}

interface Schedule {
  readonly ttlMs: number;
  readonly renewEveryMs: number;
  /** When the client stops renewing the lease. */
  readonly renewUntilMs: number;
  readonly commitMs: number;
  readonly reigns: readonly Reign[];
}

interface Pending {
  readonly atMs: number;
  readonly apply: () => void;
  /** Called only if the leader that proposed it still leads. */
  readonly applied?: () => void;
}

/** Runs the schedule until the lease ends. */
class World {
  readonly #schedule: Schedule;
  nowMs = 0;
  /** Without a leader, or under one that stood still or reigned for less than half a second. */
  leaderlessMs = 0;
  endedAtMs: number | undefined;
  /** When the client sent the last request that had a good answer. */
  renewedMs = 0;
  /** When the client last tried. */
  triedMs = 0;
  #nextRenewalMs: number;
  #record: LeaseRecord;
  #log: Pending[] = [];

  constructor(schedule: Schedule) {
    const { renewEveryMs, ttlMs } = schedule;
    this.#schedule = schedule;
    this.#nextRenewalMs = renewEveryMs;
    this.#record = {
      ttlMs,
      remainingMs: ttlMs,
      grant: 1,
      keys: 0,
      keyBytes: 0,
      onlyKey: undefined,
      owner: "",
      jwtRoles: [],
    };
  }

  run(): void {
    const { reigns, ttlMs } = this.#schedule;
    const endMs = this.#schedule.renewUntilMs + 100 * ttlMs + 600_000;
    for (let number = 0; this.endedAtMs === undefined && this.nowMs < endMs; number++) {
      this.#reign(reigns[number % reigns.length] as Reign);
    }
  }

  #reign({ gapMs, isLogKept, lengthMs, pauseMs }: Reign): void {
    const clock = new LeaseClock(1, 1);
    // Each leader has a clock with an origin of its own, which does not count its pauses.
    const beganMs = this.nowMs * 3 + 5;
    let clockMs = beganMs;
    clock.add(LEASE, this.#record, clockMs);
    let lookAtMs = clockMs;
    while (clockMs < beganMs + lengthMs && this.endedAtMs === undefined) {
      const isPaused = pauseMs > 0 && clockMs === beganMs + 500;
      this.nowMs += isPaused ? pauseMs : TICK_MS;
      clockMs += TICK_MS;
      if (isPaused) this.leaderlessMs += pauseMs;
      this.#commit();
      this.#renew(clock, clockMs);
      if (clockMs < lookAtMs) continue;
      lookAtMs = clockMs + LOOK_EVERY_MS;
      for (const { remainingMs } of clock.look(clockMs, 10)) this.#propose({ remainingMs });
      if (clock.nextEnds(1).length > 0) this.#proposeEnd();
    }
    if (isLogKept) for (const { apply } of this.#log) apply();
    this.#log = [];
    this.nowMs += gapMs;
    this.leaderlessMs += gapMs + (lengthMs < 500 ? lengthMs : 0);
  }

  #renew(clock: LeaseClock, clockMs: number): void {
    const { renewEveryMs, renewUntilMs } = this.#schedule;
    if (this.nowMs < this.#nextRenewalMs || this.nowMs > renewUntilMs) return;
    // The request may have waited while nobody read it.
    const sentMs = Math.max(this.#nextRenewalMs, this.nowMs - renewEveryMs);
    this.#nextRenewalMs = this.nowMs + renewEveryMs;
    this.triedMs = this.nowMs;
    const good = (): void => {
      this.renewedMs = Math.max(this.renewedMs, sentMs);
    };
    const renewal = clock.renew(LEASE, clockMs);
    if (renewal === "renewed") good();
    if (renewal !== "shortened") return;
    this.#propose({ remainingMs: this.#record.ttlMs }, () => {
      clock.restored({ lease: LEASE, grant: 1 });
      good();
    });
  }

  #propose(change: Pick<LeaseRecord, "remainingMs">, applied?: () => void): void {
    const apply = (): void => {
      this.#record = { ...this.#record, ...change };
    };
    const atMs = this.nowMs + this.#schedule.commitMs;
    this.#log.push(applied === undefined ? { atMs, apply } : { atMs, apply, applied });
  }

  #proposeEnd(): void {
    const apply = (): void => {
      this.endedAtMs ??= this.nowMs;
    };
    this.#log.push({ atMs: this.nowMs + this.#schedule.commitMs, apply });
  }

  #commit(): void {
    while (this.#log[0] !== undefined && this.#log[0].atMs <= this.nowMs) {
      const entry = this.#log.shift();
      entry?.apply();
      entry?.applied?.();
    }
  }
}

const anyReign: fc.Arbitrary<Reign> = fc.record({
  lengthMs: fc.oneof(
    fc.integer({ min: 10, max: 900 }),
    fc.integer({ min: 10, max: 3_000 }),
    fc.integer({ min: 1_000, max: 40_000 }),
  ),
  gapMs: fc.integer({ min: 0, max: 3_000 }),
  pauseMs: fc.oneof(fc.constant(0), fc.integer({ min: 0, max: 30_000 })),
  isLogKept: fc.boolean(),
});

const anySchedule: fc.Arbitrary<Schedule> = fc
  .record({
    ttlMs: fc.integer({ min: 1_000, max: 20_000 }),
    renewals: fc.integer({ min: 0, max: 30 }),
    commitMs: fc.integer({ min: 1, max: 100 }),
    reigns: fc.array(anyReign, { minLength: 1, maxLength: 12 }),
  })
  .map(({ renewals, ttlMs, ...rest }) => {
    const renewEveryMs = Math.floor(ttlMs / 3);
    return { ...rest, ttlMs, renewEveryMs, renewUntilMs: renewals * renewEveryMs };
  });

test("N80 N81: a lease ends neither early nor never, whoever leads for however long", async () => {
  await fc.assert(
    fc.property(anySchedule, (schedule) => {
      // With reigns of less than half a second only, there is no leader in this sense.
      fc.pre(schedule.reigns.some(({ lengthMs }) => lengthMs >= 500));
      const world = new World(schedule);
      world.run();
      const { endedAtMs, leaderlessMs, renewedMs, triedMs } = world;
      assert.ok(endedAtMs !== undefined, "the lease never ends");
      assert.ok(endedAtMs >= renewedMs + schedule.ttlMs, `${endedAtMs}, renewed at ${renewedMs}`);
      const latestMs = triedMs + 3 * schedule.ttlMs + leaderlessMs + SLACK_MS;
      assert.ok(endedAtMs <= latestMs, `${endedAtMs}, but at the latest ${latestMs}`);
    }),
    { numRuns: 2_000 },
  );
});

test("N81: short reigns take turns in recording more leases than one of them can", () => {
  const record = { ttlMs: 60_000, remainingMs: 60_000, keys: 0, keyBytes: 0, onlyKey: undefined };
  const recorded = new Set<bigint>();
  for (let term = 1; term <= 60; term++) {
    const clock = new LeaseClock(1_000, term);
    for (let grant = 1; grant <= 1_000; grant++) {
      clock.add(BigInt(grant), { ...record, grant, owner: "", jwtRoles: [] }, 0);
    }
    for (let nowMs = 0; nowMs < 650; nowMs += LOOK_EVERY_MS) {
      for (const { lease } of clock.look(nowMs, 10)) recorded.add(lease);
    }
  }
  assert.equal(recorded.size, 1_000);
});
