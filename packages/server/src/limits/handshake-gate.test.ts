import assert from "node:assert/strict";
import { Socket } from "node:net";
import { test } from "node:test";
import { setMemoryShare } from "@caucus/base";
import { HandshakeGate } from "./handshake-gate.ts";

test("H265: handshakes wait in order only while memory is short, and no slow one keeps its place", (t) => {
  t.mock.timers.enable({ apis: ["setTimeout"] });
  t.after(() => setMemoryShare(1));
  const gate = new HandshakeGate();
  const passed: Socket[] = [];
  const come = (count: number): Socket[] =>
    Array.from({ length: count }, () => {
      const socket = new Socket();
      gate.enter(socket, () => passed.push(socket));
      return socket;
    });
  come(300);
  assert.equal(passed.splice(0).length, 300);
  setMemoryShare(1 / 8);
  const crowd = come(300);
  assert.deepEqual([passed.length, gate.waiting], [128, 172]);
  crowd[128]?.emit("close");
  gate.leave(crowd[0] as Socket);
  crowd[1]?.emit("close");
  assert.deepEqual(
    passed.slice(128).map((socket) => crowd.indexOf(socket)),
    [129, 130],
  );
  t.mock.timers.tick(2_000);
  assert.equal(passed.length, 258);
  t.mock.timers.tick(2_000);
  assert.deepEqual([passed.length, gate.waiting], [299, 0]);
});
