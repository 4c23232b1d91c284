import assert from "node:assert/strict";
import { EventEmitter } from "node:events";
import type { Socket } from "node:net";
import { test } from "node:test";
import { setMemoryShare } from "@caucus/base";
import { Connections } from "./connections.ts";

/** The part of a socket that these tests need. */
class FakeSocket extends EventEmitter {
  readonly remoteAddress: string;

  constructor(remoteAddress: string) {
    super();
    this.remoteAddress = remoteAddress;
  }

  destroy(): void {
    this.emit("close");
  }
}

test("H36: one client can't hold all connections, however busy they are", () => {
  let nowMs = 0;
  const connections = new Connections(16, () => nowMs);
  const connect = (address: string): string | undefined => {
    const socket = new FakeSocket(address) as unknown as Socket;
    connections.arrived(socket);
    return connections.admit(socket, false);
  };
  // None of these connections has been idle for long enough to be replaced.
  const greedy = Array.from({ length: 20 }, () => connect("192.0.2.1"));
  assert.deepEqual(greedy.filter((refusal) => refusal === undefined).length, 14);
  assert.match(
    greedy.at(-1) ?? "",
    /^this client already has 14 connections, all in use; the rest/,
  );
  assert.deepEqual([connect("192.0.2.2"), connect("192.0.2.3")], [undefined, undefined]);
  assert.match(
    connect("192.0.2.4") ?? "",
    /^all 16 client connections are in use; .* set by connections_max$/,
  );
  // A client replaces its own idle connections, not those of others.
  nowMs += 500;
  assert.equal(connect("192.0.2.1"), undefined);
  assert.deepEqual(connections.counts().http, { open: 16, max: 16, evicted: 1, refused: 7 });
});

test("H35: a connection whose request waits to be parsed is not idle", () => {
  let nowMs = 0;
  const connections = new Connections(2, () => nowMs);
  const cut: string[] = [];
  const connect = (name: string, readableLength: number) => {
    const socket = Object.assign(new FakeSocket(name), { readableLength }) as unknown as Socket;
    socket.once("close", () => cut.push(name));
    connections.arrived(socket);
    return { socket, refusal: connections.admit(socket, false) };
  };
  const waiting = connect("192.0.2.1", 65_536);
  connect("192.0.2.2", 0);
  nowMs += 500;
  assert.equal(connections.isQuiet(waiting.socket), false);
  assert.equal(connect("192.0.2.3", 65_536).refusal, undefined);
  nowMs += 500;
  assert.match(connect("192.0.2.4", 0).refusal ?? "", /^all 2 client connections are in use/);
  assert.deepEqual(cut, ["192.0.2.2"]);
});

test("H263: a newcomer replaces one that was refused, then a silent one, and never one that waits", () => {
  const connections = new Connections(1, () => 0);
  connections.setMax({ clients: 1, newcomers: 2, limit: "connections_max" });
  const cut: string[] = [];
  const arrive = (name: string): Socket => {
    const socket = new FakeSocket("192.0.2.1").once("close", () => cut.push(name));
    connections.arrived(socket as unknown as Socket);
    return socket as unknown as Socket;
  };
  const waiting = arrive("waiting");
  connections.awaitsTurn(waiting);
  arrive("silent");
  connections.refused(arrive("refused"));
  arrive("fourth");
  assert.deepEqual([cut, connections.isBehind], [["refused"], false]);
  arrive("fifth");
  assert.deepEqual([cut, connections.isBehind], [["refused"], true]);
  arrive("sixth");
  assert.deepEqual(cut, ["refused", "silent"]);
  connections.hasTurn(waiting);
  assert.deepEqual([connections.admit(waiting, false), connections.isBehind], [undefined, false]);
});

test("H263: thousands may connect before they write, and fewer while memory is nearly full", (t) => {
  t.after(() => setMemoryShare(1));
  const connections = new Connections(1_024, () => 0);
  connections.setMax({ clients: 1_024, newcomers: 100_000, limit: "connections_max" });
  const openAfter = (count: number): number => {
    for (let at = 0; at < count; at++)
      connections.arrived(new FakeSocket("192.0.2.1") as unknown as Socket);
    return connections.counts().undecided.open;
  };
  assert.deepEqual([openAfter(6_000), openAfter(6_000)], [6_000, 10_240]);
  setMemoryShare(0);
  assert.equal(openAfter(1), 4_096);
});

test("H261: a node that is nearly full takes a further connection only in place of an idle one", (t) => {
  t.after(() => setMemoryShare(1));
  let nowMs = 0;
  const connections = new Connections(16, () => nowMs);
  const refusalsOf = (count: number): string[] =>
    Array.from({ length: count }, (_, at) => {
      const socket = new FakeSocket(`192.0.2.${at}`) as unknown as Socket;
      connections.arrived(socket);
      return connections.admit(socket, false) ?? [];
    }).flat();
  setMemoryShare(0);
  assert.match(
    refusalsOf(5).join(),
    /^4 client connections may be open now with this node's memory_mb/,
  );
  setMemoryShare(1);
  assert.deepEqual(refusalsOf(6), []);
  setMemoryShare(0);
  assert.match(refusalsOf(1).join(), /^10 client connections/);
  nowMs += 1_000;
  assert.equal(refusalsOf(11).length, 1);
});
