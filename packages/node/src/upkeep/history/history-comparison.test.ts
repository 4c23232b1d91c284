/** Some members in virtual time, each with a state of its own. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { silentLogger } from "@caucus/base";
import { applyEnvelope, type Command, encodeEnvelope, PendingState } from "@caucus/kv";
import { EMPTY_CONFIGURATION, type Member } from "@caucus/raft";
import type { NodeCalls } from "@caucus/rpc";
import { FIVE_MEMBERS } from "../../../test/autopilot-states.ts";
import { abortedWhen, testContext } from "../../../test/test-context.ts";
import { checkAdminInput } from "../../admin/admin-calls.ts";
import { parseJson } from "../../admin/json-fields.ts";
import { Readers } from "../../runtime/readers.ts";
import { HistoryComparison } from "./history-comparison.ts";

const MINUTE_MS = 60_000;
const LEVEL = { level: 3, members: ["a"] };

function put(place: number, value: number): Command {
  return { kind: "put", key: Uint8Array.of(place >> 8, place), value: Uint8Array.of(value) };
}

interface TestMember {
  readonly member: Member;
  readonly comparison: HistoryComparison;
  readonly log: readonly string[];
  state: PendingState;
  verdict?: string;
  /** Whether it can't ask the leader, nor answer. */
  isAway: boolean;
}

