import assert from "node:assert/strict";
import { Socket } from "node:net";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { setMemoryShare } from "@caucus/base";
import { HandshakeQueue } from "./handshake-queue.ts";

test("H265: clients wait in order only while memory is short, and no slow one keeps its place", async (t) => {
  t.mock.timers.enable({ apis: ["setTimeout", "setInterval"] });
  t.after(() => setMemoryShare(1));
  const queue = new HandshakeQueue();
  const begun: Socket[] = [];
  /** Each ends its handshake at once, and is not admitted. */
  const come = (count: number, isOfClient = true): Socket[] =>
    Array.from({ length: count }, () => {
      const socket = new Socket().once("close", () => queue.leave(socket));
      queue.enter(socket, isOfClient, () => {
        begun.push(socket);
        queueMicrotask(() => queue.leave(socket));
      });
      return socket;
    });
  const settle = async (): Promise<void> => {
    for (let turn = 0; turn < 30; turn++) await nextTurn(t.mock.timers.tick(1));
  };
  come(300);
  await settle();
  assert.equal(begun.splice(0).length, 300);
  setMemoryShare(1 / 8);
  const crowd = come(300);
  await settle();
  assert.deepEqual(begun.splice(0), crowd.slice(0, 128));
  const nodes = come(20, false);
  await settle();
  assert.deepEqual(begun.splice(0), nodes);
  crowd[128]?.emit("close");
  queue.admitted(crowd[0] as Socket);
  crowd[1]?.emit("close");
  await settle();
  assert.deepEqual(
    begun.splice(0).map((socket) => crowd.indexOf(socket)),
    [129, 130],
  );
  for (const count of [128, 41]) {
    t.mock.timers.tick(2_000);
    await settle();
    assert.equal(begun.splice(0).length, count);
  }
});
