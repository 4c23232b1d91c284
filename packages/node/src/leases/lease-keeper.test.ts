import assert from "node:assert/strict";
import { test } from "node:test";
import {
  type Command,
  type CommandResult,
  encodeEnvelope,
  listLeases,
  readCounters,
  readLease,
} from "@caucus/kv";
import { EMPTY_CONFIGURATION, type ProposalOutcome, type ReadOutcome } from "@caucus/raft";
import { openMemoryStorage } from "@caucus/storage";
import { KvStateMachine } from "../replica/kv-state-machine.ts";
import { UnappliedEntries } from "../replica/unapplied-entries.ts";
import { LeaseKeeper } from "./lease-keeper.ts";

const TTL_MS = 10_000;
const FIRST = 2n ** 40n + 1n;

interface Proposed {
  readonly data: Uint8Array;
  readonly done: (outcome: ProposalOutcome<CommandResult>) => void;
}

/** A leader whose clock, log and rounds of heartbeats the test moves. */
class Harness {
  readonly view: { nowMs: number; role: "leader" | "follower"; term: number } = {
    nowMs: 0,
    role: "leader",
    term: 1,
  };
  readonly state = openMemoryStorage({ label: 1 }).stateStore;
  readonly keeper: LeaseKeeper = new LeaseKeeper({
    clock: { monotonicMs: () => this.view.nowMs, wallMs: () => 0 },
    state: this.state,
    view: () => ({
      ...this.view,
      commitIndex: this.commitIndex,
      lastIndex: this.commitIndex + this.proposed.length,
    }),
    isApplyingLongEntry: () => this.isApplyingLongEntry,
    stamps: () => ({ leaderTimeMs: 0, elapsedMs: 0, dateMs: 0 }),
    propose: (data, _deadlineMs, done) => void this.proposed.push({ data, done }),
    read: (_deadlineMs, done) => void this.reads.push(done),
    unapplied: new UnappliedEntries(this.state, {
      read: (_deadlineMs, done) => void this.reads.push(done),
      view: () => this.view,
      boundedEntries: (from) =>
        this.unapplied
          .map(
            (data, at) =>
              ({
                kind: "command",
                index: this.#machine.appliedIndex + 1 + at,
                term: 1,
                data,
              }) as const,
          )
          .filter(({ index }) => index >= from),
    }),
  });
  readonly #machine = new KvStateMachine(this.state, {
    onWritten: (changes) => this.keeper.written(changes),
  });
  isApplyingLongEntry = false;
  proposed: Proposed[] = [];
  /** Committed behind a long entry. */
  unapplied: Uint8Array[] = [];
  reads: ((outcome: ReadOutcome) => void)[] = [];

  constructor(leases: number, level = 8) {
    this.apply({ kind: "report-state-level", level, members: ["a"] });
    this.apply({ kind: "raise-state-level", level, members: ["a"] });
    this.keeper.tick();
    for (let count = 0; count < leases; count++) {
      this.apply({ kind: "grant-lease", lease: 0n, ttlMs: TTL_MS });
    }
  }

  get commitIndex(): number {
    return this.#machine.appliedIndex + this.unapplied.length;
  }

  apply(command: Command): void {
    this.#apply(encodeEnvelope({ command, session: undefined }));
  }

  /** Commits everything that the keeper has proposed so far, and returns its number. */
  async commit(): Promise<number> {
    const { proposed } = this;
    this.proposed = [];
    for (const { data, done } of proposed) {
      const result = this.#apply(data);
      done({ kind: "applied", index: this.#machine.appliedIndex, term: this.view.term, result });
    }
    await settled();
    return proposed.length;
  }

  /** Answers the rounds of heartbeats. */
  async confirm(outcome: ReadOutcome = { kind: "ready", index: this.commitIndex }): Promise<void> {
    for (const done of this.reads.splice(0)) done(outcome);
    await settled();
  }

  /** Lets time pass. */
  async pass(ms: number): Promise<void> {
    const endMs = this.view.nowMs + ms;
    while (this.view.nowMs < endMs) {
      this.view.nowMs += 50;
      this.keeper.tick();
    }
    await settled();
  }

  /** Another leader reigned in between. */
  reignAgain(): void {
    this.view.term += 2;
    this.apply({ kind: "open-session" });
  }

  #apply(data: Uint8Array): CommandResult {
    const index = this.#machine.appliedIndex + 1;
    const { term } = this.view;
    const meta = { index, term, configuration: EMPTY_CONFIGURATION, configurationIndex: 0 };
    const [result] = this.#machine.apply([{ entry: { kind: "command", index, term, data }, meta }]);
    return result as CommandResult;
  }

  renew(leases: readonly bigint[], deadlineMs: number): Promise<readonly number[]> {
    return this.keeper.renewEach(leases, deadlineMs, (each) => Promise.all(each));
  }
}