class TestCluster {
  readonly all: readonly TestMember[];
  leader = 0;
  /** The other members are learners. */
  voters = 5;
  readonly #commands: Command[] = [
    { kind: "report-state-level", ...LEVEL },
    { kind: "raise-state-level", ...LEVEL },
  ];
  readonly #stepMs: number;
  #running: readonly Promise<void>[] = [];
  #isOver = false;
  #nowMs = 0;
  #sleeping: { readonly untilMs: number; readonly wake: () => void }[] = [];

  /** `stepMs`: how long each step of a hash takes. */
  constructor(count: number, stepMs: number) {
    this.#stepMs = stepMs;
    this.all = FIVE_MEMBERS.slice(0, count).map((member) => this.#create(member));
  }

  apply(command: Command): number {
    this.#commands.push(command);
    for (const { state } of this.all) apply(state, command);
    return this.all[0]?.state.counters.revision ?? 0;
  }

  /** The state as a member receives it in a snapshot. */
  freshState(): PendingState {
    const state = new PendingState({ get: () => undefined, scan: () => [] });
    for (const command of this.#commands) apply(state, command);
    return state;
  }

  run(): void {
    this.#running = this.all.map(({ comparison }) => comparison.run());
  }

  async end(): Promise<void> {
    this.#isOver = true;
    await this.pass(60 * MINUTE_MS);
    await Promise.all(this.#running);
  }

  async pass(ms: number): Promise<void> {
    const endMs = this.#nowMs + ms;
    for (;;) {
      await setImmediate();
      this.#sleeping.sort((a, b) => a.untilMs - b.untilMs);
      const next = this.#sleeping[0];
      if (next === undefined || next.untilMs > endMs) break;
      this.#sleeping.shift();
      this.#nowMs = Math.max(this.#nowMs, next.untilMs);
      next.wake();
    }
    this.#nowMs = Math.max(this.#nowMs, endMs);
  }

  #create(member: Member): TestMember {
    const log: string[] = [];
    const say = (message: string): void => void log.push(message);
    const context = testContext({
      self: member,
      calls: this.#callsOf(() => created.isAway),
      // Time passes only while a member measures its steps.
      clock: { monotonicMs: () => (this.#nowMs += this.#stepMs), wallMs: () => 0 },
      logger: { ...silentLogger, info: say, warn: say, error: say },
      signal: abortedWhen(() => this.#isOver),
      sleep: (ms) =>
        new Promise((wake) => this.#sleeping.push({ untilMs: this.#nowMs + ms, wake })),
    });
    const members = (): readonly Member[] => this.all.map((one) => one.member);
    const created: TestMember = {
      member,
      log,
      state: this.freshState(),
      isAway: false,
      comparison: new HistoryComparison({
        ...context,
        outvoted(verdict) {
          created.verdict = verdict;
        },
        raft: {
          configuration: () => {
            const voters = members()
              .slice(0, this.voters)
              .map(({ key }) => key);
            return { ...EMPTY_CONFIGURATION, members: members(), voters };
          },
          route: () => {
            const leader = members()[this.leader] as Member;
            return leader === member ? { kind: "self" } : { kind: "other", leader };
          },
        },
        state: {
          get: (key) => created.state.get(key),
          scan: (range) => created.state.scan(range),
        },
        readers: new Readers({ call: async (_of, work) => work() }),
      }),
    };
    return created;
  }

  #callsOf(isAway: () => boolean): NodeCalls {
    const admin: NodeCalls["admin"] = async (address, { body }) => {
      const leader = this.all.find(({ member }) => member.rpcAddress === address);
      if (leader === undefined || leader.isAway || isAway()) throw new Error("silent");
      const report = checkAdminInput("compare-history", parseJson(body));
      const result = JSON.stringify(leader.comparison.answer(report));
      return { kind: "done", result, appliedIndex: 0 };
    };
    return { admin } as unknown as NodeCalls;
  }
}

function apply(state: PendingState, command: Command): void {
  const data = encodeEnvelope({ command, session: undefined, elapsedMs: 1 });
  const outcome = applyEnvelope(state, data);
  assert.ok(outcome.kind === "applied" && outcome.result.kind === "done", JSON.stringify(outcome));
}

async function withCluster(
  { members = 3, stepMs = 1 },
  body: (cluster: TestCluster) => Promise<void>,
): Promise<void> {
  const cluster = new TestCluster(members, stepMs);
  try {
    await body(cluster);
  } finally {
    await cluster.end();
  }
}

test("N91: equal members find no difference, however much is written and compacted meanwhile", async () => {
  // The hash of 1,000 keys takes some minutes.
  await withCluster({ stepMs: 2_000 }, async (cluster) => {
    for (let place = 0; place < 1_000; place++) cluster.apply(put(place, 0));
    cluster.run();
    const latest: number[] = [];
    const compared = new Set<number>();
    for (let minute = 0; minute < 120; minute++) {
      let revision = 0;
      for (let place = minute; place < 1_000; place += 29) {
        revision = cluster.apply(put(place, minute));
      }
      latest.push(revision);
      // As the retention policy does in a busy cluster.
      const old = latest.at(-6);
      if (old !== undefined) {
        cluster.apply({ kind: "compact", revision: old });
        cluster.apply({ kind: "sweep-history" });
      }
      await cluster.pass(MINUTE_MS);
      cluster.leader = Math.floor(minute / 25) % 3;
      for (const { comparison } of cluster.all) compared.add(comparison.comparedRevision);
    }
    for (const { comparison, log } of cluster.all) {
      assert.deepEqual([comparison.warning, comparison.isSuspect, log], [undefined, false, []]);
    }
    assert.ok(compared.size >= 7, `compared ${[...compared]}`);
  });
});

test("N91: every member says whose data differs, until that is repaired", async () => {
  await withCluster({}, async (cluster) => {
    const [first, , third] = cluster.all as [TestMember, TestMember, TestMember];
    for (let place = 0; place < 10; place++) cluster.apply(put(place, 0));
    cluster.run();
    await cluster.pass(MINUTE_MS);
    assert.equal(first.comparison.comparedRevision, 11);
    third.state = cluster.freshState();
    apply(third.state, put(1, 7));
    cluster.apply(put(2, 0));
    await cluster.pass(5 * MINUTE_MS);
    assert.equal(first.comparison.warning, undefined, "the next comparison has yet to begin");
    await cluster.pass(6 * MINUTE_MS);
    const says = /^the data of node 3 differs from that of nodes 1, 2 in revisions 1 to 12: see /;
    for (const { comparison, log } of cluster.all) {
      assert.match(comparison.warning ?? "", says);
      assert.deepEqual(log, [comparison.warning]);
    }
    const suspects = cluster.all.map(({ comparison }) => comparison.isSuspect);
    assert.deepEqual(suspects, [false, false, true]);
    third.state = cluster.freshState();
    await cluster.pass(11 * MINUTE_MS);
    for (const { comparison, log } of cluster.all) {
      assert.equal(comparison.warning, undefined);
      assert.equal(log.at(-1), "the data of the members is the same again");
    }
  });
});

test("N91: without a majority, nobody is called wrong, and the members wait for others first", async () => {
  await withCluster({}, async (cluster) => {
    const [first, second, third] = cluster.all as [TestMember, TestMember, TestMember];
    apply(third.state, put(1, 7));
    cluster.apply(put(1, 0));
    apply(first.state, put(2, 0));
    second.isAway = true;
    cluster.run();
    await cluster.pass(MINUTE_MS / 2);
    assert.equal(third.comparison.warning, undefined);
    await cluster.pass(MINUTE_MS);
    assert.match(
      third.comparison.warning ?? "",
      /^the data of nodes 1, 3 differs in .* no majority/,
    );
    assert.deepEqual([first.comparison.isSuspect, third.comparison.isSuspect], [true, true]);
    apply(second.state, put(2, 0));
    second.isAway = false;
    await cluster.pass(MINUTE_MS);
    assert.match(
      second.comparison.warning ?? "",
      /^the data of node 3 differs from .* nodes 1, 2 /,
    );
    assert.deepEqual([first.comparison.isSuspect, third.comparison.isSuspect], [false, true]);
  });
});

test("N91: a member that can't read its data says so, and goes on", async () => {
  await withCluster({}, async (cluster) => {
    const [first, second] = cluster.all as [TestMember, TestMember];
    cluster.apply(put(1, 0));
    const { state } = second;
    second.state = new PendingState({
      get: (key) => state.get(key),
      scan: () => {
        throw new Error("checksum mismatch");
      },
    });
    cluster.run();
    await cluster.pass(MINUTE_MS);
    const damage = /^the data of this node is damaged \(.*checksum mismatch\): see /;
    assert.match(second.comparison.warning ?? "", damage);
    assert.deepEqual([first.comparison.isSuspect, second.comparison.isSuspect], [false, true]);
    second.state = state;
    await cluster.pass(11 * MINUTE_MS);
    assert.equal(second.comparison.warning, undefined);
  });
});

test("what a backup has found is told at once, and reaches the other members early", async () => {
  await withCluster({}, async (cluster) => {
    const [, second, third] = cluster.all as [TestMember, TestMember, TestMember];
    cluster.apply(put(0, 0));
    cluster.run();
    await cluster.pass(MINUTE_MS);
    third.state = cluster.freshState();
    apply(third.state, put(1, 7));
    const revision = cluster.apply(put(2, 0));
    const hashes = cluster.all.map((one) => ({ key: one.member.key, hash: Number(one === third) }));
    second.comparison.differed(revision, hashes);
    assert.match(second.comparison.warning ?? "", /the data of node 3 differs/);
    await cluster.pass(MINUTE_MS);
    assert.deepEqual(
      cluster.all.map(({ comparison }) => comparison.isSuspect),
      [false, false, true],
    );
    assert.doesNotMatch(second.log.join(), /the same again/);
  });
});

/** Each letter is the data of one member; those with a dash are away. */
for (const [data, voters, outvoted] of [
  ["aab", 3, [2]],
  ["baa", 3, [0]],
  ["ab", 2, []],
  ["abc", 3, []],
  ["aab--", 5, []],
  ["aaab-", 5, [3]],
  ["aabb", 4, []],
  ["aabbb", 3, [2, 3, 4]],
  ["ab-bb", 3, []],
] as const) {
  test(`N94: with the data ${data} and ${voters} voters, these end: [${outvoted}]`, async () => {
    await withCluster({ members: data.length }, async (cluster) => {
      cluster.voters = voters;
      for (const [at, member] of cluster.all.entries()) {
        member.isAway = data[at] === "-";
        apply(member.state, put(1, data.charCodeAt(at)));
      }
      cluster.run();
      await cluster.pass(3 * MINUTE_MS);
      assert.ok(cluster.all[0]?.comparison.warning);
      assert.deepEqual(
        cluster.all.flatMap(({ verdict }, at) => (verdict ? [at] : [])),
        outvoted,
      );
    });
  });
}
