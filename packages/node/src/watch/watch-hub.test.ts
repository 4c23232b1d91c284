import assert from "node:assert/strict";
import { test } from "node:test";
import { CaucusError, setMemoryShare } from "@caucus/base";
import type { Command, StateReader } from "@caucus/kv";
import { MemoryKeyValues } from "../../testing/index.ts";
import type {
  KeyWatch,
  SinkState,
  WatchEnd,
  WatchMessage,
  WatchRequest,
} from "../api/key-watch.ts";
import { WatchHub } from "./watch-hub.ts";

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);
const ALL = { from: bytes(""), to: undefined };

/** A watch, what it was told, and how its client answers. */
interface Client {
  readonly watch: KeyWatch;
  readonly messages: WatchMessage[];
  readonly ends: WatchEnd[];
  answer: SinkState;
}

/** A hub on a state that the test writes to, with a clock that the test moves. */
class Bench {
  readonly data = new MemoryKeyValues();
  nowMs = 0;
  turns = 0;
  /** What the hub reads; the test can replace it. */
  state: StateReader = this.data.state;
  readonly #turns: (() => void)[] = [];
  readonly hub = new WatchHub({
    state: { get: (key) => this.state.get(key), scan: (range) => this.state.scan(range) },
    nowMs: () => this.nowMs,
    turn: (work) => void this.#turns.push(work),
    after: () => assert.fail("there is no crowd"),
    watchesMax: 3,
  });

  open(request: Partial<WatchRequest> = {}, isOfStranger = false, isStream = true): Client {
    const messages: WatchMessage[] = [];
    const ends: WatchEnd[] = [];
    const sink = {
      isOfStranger,
      isStream,
      tell(message: WatchMessage): SinkState {
        if (client.answer !== "declined") messages.push(message);
        return client.answer;
      },
      end: (reason: WatchEnd) => void ends.push(reason),
    };
    const client: Client = {
      watch: this.hub.open({ range: ALL, ...request }, sink),
      messages,
      ends,
      answer: "ready",
    };
    this.work();
    return client;
  }

  apply(command: Command): void {
    this.data.apply(command);
    this.hub.changed();
    this.work();
  }

  put(key: string, value = "v"): void {
    this.apply({ kind: "put", key: bytes(key), value: bytes(value) });
  }

  pass(ms: number, obstacle?: string): void {
    this.nowMs += ms;
    this.hub.beat(obstacle);
    this.work();
  }

  work(): void {
    for (let turn = this.#turns.shift(); turn !== undefined; turn = this.#turns.shift()) {
      this.turns++;
      turn();
    }
  }
}

const revisionsOf = ({ messages }: Client): readonly (number | string)[] =>
  messages.map((message) => (message.kind === "waiting" ? message.reason : message.revision));

test("N75: watches that ask for the same get the same message", () => {
  const bench = new Bench();
  const range = { from: bytes("a"), to: bytes("b") };
  const clients = [bench.open({ range }), bench.open({ range }), bench.open()];
  bench.put("a1");
  const [first, second, third] = clients.map(({ messages }) => messages[0]);
  assert.ok(first !== undefined && first === second && first === third);
});

test("N78: a watch that begins now shares the reads of others, also before its first turn", () => {
  const bench = new Bench();
  bench.put("a");
  const first = bench.open();
  const messages: WatchMessage[] = [];
  bench.hub.open(
    { range: ALL },
    {
      tell: (message) => {
        messages.push(message);
        return "ready";
      },
      end: () => {},
    },
  );
  assert.deepEqual(bench.hub.counts(), { open: 2, behind: 0 });
  bench.put("b");
  assert.equal(messages.length, 1);
  assert.equal(messages[0], first.messages[0]);
});

test("N75: a revision of many events is one message, for a watch at the tip and one behind", () => {
  const bench = new Bench();
  const client = bench.open({ revision: 3 });
  const keys = Array.from({ length: 2_500 }, (_, place) => `k${place + 10_000}`);
  for (let from = 0; from < keys.length; from += 500) {
    const operations = keys
      .slice(from, from + 500)
      .map((key) => ({ kind: "put", key: bytes(key), value: bytes("v") }) as const);
    bench.apply({ kind: "batch", operations });
  }
  bench.apply({ kind: "delete-range", ...ALL });
  bench.put("last");
  const late = bench.open({ revision: 3 });
  for (const { messages } of [client, late]) {
    const sizes = messages.map((message) => message.kind === "events" && message.events.length);
    assert.deepEqual(sizes, [500, 500, 500, 500, 2_500, 1]);
    const deleted = messages[4]?.kind === "events" ? messages[4].events : [];
    assert.deepEqual(
      deleted.map(({ key }) => Buffer.from(key).toString()),
      keys,
    );
  }
});