function settled(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}

test("N82: a renewal is answered only after a round of heartbeats of the same term", async () => {
  const leader = new Harness(1);
  let answer: readonly number[] | undefined;
  const renewed = leader.renew([FIRST, 7n], 1_000).then((ttls) => {
    answer = ttls;
  });
  await leader.pass(100);
  assert.equal(answer, undefined);
  await leader.confirm();
  await renewed;
  assert.deepEqual(answer, [TTL_MS, 0]);

  for (const change of [{ role: "follower" }, { role: "leader", term: 3 }] as const) {
    leader.view.role = "leader";
    const lost = leader.renew([FIRST], 1_000);
    Object.assign(leader.view, change);
    const refused = assert.rejects(lost, { code: "no_leader" });
    await leader.confirm();
    await refused;
  }
});

test("N81 N83: a new leader records what it has counted, and a renewal takes it back", async () => {
  const leader = new Harness(1);
  leader.reignAgain();
  await leader.pass(300);
  assert.equal(await leader.commit(), 1);
  const { remainingMs = 0 } = readLease(leader.state, FIRST) ?? {};
  assert.ok(remainingMs >= TTL_MS - 300 && remainingMs <= TTL_MS - 150, `${remainingMs}`);

  let answer: readonly number[] | undefined;
  const renewed = leader.renew([FIRST], 5_000).then((ttls) => {
    answer = ttls;
  });
  await leader.confirm();
  assert.equal(answer, undefined, "the next leader would still count from less");
  assert.equal(await leader.commit(), 1);
  await renewed;
  assert.deepEqual(answer, [TTL_MS]);
  assert.equal(readLease(leader.state, FIRST)?.remainingMs, TTL_MS);
  await leader.pass(5_000);
  assert.equal(leader.proposed.length, 0, "renewed leases need no further checkpoints");
});

test("N84: leases end in bounded groups, and nobody revives one whose end may be in the log", async () => {
  for (const level of [7, 8]) {
    const leader = new Harness(72, level);
    await leader.pass(TTL_MS + 500);
    const late = leader.renew([FIRST, FIRST + 71n], 20_000);
    await leader.confirm();
    const [entries, left] = [[] as number[], [] as number[]];
    while (leader.proposed.length > 0) {
      entries.push(await leader.commit());
      left.push(listLeases(leader.state, 0n, 200).length);
    }
    assert.deepEqual(entries, level === 7 ? [32, 32, 7] : [1, 1, 1]);
    assert.deepEqual(left, [40, 8, 1]);
    assert.deepEqual(await late, [0, TTL_MS], "the last lease was renewed in time");
    assert.ok(readLease(leader.state, FIRST + 71n));
  }
});

for (const [roundMs, lastMsMax, groupMax] of [
  [3, 900, 32],
  [10, 900, 100],
  [100, 4_000, 160],
] as const) {
  test(`N84: with rounds of ${roundMs} ms, 5,000 leases end within ${lastMsMax} ms, at most ${groupMax} at once`, async () => {
    const leader = new Harness(5_000);
    while (leader.proposed.length === 0) await leader.pass(50);
    for (let left = 5_000; left > 0; ) {
      leader.view.nowMs += roundMs;
      await leader.commit();
      const { count } = readCounters(leader.state).leases;
      assert.ok(count < left && left - count <= groupMax, `${left}, then ${count}`);
      left = count;
    }
    assert.ok(leader.view.nowMs <= TTL_MS + lastMsMax, `${leader.view.nowMs}`);
  });
}

test("N84: the leases that a group has not reached are proposed again", async () => {
  const leader = new Harness(2);
  const put = { kind: "leased-put", lease: FIRST, ttlMs: undefined, conditions: [] } as const;
  for (let count = 0; count < 1_000; count++) {
    const key = Uint8Array.of(count >> 8, count & 255);
    leader.apply({ ...put, key, value: key });
  }
  await leader.pass(TTL_MS + 500);
  await leader.commit();
  assert.equal(listLeases(leader.state, 0n, 2).length, 1);
  await leader.commit();
  assert.equal(listLeases(leader.state, 0n, 2).length, 0);
});

