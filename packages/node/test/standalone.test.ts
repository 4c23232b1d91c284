import assert from "node:assert/strict";
import { getEventListeners } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { promisify } from "node:util";
import { eventually } from "@caucus/base/testing";
import {
  createInitialBatch,
  EMPTY_CONFIGURATION,
  INITIAL_LOG_STATE,
  RAFT_DEFAULTS,
  RaftDriver,
  resolveRaftDriverConfig,
} from "@caucus/raft";
import { MemoryNetwork, MemoryStateMachine } from "@caucus/raft/memory";
import { testStateMachine } from "@caucus/raft/testing";
import { GrpcNodeCalls, RPC_DEFAULTS } from "@caucus/rpc";
import { type ClusterSecret, createSecret, NodeSecurity } from "@caucus/security";
import { openMemoryStorage, openStorage } from "@caucus/storage";
import { StoredStateMachine } from "../src/standalone/stored-state-machine.ts";
import { type Counter, count, ONE, raftDriver, rules, starter } from "./standalone-members.ts";

testStateMachine("StoredStateMachine", async () => {
  const storage = await openMemoryStorage({ label: 1 });
  const machine = new StoredStateMachine(rules, storage.stateStore);
  const batch = { hardState: { term: 1, vote: undefined }, entries: [], install: undefined };
  return {
    machine,
    command: (number) => Uint8Array.of(number),
    state: () => machine.state,
    writeLog() {
      machine.flush();
      return promisify(storage.logStore.write).call(storage.logStore, batch);
    },
    close: () => storage.close(),
  };
});

test("R47: a state in memory keeps its commands on a durable log, however long that gets", async (t) => {
  const directory = mkdtempSync(join(tmpdir(), "caucus-raft-"));
  t.after(() => rmSync(directory, { recursive: true }));
  for (const expected of [40, 80]) {
    const storage = await openStorage({ directory, label: 1 });
    const { identity, logStore } = storage;
    const { memberKey: key, startCounter } = identity.current;
    const members = [{ key, label: 1, rpcAddress: "", apiAddress: "" }];
    const first = createInitialBatch({ ...EMPTY_CONFIGURATION, voters: [key], members });
    if (startCounter === 1) await promisify(logStore.write).call(logStore, first);
    const [stateMachine, network] = [new MemoryStateMachine(rules), new MemoryNetwork(key)];
    let timer: NodeJS.Timeout | undefined;
    try {
      const driver = new RaftDriver({
        self: key,
        cluster: key,
        startCounter,
        raftConfig: RAFT_DEFAULTS,
        driverConfig: resolveRaftDriverConfig(raftDriver),
        logStore,
        logState: startCounter === 1 ? INITIAL_LOG_STATE : logStore.opened,
        stateMachine,
        transport: network.transportOf(key),
        rng: { next: Math.random },
        schedule: setImmediate,
        nowMs: () => performance.now(),
      });
      timer = setInterval(() => driver.tick(), 10);
      driver.campaignNow();
      await count([{ driver }], 40);
      driver.stop();
      assert.equal(stateMachine.state, expected);
    } finally {
      clearInterval(timer);
      await storage.close();
    }
  }
});

test("N186: members keep their state through compactions and restarts, and a new one gets a snapshot", async (t) => {
  const start = await starter(t, createSecret().reveal());
  const first = await Promise.all([start(1), start(2)]);
  const { driver } = await count(first, 100);
  await eventually("the log is compacted", () => driver.view().compactedIndex > 50);
  const learner = await start(3);
  await eventually("the learner has caught up", () => learner.state === 100);
  assert.equal(learner.driver.status().configuration.learners.length, 1);
  await Promise.all([...first, learner].map((each) => each.stop()));
  assert.equal(await learner.ended, undefined);
  const again = await Promise.all([1, 2, 3].map((id) => start(id)));
  await count(again, 1);
  await eventually("all have all", () => again.every(({ state }) => state === 101));
});

test("a start that can't succeed names its cause, and frees the directory and the port", async (t) => {
  const start = await starter(t, undefined);
  await assert.rejects(start(1, { peers: [] }), /an option must be .*"peers"/);
  await assert.rejects(start(1, { listen: "example.invalid:1" }), /unless there is a secret/);
  await assert.rejects(start(1, { logger: {} }), /logger.info must be a function/);
  const waiting = new AbortController();
  const note = (message: string) => void (message === "waiting" && waiting.abort());
  const logger = { debug: note, info: note, warn: note, error: note };
  await assert.rejects(start(1, { logger, signal: waiting.signal }), { name: "AbortError" });
  const apply = () => assert.fail("a bug in apply");
  const alone = await start(1, { join: [], rules: { ...rules, apply } });
  const listen = alone.driver.status().configuration.members[0]?.rpcAddress;
  await assert.rejects(start(2, { listen }), /in use/);
  await eventually("it leads", () => alone.driver.view().role === "leader");
  alone.driver.propose(Uint8Array.of(1), Infinity, () => {});
  assert.match(`${await alone.ended}`, /a bug in apply/);
});