test("N75: what is too large for one message comes in parts, and only the last one says so", () => {
  const bench = new Bench();
  const value = "x".repeat(400_000);
  for (const key of ["a", "b", "c", "d", "e"]) bench.put(key, value);
  const client = bench.open({ previous: true });
  client.answer = "full";
  bench.apply({ kind: "delete-range", ...ALL });
  for (let pauses = 0; pauses < 5; pauses++) {
    client.watch.resume();
    bench.work();
  }
  const parts = client.messages.map(
    (message) => message.kind === "events" && [message.events.length, message.isLast],
  );
  assert.deepEqual(parts, [
    [2, false],
    [2, false],
    [1, true],
  ]);
  assert.deepEqual(revisionsOf(client), [7, 7, 7]);
});

test("N76: marks come on request and on a quiet key, but not for a revision far ahead", () => {
  const bench = new Bench();
  const quiet = bench.open({ range: { from: bytes("q"), to: bytes("r") } });
  const future = bench.open({ revision: 9 });
  assert.deepEqual([quiet.watch.position, future.watch.position], [1, 8]);
  bench.put("a");
  quiet.watch.mark();
  future.watch.mark();
  bench.work();
  assert.deepEqual(revisionsOf(quiet), [2]);
  assert.deepEqual(revisionsOf(future), []);
  bench.put("b");
  bench.pass(10_000);
  assert.deepEqual(revisionsOf(quiet), [2, 3]);
  const reason = "the watch begins at revision 9, and the latest one is 3";
  assert.deepEqual(revisionsOf(future), [reason]);
  for (const key of ["c", "d", "e", "f", "g", "h"]) bench.put(key);
  assert.deepEqual(revisionsOf(future), [reason, 8, 9]);
});

test("N77: a watch below the compacted revision ends with the oldest one", () => {
  const bench = new Bench();
  for (const key of ["a", "b", "c"]) bench.put(key);
  const slow = bench.open({ revision: 2 });
  bench.apply({ kind: "compact", revision: 3 });
  assert.deepEqual(slow.ends, []);
  const late = bench.open({ revision: 2 });
  assert.deepEqual(late.ends, [{ kind: "compacted", oldest: 3 }]);
  assert.deepEqual(revisionsOf(bench.open({ revision: 3 })), [3, 4]);
});

test("N77: a watch that begins below the compacted revision ends, also if another has the same range", () => {
  const bench = new Bench();
  const range = { from: bytes("quiet"), to: bytes("quiez") };
  bench.put("a");
  const other = bench.open({ range });
  for (const key of ["b", "c", "d"]) bench.put(key);
  bench.apply({ kind: "compact", revision: 5 });
  assert.deepEqual(bench.open({ range, revision: 4 }).ends, [{ kind: "compacted", oldest: 5 }]);
  assert.deepEqual([bench.open({ range, revision: 5 }).ends, other.ends], [[], []]);
});

test("N78: a client that does not read is told one thing, and then goes on where it was", () => {
  const bench = new Bench();
  const client = bench.open();
  client.answer = "full";
  for (const key of ["a", "b", "c"]) bench.put(key);
  bench.pass(60_000);
  assert.deepEqual(revisionsOf(client), [2]);
  assert.deepEqual(bench.hub.counts(), { open: 1, behind: 1 });
  client.answer = "ready";
  client.watch.resume();
  bench.work();
  assert.deepEqual(revisionsOf(client).slice(0, 3), [2, 3, 4]);
  assert.deepEqual(bench.hub.counts(), { open: 1, behind: 0 });
});

test("N187: a compaction waits a moment for a client that is taking a message, but not for a slow one", () => {
  const bench = new Bench();
  const client = bench.open();
  client.answer = "full";
  for (let count = 0; count < 20; count++) bench.put("a");
  const answers = Array.from({ length: 7 }, () => {
    const answer = bench.hub.mayCompact(21);
    bench.nowMs += 90;
    client.watch.resume();
    bench.work();
    return answer;
  });
  assert.deepEqual(answers, [...Array(6).fill(false), true]);
  bench.open().answer = "declined";
  bench.put("a");
  assert.equal(bench.hub.mayCompact(22), false);
  bench.nowMs += 100;
  assert.equal(bench.hub.mayCompact(22), true);
});