test("N80: a lease whose end may be in the log is not renewed, even if the next attempt is refused", async () => {
  const leader = new Harness(1);
  await leader.pass(TTL_MS + 500);
  leader.proposed.pop()?.done({ kind: "unknown", why: "not-committed" });
  await settled();
  await leader.pass(100);
  assert.equal(leader.proposed.length, 1);
  leader.proposed.pop()?.done({ kind: "overloaded", limit: "full" });
  await settled();
  const doubtful = assert.rejects(leader.renew([FIRST], 40_000), { code: "timeout" });
  await leader.confirm();
  await doubtful;
});

test("N84: an end that was not appended does not count, and is proposed again", async () => {
  const leader = new Harness(1);
  await leader.pass(TTL_MS + 500);
  for (const { done } of leader.proposed.splice(0)) done({ kind: "overloaded", limit: "full" });
  await settled();
  const renewed = leader.renew([FIRST], 20_000);
  await leader.confirm();
  assert.deepEqual(await renewed, [TTL_MS]);
  await leader.pass(TTL_MS + 500);
  for (const { done } of leader.proposed.splice(0)) done({ kind: "unknown", why: "not-committed" });
  await settled();
  const doubtful = assert.rejects(leader.renew([FIRST], 40_000), { code: "timeout" });
  await leader.confirm();
  await doubtful;
  await leader.pass(200);
  assert.equal(await leader.commit(), 1);
  assert.equal(readLease(leader.state, FIRST), undefined);
});

test("an inherited lease ends when it is due, but after a pause only once waiting renewals are read", async () => {
  for (const pauseMs of [0, 100]) {
    const leader = new Harness(1);
    leader.reignAgain();
    await leader.pass(TTL_MS);
    leader.view.nowMs += pauseMs;
    await leader.pass(100);
    await leader.commit();
    assert.equal(readLease(leader.state, FIRST) !== undefined, pauseMs > 0);
  }
});

test("K55: the first renewal of a disposable lease is answered once the log knows of it", async () => {
  const key = Uint8Array.of(1);
  const put = {
    kind: "leased-put",
    key,
    value: key,
    lease: 0n,
    ttlMs: TTL_MS,
    conditions: [],
  } as const;
  for (const isRewriteFirst of [false, true]) {
    const leader = new Harness(0, 9);
    leader.apply(put);
    const renewed = leader.renew([FIRST], 5_000);
    await leader.confirm();
    if (isRewriteFirst) leader.apply(put);
    assert.equal(await leader.commit(), 1);
    assert.deepEqual(await renewed, [isRewriteFirst ? 0 : TTL_MS]);
    leader.apply(put);
    const again = leader.renew([FIRST], 5_000);
    await leader.confirm();
    assert.deepEqual(await again, await renewed);
  }
});

test("N86: ends wait for one long entry, during which a late renewal still counts", async () => {
  const leader = new Harness(2);
  leader.isApplyingLongEntry = true;
  await leader.pass(2 * TTL_MS);
  assert.deepEqual(leader.proposed, []);
  const renewed = leader.renew([FIRST], 3 * TTL_MS);
  await leader.confirm();
  assert.deepEqual(await renewed, [TTL_MS]);
  // That entry is done, and the next long one has begun.
  leader.apply({ kind: "open-session" });
  await leader.pass(100);
  assert.equal(await leader.commit(), 1);
  assert.deepEqual(
    listLeases(leader.state, 0n, 9).map(({ lease }) => lease),
    [FIRST],
  );
});

test("N83 N85: a new leader renews by the entries that it has not applied yet", async () => {
  const leader = new Harness(3);
  const commands: Command[] = [
    { kind: "checkpoint-leases", leases: [{ lease: FIRST + 1n, grant: 2, remainingMs: 100 }] },
    { kind: "expire-leases", leases: [{ lease: FIRST + 2n, grant: 3 }] },
  ];
  leader.unapplied = commands.map((command) => encodeEnvelope({ command, session: undefined }));
  leader.view.term++;
  const answers: unknown[] = ["waits", "waits", "waits"];
  for (const at of answers.keys())
    void leader.renew([FIRST + BigInt(at)], 5_000).then(([ttl]) => answers.splice(at, 1, ttl));
  await leader.confirm();
  await leader.pass(100);
  assert.deepEqual(answers, [TTL_MS, "waits", "waits"]);
  leader.unapplied.push(...leader.proposed.splice(0).map(({ data }) => data));
  await leader.pass(100);
  assert.deepEqual(answers, [TTL_MS, TTL_MS, "waits"], "the full time is committed");
  leader.unapplied = [];
  for (const command of commands) leader.apply(command);
  await leader.confirm();
  assert.deepEqual(answers, [TTL_MS, TTL_MS, 0]);
  await leader.pass(TTL_MS / 2);
  assert.deepEqual(leader.proposed, [], "the older checkpoint does not count");
});
