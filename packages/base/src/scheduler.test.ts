import assert from "node:assert/strict";
import { test } from "node:test";
import { Scheduler } from "./scheduler.ts";

/** An event loop in which only work takes time. */
function harness() {
  const time = { nowMs: 0 };
  const turns: (() => void)[] = [];
  const slices = new Scheduler({
    monotonicMs: () => time.nowMs,
    defer: (turn) => turns.push(turn),
  });
  const done: string[] = [];
  /** Work that takes `ms`. */
  const work = (name: string, ms: number) => (): void => {
    done.push(name);
    time.nowMs += ms;
  };
  /** Uses up the time for further work in this turn. */
  const useUp = (): void => {
    slices.run("ordinary", () => {
      time.nowMs += 20;
    });
  };
  /** Runs the next turn and returns what it did. */
  const turn = (): string[] => {
    done.length = 0;
    for (const run of turns.splice(0)) run();
    return [...done];
  };
  return { done, slices, time, turn, turns, useUp, work };
}

test("N65: a turn ends when its time is used up, and the rest goes on in the next one, in order", () => {
  const { slices, turn, useUp, work } = harness();
  useUp();
  for (const name of ["a", "b", "c", "d", "e"]) slices.run("ordinary", work(name, 8));
  assert.deepEqual(turn(), ["a", "b", "c"]);
  assert.deepEqual(turn(), ["d", "e"]);
  assert.deepEqual(turn(), []);
});

test("N65: work is done at once while the turn has time left", () => {
  const { done, slices, turn, work } = harness();
  slices.run("ordinary", work("a", 4));
  slices.run("ordinary", work("b", 16));
  slices.run("ordinary", work("c", 16));
  assert.deepEqual(done, ["a", "b"]);
  assert.deepEqual(turn(), ["c"]);
  slices.run("ordinary", work("d", 4));
  slices.run("ordinary", work("e", 4));
  assert.deepEqual(done, ["c", "d"], "c took most of the time");
  assert.deepEqual(turn(), ["e"]);
});

test("N65: what waits joins earlier work of its turn in one batch of the log", () => {
  const { slices, turn, work } = harness();
  slices.run("ordinary", () => {
    slices.at("log", work("raft", 0));
    work("a", 20)();
  });
  slices.run("ordinary", work("b", 1));
  assert.deepEqual(turn(), ["b", "raft"]);
});

test("N65: health checks begin as soon as they arrive, twenty of their steps per turn", () => {
  const { done, slices, turn, useUp, work } = harness();
  useUp();
  slices.connectionCame();
  slices.run("ordinary", work("a", 1));
  for (let count = 0; count < 21; count++) slices.run("watching", work("probe", 1));
  assert.deepEqual(done, Array(20).fill("probe"));
  assert.deepEqual(turn(), ["probe"], "other work rests, since a connection came");
  slices.run("watching", work("probe", 1));
  assert.deepEqual(done, ["probe", "probe"]);
  assert.deepEqual(turn(), ["a"]);
});

test("N65: no class of work waits for another one: each has a part of every turn", () => {
  const { slices, turn, useUp, work } = harness();
  const passAtOnce = (): void => {
    for (let count = 0; count < 20; count++) slices.run("watching", () => {});
  };
  useUp();
  passAtOnce();
  for (let count = 0; count < 3; count++) slices.run("long", work("long", 20));
  for (let count = 0; count < 9; count++) slices.run("ordinary", work("ordinary", 12));
  slices.run("watching", work("watching", 1));
  assert.deepEqual(turn(), ["watching", "ordinary", "ordinary", "long"]);
  passAtOnce();
  slices.run("watching", work("watching", 1));
  assert.deepEqual(turn(), ["watching", "ordinary", "ordinary", "long"]);
});

test("N65: what is read for large answers counts with the time that these take afterwards", () => {
  const { slices, turn, useUp, work } = harness();
  useUp();
  for (const name of ["a", "b", "c"]) {
    slices.run("ordinary", () => {
      work(name, 1)();
      slices.owe(5_000_000);
    });
  }
  assert.deepEqual(turn(), ["a"]);
  assert.deepEqual(turn(), ["b"]);
});

test("N65: while connections arrive, client work rests, but no longer than it worked before", () => {
  const { slices, time, turn, useUp, work } = harness();
  useUp();
  for (const name of ["a", "b", "c", "d"]) slices.run("ordinary", work(name, 30));
  assert.deepEqual(turn(), ["a"]);
  const turnsOf = (ms: number, count: number): string[][] =>
    Array.from({ length: count }, () => {
      slices.connectionCame();
      const done = turn();
      time.nowMs += ms;
      return done;
    });
  // Client work rests for at most 250 ms, even after a long time without new connections.
  assert.deepEqual(turnsOf(2, 126), [...Array(125).fill([]), ["b"]]);
  // "b" and the turn after it took 32 ms.
  assert.deepEqual(turnsOf(1, 33), [...Array(32).fill([]), ["c"]]);
  assert.deepEqual(turn(), ["d"], "no connection came");
});