test("N78: too many watches are refused", () => {
  const bench = new Bench();
  const [first] = [bench.open(), bench.open(), bench.open()];
  assert.throws(() => bench.open(), /3 watches are already open/);
  first?.watch.close();
  bench.open();
});

test("H261: a node that is nearly full takes as many streamed watches as it had, and any wait", (t) => {
  t.after(() => setMemoryShare(1));
  const bench = new Bench();
  const before = [bench.open(), bench.open({}, false, false)];
  setMemoryShare(0);
  for (const { watch } of before) watch.close();
  bench.open();
  bench.open();
  assert.throws(() => bench.open(), /2 watches are already open, and .* memory_mb/);
  bench.open({}, false, false).watch.close();
  setMemoryShare(1);
  bench.open();
});

test("H104: at the limit, the watch of a user ends the oldest of a stranger", () => {
  const bench = new Bench();
  const open = [bench.open(), bench.open({}, true), bench.open({}, true)];
  assert.throws(() => bench.open({}, true), /3 watches are already open/);
  bench.open();
  assert.deepEqual(
    open.map(({ ends }) => ends.length),
    [0, 1, 0],
  );
  bench.open();
  assert.throws(() => bench.open(), /3 watches are already open/);
});

test("N79: all watches learn at once that the node has lost its cluster, and then get no marks", () => {
  const bench = new Bench();
  const client = bench.open();
  bench.pass(1_000, "no leader");
  assert.deepEqual(revisionsOf(client), ["no leader"]);
  bench.pass(10_000, "no leader");
  assert.deepEqual(revisionsOf(client), ["no leader", "no leader"]);
  bench.pass(10_000);
  assert.deepEqual(revisionsOf(client), ["no leader", "no leader", 1]);
});

test("N79: a watch that begins at a node without its cluster is told so at the next beat", () => {
  const bench = new Bench();
  bench.pass(1_000, "no leader");
  const client = bench.open();
  bench.pass(1_000, "no leader");
  assert.deepEqual(revisionsOf(client), ["no leader"]);
});

test("N79: so is a watch that first gets events from the history", () => {
  const bench = new Bench();
  bench.put("a");
  bench.pass(1_000, "no leader");
  const client = bench.open({ revision: 1 });
  bench.pass(1_000, "no leader");
  bench.pass(1_000, "no leader");
  assert.deepEqual(revisionsOf(client).slice(-2), [2, "no leader"]);
});

test("a watch from now on begins when the node gets a state", () => {
  const bench = new Bench();
  for (const key of ["a", "b"]) bench.put(key);
  bench.state = { get: () => undefined, scan: () => [] };
  const client = bench.open();
  assert.equal(client.watch.position, undefined);
  bench.pass(10_000);
  assert.deepEqual(revisionsOf(client), ["this node has no state yet"]);
  bench.state = bench.data.state;
  bench.hub.changed();
  bench.work();
  bench.put("c");
  assert.deepEqual(revisionsOf(client).slice(1), [4]);
});

test("watches can be ended by their range, and all at once", () => {
  const bench = new Bench();
  const [all, some] = [bench.open(), bench.open({ range: { from: bytes("a"), to: bytes("b") } })];
  const error = new CaucusError("unavailable", "no");
  bench.hub.end(error, ({ from }) => from.length > 0);
  assert.deepEqual([all.ends, some.ends], [[], [{ kind: "failed", error }]]);
  bench.hub.stop(error);
  assert.deepEqual(all.ends, [{ kind: "failed", error }]);
  assert.throws(() => bench.open(), error);
});

test("N78: a large revision is read in many turns", () => {
  const bench = new Bench();
  for (let from = 0; from < 8_000; from += 500) {
    const operations = Array.from(
      { length: 500 },
      (_, place) => ({ kind: "put", key: bytes(`k${from + place}`), value: bytes("v") }) as const,
    );
    bench.apply({ kind: "batch", operations });
  }
  bench.apply({ kind: "delete-range", ...ALL });
  const { state } = bench;
  const turns = new Set<number>();
  bench.state = {
    scan: (range) => state.scan(range),
    get(key) {
      bench.nowMs += 0.01;
      turns.add(bench.turns);
      return state.get(key);
    },
  };
  const client = bench.open({ revision: 18, previous: true });
  assert.deepEqual(revisionsOf(client), [18]);
  assert.ok(turns.size >= 8, `${turns.size} turns`);
});
