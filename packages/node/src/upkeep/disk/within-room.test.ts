import assert from "node:assert/strict";
import { test } from "node:test";
import type { Message, PeerHandler, SnapshotHeader, SnapshotReceiver } from "@caucus/raft";
import type { DiskSpace } from "@caucus/storage";
import { withinRoom } from "./within-room.ts";

test("N153: a snapshot may take a quarter of an exhausted disk, and the next try has to wait", () => {
  let nowMs = 0;
  const receiver: SnapshotReceiver = { write: (_, done) => done(), finish() {}, abort() {} };
  const handler = withinRoom(
    { receiveSnapshot: (_) => receiver } as PeerHandler,
    { reading: { state: "exhausted", free: { bytes: 200 } } } as DiskSpace,
    { monotonicMs: () => nowMs, wallMs: () => 0 },
  );
  const send = (bytes: number): string => {
    let outcome = "refused";
    handler.receiveSnapshot({} as SnapshotHeader)?.write(new Uint8Array(bytes), (error) => {
      outcome = error === undefined ? "taken" : "given up";
    });
    return outcome;
  };
  assert.deepEqual([send(50), send(51), send(1)], ["taken", "given up", "refused"]);
  nowMs += 10_000;
  assert.equal(send(1), "taken");
});

test("N155: between two looks at the disk, entries take little more than an eighth of its room", () => {
  let nowMs = 0;
  const readingOf = (bytes: number) => ({ state: "full", free: { bytes } });
  const space = { reading: readingOf(20_000) };
  const taken: Message[] = [];
  const handler = withinRoom(
    { receive: (messages) => void taken.push(...messages) } as PeerHandler,
    space as DiskSpace,
    { monotonicMs: () => nowMs, wallMs: () => 0 },
  );
  const send = (message: object): number => {
    handler.receive(new Array<Message>(10).fill(message as Message));
    return taken.splice(0).length;
  };
  const append = { kind: "append", entries: [{ data: new Uint8Array(1_000) }] };
  assert.deepEqual([send(append), send(append)], [3, 0]);
  assert.deepEqual([send({ kind: "heartbeat" }), send({ ...append, entries: [] })], [10, 10]);
  space.reading = readingOf(0);
  assert.deepEqual([send(append), send(append)], [1, 0]);
  nowMs += 1_000;
  assert.equal(send(append), 1);
});