test("N65: turns that finish earlier work hardly count as rest, but it ends after half a second", () => {
  const { slices, time, turn, useUp, work } = harness();
  useUp();
  for (const name of ["a", "b"]) slices.run("ordinary", work(name, 30));
  assert.deepEqual(turn(), ["a"]);
  const done = Array.from({ length: 7 }, () => {
    slices.connectionCame();
    time.nowMs += 99;
    return turn();
  });
  assert.deepEqual(done, [[], [], [], [], [], [], ["b"]]);
});

test("N65: two thousand connections at once are accepted before further client work begins", () => {
  const { slices, time, turn, work } = harness();
  time.nowMs = 1_000;
  let begun = 0;
  for (let accepted = 0; accepted < 2_000; accepted++) {
    slices.connectionCame();
    slices.run("connecting", work("connection", 0.1));
    slices.run("ordinary", work("request", 0.5));
    time.nowMs += 0.1;
    begun += turn().length;
  }
  assert.equal(begun, 0);
  assert.equal(turn().length > 0, true);
});

test("N66: no work is refused, however much waits and for however long", () => {
  const { slices, time, turn, useUp } = harness();
  useUp();
  let done = 0;
  for (let count = 0; count < 11_000; count++) slices.run("long", () => done++);
  time.nowMs += 60_000;
  while (slices.waiting > 0) turn();
  assert.equal(done, 11_000);
});

test("N66: only the work that has waited is told of that wait", () => {
  const { slices, time, turn, useUp } = harness();
  useUp();
  const waits: number[] = [];
  slices.run("long", () => waits.push(slices.waitedMs));
  time.nowMs += 6_000;
  turn();
  assert.deepEqual([...waits, slices.waitedMs], [6_000, 0]);
});

test("N66: begun work goes first; addresses take turns, and so do the connections of each", () => {
  const { slices, turn, useUp, work } = harness();
  useUp();
  const burst = { client: "10.0.0.1", connection: {} };
  for (const name of ["a1", "a2", "a3"]) slices.runFor(burst, "arriving", work(name, 1));
  slices.runFor({ client: "10.0.0.1", connection: {} }, "arriving", work("b", 1));
  slices.runFor({ client: "10.0.0.2", connection: {} }, "arriving", work("c", 1));
  slices.runFor(burst, "ordinary", work("begun", 1));
  assert.deepEqual(turn(), ["begun", "a1", "c", "b", "a2", "a3"]);
});

test("N65: long work and events keep turns short, but get their share of turns that are long anyway", () => {
  for (const workClass of ["long", "events"] as const) {
    const { slices, time, turn, work } = harness();
    for (let count = 0; count < 100; count++) slices.run(workClass, work("step", 0.125));
    assert.equal(turn().length, 2);
    time.nowMs += 7.75;
    assert.equal(turn().length, 16);
    assert.deepEqual([turn().length, turn().length], [4, 2]);
  }
});

test("N65: a step that is asked for during its own or a later one waits for the next turn", () => {
  const { slices, turn, turns, work } = harness();
  slices.at("flush", () => {
    work("flush", 0)();
    slices.at("flush", work("next flush", 0));
  });
  slices.at("log", () => {
    work("log", 0)();
    slices.at("log", work("next log", 0));
  });
  assert.deepEqual(turn(), ["log", "flush"]);
  assert.deepEqual(turn(), ["next log", "next flush"]);
  assert.equal(turns.length, 0);
});

test("N65: a request and its answer take one turn each, and a small frame none", () => {
  const { slices, turn, turns, work } = harness();
  slices.charge("frames", 0.01);
  assert.equal(turns.length, 0);
  slices.run("arriving", () => slices.at("log", work("ask", 0)));
  assert.deepEqual([turns.length, turn(), turns.length], [1, ["ask"], 0]);
  slices.at("log", () => slices.run("ordinary", () => slices.at("flush", work("answer", 0))));
  assert.deepEqual([turn(), turns.length], [["answer"], 0]);
});

test("N65: frames have their own time, also while other work rests or has used up the turn", () => {
  const { slices, turn, useUp, work } = harness();
  useUp();
  slices.connectionCame();
  slices.run("ordinary", work("rests", 1));
  slices.charge("frames", 4);
  assert.deepEqual([slices.hasTime("frames"), slices.hasTime("members")], [false, true]);
  const read = (name: string) => (): void => {
    work(name, 0)();
    slices.charge("frames", 2);
    if (name === "a") slices.later("frames", work("a again", 0));
  };
  for (const name of ["a", "b", "c"]) slices.later("frames", read(name));
  assert.equal(slices.waiting, 1);
  assert.deepEqual(turn(), ["a", "b"]);
  assert.deepEqual(turn(), ["c", "a again", "rests"]);
});

test("N65: an error in one piece of work does not end the turns", () => {
  const { done, slices, turn, work } = harness();
  slices.later("ordinary", () => assert.fail("a bug"));
  slices.later("ordinary", work("next", 0));
  slices.at("log", work("log", 0));
  assert.throws(turn, /a bug/);
  assert.deepEqual([[...done], turn()], [["log"], ["next"]]);
});