test("N210: members agree although the application reuses and changes its arrays", async (t) => {
  const start = await starter(t, undefined);
  const apply = (digits: number, command: Uint8Array) => {
    const state = digits * 10 + (command[0] ?? 0);
    command.fill(9);
    return { state, result: state };
  };
  const options = {
    rules: { ...rules, apply },
    raftDriver: {},
    raft: { bytesPerMessageMax: 2 ** 26 },
  };
  const first = await start(1, { ...options, join: [] });
  const { driver } = await count([first], 0);
  const propose = (command: Uint8Array) =>
    new Promise((done) => driver.propose(command, Infinity, done));
  const [reused, largest] = [Buffer.alloc(1), Buffer.alloc(12 * 2 ** 20)];
  for (const digit of [1, 2]) await propose(largest.fill(digit));
  await Promise.all([3, 4, 5].map((digit) => propose(reused.fill(digit))));
  assert.equal(first.state, 12_345);
  const late = await start(2, options);
  await eventually("the late member has caught up", () => late.state > 10_000);
  assert.equal(late.state, 12_345);
});

test("N210: a wrong argument is refused, and the member goes on", async (t) => {
  const alone = await (await starter(t, undefined))(1, { join: [] });
  const { driver } = await count([alone], 0);
  const [one, done] = [Uint8Array.of(1), () => {}];
  for (const [method, given, message] of [
    ["propose", ["hello", Infinity, done], /a Uint8Array, not of type string/],
    ["propose", [Uint16Array.of(256), Infinity, done], /not of type Uint16Array/],
    ["propose", [new Uint8Array(12 * 2 ** 20 + 1), Infinity, done], /at most 12582912 bytes/],
    ["propose", [one, done], /deadlineMs must be a number/],
    ["propose", [one, Infinity], /done must be a function/],
    ["read", [Number.NaN, done], /deadlineMs .* not NaN/],
    ["changeMembership", [{}, Infinity], /done must be/],
    ["transferLeadership", [], /done must be/],
    ["compact", [1.5], /upTo must be an integer/],
  ] as const)
    assert.throws(() => Reflect.apply(driver[method], driver, given), {
      code: "invalid_argument",
      message,
    });
  await count([alone], 1);
  assert.equal(alone.state, 1);
  const { members, voters } = driver.status().configuration;
  const change = (to: object) =>
    new Promise<string>((resolve) =>
      driver.changeMembership({ voters, learners: [], members, ...to }, Infinity, ({ kind }) =>
        resolve(kind),
      ),
    );
  const member = { ...members[0], apiAddress: "given" };
  for (const wrong of [{ learners: undefined }, { members: [{ ...member, apiAddress: 80 }] }])
    assert.equal(await change(wrong), "invalid");
  assert.equal(await change({ members: [member] }), "changed");
  member.apiAddress = "changed later";
  assert.equal(driver.status().configuration.members[0]?.apiAddress, "given");
});

test("N210: rules that would lose the state stop their member, and say why", async (t) => {
  for (const [wrong, message] of [
    [{ apply: () => 1 }, /must return { state, result }/],
    [{ apply: async () => ({ state: 1, result: 1 }) }, /must be synchronous/],
    [{ encode: JSON.stringify }, /rules.encode must be a Uint8Array/],
  ] as const) {
    const alone = await (await starter(t, undefined))(1, {
      join: [],
      rules: { ...rules, ...wrong },
    });
    const { driver } = await count([alone], 0);
    for (let time = 0; time < 20; time++) driver.propose(Uint8Array.of(1), Infinity, () => {});
    assert.match(
      await eventually("it stops", () => driver.status().poisoned?.message ?? false),
      message,
    );
  }
});

test("N280: a burst on any member waits, and each proposal gets the result of its own command", async (t) => {
  const start = await starter(t, createSecret().reveal());
  const apply = (sum: number, command: Uint8Array) => ({
    state: sum + 1,
    result: () => command.length,
  });
  const options = {
    rules: { ...rules, apply },
    raftDriver: { proposalsMax: 10_000 },
    raft: { electionTimeoutMs: 5_000 },
  };
  const members = await Promise.all([start(1, options), start(2, options)]);
  const waiting = { timeoutMs: 120_000, signal: new AbortController().signal };
  const sizes = Array.from({ length: 10_000 }, (_, at) => (at < 2 ? 12 * 2 ** 20 : at % 251));
  await Promise.all(
    members.map(async ({ propose }) => {
      const results = Promise.all(sizes.map((size) => propose(new Uint8Array(size), waiting)));
      await assert.rejects(propose(ONE), { code: "overloaded", outcome: "not_applied" });
      assert.deepEqual(
        (await results).map((result) => (result as unknown as () => number)()),
        sizes,
      );
    }),
  );
  for (const { read } of members) assert.equal(await read(), 20_000);
  assert.deepEqual(getEventListeners(waiting.signal, "abort"), []);
});

