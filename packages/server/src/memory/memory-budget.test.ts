import assert from "node:assert/strict";
import { EventEmitter } from "node:events";
import type { Socket } from "node:net";
import { test } from "node:test";
import { silentLogger } from "@caucus/base";
import { MemoryBudget } from "./memory-budget.ts";
import { followQueue } from "./read-progress.ts";
import { Reservation } from "./reservation.ts";

class FakeSocket extends EventEmitter {}

function connectionOf(remoteAddress: string): Socket {
  const socket = Object.assign(new FakeSocket(), { remoteAddress, destroyed: false });
  const destroy = (): void => {
    socket.destroyed = true;
    socket.emit("close");
  };
  return Object.assign(socket, { destroy }) as unknown as Socket;
}

function harness(idleMsMax = 10) {
  const time = { nowMs: 0 };
  const room = new MemoryBudget({
    of: "things",
    max: 100,
    clientMax: 60,
    idleMsMax,
    logger: silentLogger,
    nowMs: () => time.nowMs,
  });
  return { room, time };
}

/** Undefined if there is no room. */
function sent(room: MemoryBudget, socket: Socket, bytes: number): Reservation | undefined {
  const reservation = new Reservation(room, socket);
  if (!reservation.tryHold(bytes)) return undefined;
  reservation.send(bytes);
  return reservation;
}

test("H29: whoever gives nothing back for longest makes room, and nobody who does", () => {
  const { room, time } = harness();
  const [slow, idle, newcomer] = ["a", "b", "c"].map(connectionOf) as [Socket, Socket, Socket];
  const ofSlow = sent(room, slow, 50);
  time.nowMs = 1;
  sent(room, idle, 50);
  time.nowMs = 9;
  assert.equal(sent(room, newcomer, 30), undefined);
  assert.equal(room.poolFor(30).refuse(newcomer, 30), "things can use at most 100 bytes in total");
  ofSlow?.send(49);
  time.nowMs = 11;
  assert.ok(sent(room, newcomer, 30));
  assert.deepEqual([slow.destroyed, idle.destroyed], [false, true]);
  assert.deepEqual([room.bytes, room.refused, room.ended], [79, 1, 1]);
});

test("H29: one client can't take the room of all, and makes room for itself only", () => {
  const { room, time } = harness();
  const [first, second, other] = ["a", "a", "b"].map(connectionOf) as [Socket, Socket, Socket];
  sent(room, other, 40);
  time.nowMs = 5;
  sent(room, first, 40);
  time.nowMs = 12;
  assert.equal(sent(room, second, 40), undefined);
  assert.equal(room.poolFor(40).refuse(second, 40), "things can use at most 60 bytes per client");
  time.nowMs = 15;
  assert.ok(sent(room, second, 40));
  assert.deepEqual([other.destroyed, first.destroyed], [false, true]);
});

test("H29: what is alone may be larger than the room, and a closed connection holds nothing", () => {
  const { room } = harness();
  const socket = connectionOf("a");
  const reservation = sent(room, socket, 1_000);
  assert.equal(room.bytes, 1_000);
  socket.destroy();
  assert.equal(room.bytes, 0);
  reservation?.giveBack();
  assert.equal(room.bytes, 0);
});

test("H29: a message beyond the whole budget holds up no smaller one", () => {
  const { room } = harness();
  const reserves = (bytes: number) => new Reservation(room, connectionOf("a")).tryHold(bytes);
  assert.deepEqual([1_000, 30, 25, 25, 25, 0.25].map(reserves), [
    true,
    false,
    true,
    true,
    false,
    true,
  ]);
});

test("H29: clients take turns, and so do the connections of one, and nobody overtakes", async () => {
  const { room } = harness();
  const [a1, a2, b] = ["a", "a", "b"].map(connectionOf) as [Socket, Socket, Socket];
  const first = new Reservation(room, connectionOf("c"));
  first.resize(50);
  const order: number[] = [];
  const all = [a1, a1, a1, a2, b].map(async (socket, place) => {
    const reservation = new Reservation(room, socket);
    await reservation.hold(60);
    order.push(place);
    reservation.close();
  });
  assert.ok(!new Reservation(room, connectionOf("d")).tryHold(30));
  first.close();
  await Promise.all(all);
  assert.deepEqual([order, room.bytes, room.waiting], [[0, 4, 3, 1, 2], 0, 0]);
});

test("H29, F9: a connection is idle if it takes only single bytes, but not while it waits for the node", () => {
  const { room, time } = harness(5_000);
  const _handle = { bytesWritten: 1, writeQueueSize: 1 };
  const holder = new Reservation(room, Object.assign(connectionOf("a"), { _handle }));
  const isClosedAfter = (bytes: number) => {
    _handle.bytesWritten += bytes;
    time.nowMs += 5_001;
    return new Reservation(room, connectionOf("b")).tryHold(60);
  };
  holder.resize(60);
  assert.ok(!isClosedAfter(0));
  holder.send(60);
  assert.deepEqual([20_000, 20_000, 100].map(isClosedAfter), [false, false, true]);
});

test("H29: a client has time to read each step that the system accepts, but no more than 45 s", () => {
  const { room, time } = harness(5_000);
  const _handle = { bytesWritten: 1, writeQueueSize: 1 };
  const socket = Object.assign(connectionOf("a"), { _handle });
  new Reservation(room, socket).send(60);
  time.nowMs += 5_000;
  const keepsItsMemory = (bytes: number, seconds: number) => {
    _handle.bytesWritten += bytes;
    for (let second = 0; second < seconds; second++, time.nowMs += 1_000)
      if (new Reservation(room, connectionOf("b")).tryHold(60)) return second;
    return "throughout";
  };
  // These are the steps of Linux for a client that reads 33 kB a second.
  for (let step = 0; step < 3; step++) assert.equal(keepsItsMemory(1_400_000, 42), "throughout");
  assert.equal(keepsItsMemory(40_000_000, 100), 45);
});

test("H29: a client that stopped reading long ago makes nobody wait", (t) => {
  t.mock.timers.enable({ apis: ["setTimeout"] });
  const { room, time } = harness(5_000);
  const _handle = { bytesWritten: 1, writeQueueSize: 1 };
  new Reservation(room, Object.assign(connectionOf("a"), { _handle })).send(60);
  _handle.bytesWritten += 4_000_000;
  for (; time.nowMs < 51_000; time.nowMs += 500) t.mock.timers.tick(500);
  assert.ok(new Reservation(room, connectionOf("b")).tryHold(60));
});

test("H29: a client that has taken everything is not idle, however long the node takes for the next part", () => {
  for (const layer of ["socket", "queue"] as const) {
    const { room, time } = harness(5_000);
    const [socket, queue] = [
      Object.assign(connectionOf("a") as Omit<Socket, "writableLength">, { writableLength: 0 }),
      { hasUnsent: false },
    ];
    followQueue(socket, queue);
    new Reservation(room, socket).send(60);
    const isClosedLater = () => {
      time.nowMs += 5_001;
      return new Reservation(room, connectionOf("b")).tryHold(60);
    };
    assert.ok(!isClosedLater() && !isClosedLater());
    if (layer === "socket") socket.writableLength = 1;
    else queue.hasUnsent = true;
    assert.ok(isClosedLater(), layer);
  }
});
