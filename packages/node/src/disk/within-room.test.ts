import assert from "node:assert/strict";
import { test } from "node:test";
import type { PeerHandler, SnapshotHeader, SnapshotReceiver } from "@caucus/raft";
import type { DiskSpace } from "@caucus/storage";
import { withinRoom } from "./snapshot-room.ts";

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