test("N280: a call that fails says whether its write may have happened", async (t) => {
  const start = await starter(t, undefined);
  const leader = await start(1, { join: [] });
  const learner = await start(2);
  for (const wrong of [5_000, { timeout: 1 }, { timeoutMs: "1s" }, { signal: 1 }])
    await assert.rejects(learner.propose(ONE, wrong as object), { code: "invalid_argument" });
  await assert.rejects(learner.propose("1" as never), /must be a Uint8Array/);
  await assert.rejects(learner.propose(ONE, { signal: AbortSignal.abort() }), {
    code: "aborted",
    outcome: "not_applied",
  });
  assert.equal(await learner.propose(ONE), 1);
  const giveUp = new AbortController();
  const sent = learner.propose(ONE, { signal: giveUp.signal });
  setImmediate(() => giveUp.abort());
  await assert.rejects(sent, { code: "aborted", outcome: "unknown" });
  await eventually("it is applied all the same", () => learner.state === 2);
  await leader.stop();
  await assert.rejects(learner.read({ timeoutMs: 300 }), { code: "timeout" });
  const retried = learner.propose(ONE, { timeoutMs: 60_000 });
  const again = await start(1);
  assert.equal(await retried, 3);
  await again.stop();
  const open = [learner.propose(ONE), learner.read(), learner.promote(2)];
  await Promise.all([
    ...open.map((call) => assert.rejects(call, { code: "unavailable" })),
    learner.stop(),
  ]);
  await assert.rejects(learner.propose(ONE), { code: "unavailable", outcome: "not_applied" });
});

test("N280: a command that reaches its proposer within a snapshot counts once, and has no result", async (t) => {
  const start = await starter(t, undefined);
  const leader = await start(1, { join: [] });
  const learner = await start(2, { raft: { electionTimeoutMs: 30_000 } });
  await learner.read();
  const deaf = t.mock.method(learner.driver, "receive", () => {});
  const failed = assert.rejects(learner.propose(ONE, { timeoutMs: 60_000 }), {
    code: "compacted",
    message: /has applied the write/,
  });
  await eventually("the leader has it", () => leader.state === 1);
  await count([leader], 50);
  await eventually("the log is compacted", () => leader.driver.compact() > 20);
  deaf.mock.restore();
  await failed;
  assert.equal(await learner.read(), 51);
});

test("any member promotes a learner, but only one that keeps up", async (t) => {
  const start = await starter(t, undefined);
  const leader = await start(1, { join: [] });
  const second = await start(2);
  await (await start(3)).stop();
  await assert.rejects(second.promote(4), /id must be that of a member \(1, 2, 3\), not 4/);
  await eventually("it is missed", () =>
    leader.driver.status().peers.some(({ lastContactMs }) => lastContactMs > 2_000),
  );
  await assert.rejects(leader.promote(3, { timeoutMs: 1_000 }), {
    code: "timeout",
    outcome: "not_applied",
    message: /has not caught up/,
  });
  await start(3);
  await Promise.all([2, 3, 3, 1].map((id) => second.promote(id, { timeoutMs: 60_000 })));
  assert.equal(second.driver.status().configuration.voters.length, 3);
});

test("a leader takes no forwarded write of a stranger or of another cluster", async (t) => {
  const write = {
    data: ONE,
    principal: Buffer.from(`propose ${"0".repeat(32)}`),
    timeoutMs: 30_000,
  };
  const forward = async ({ driver }: Counter, secret?: ClusterSecret): Promise<unknown> => {
    const security = secret && (await NodeSecurity.create({ ring: [secret] }));
    await security?.certify("1".repeat(32));
    const calls = new GrpcNodeCalls(RPC_DEFAULTS, security);
    t.after(() => calls.close());
    const address = `${driver.status().configuration.members[0]?.rpcAddress}`;
    return await new Promise((done) => calls.forward(address, write, done));
  };
  const ofOtherCluster = { kind: "refused", reason: "not-understood" };
  const open = await (await starter(t, undefined))(1, { join: [] });
  assert.deepEqual(await forward(open), ofOtherCluster);
  const secret = createSecret();
  const secured = await (await starter(t, secret.reveal()))(1, { join: [] });
  // The secret gets the write as far as the leader, so nothing but its lack keeps the strangers out.
  assert.deepEqual(await forward(secured, secret), ofOtherCluster);
  for (const wrong of [undefined, createSecret()])
    assert.deepEqual(await forward(secured, wrong), { kind: "refused", reason: "unreachable" });
  assert.deepEqual([await open.read(), await secured.read()], [0, 0]);
});
