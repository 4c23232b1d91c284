import assert from "node:assert/strict";
import { constants } from "node:os";
import { describe, it, test } from "node:test";
import { diskRefusal, failureText, storageFailure } from "../storage-failure.ts";
import type { StorageWrite } from "../storage-write.ts";
import { DatabaseWriter } from "./database-writer.ts";
import type { GroupWriteRequest, WriterRequest } from "./writer-protocol.ts";

const META = {
  memberKey: "0123456789abcdef0123456789abcdef",
  hardState: { term: 0, vote: undefined },
  compacted: { index: 0, term: 0 },
  generation: 1,
};

const STATE: StorageWrite = { kind: "state", generation: 1, changes: [] };
const SYNCED: StorageWrite = { kind: "generation-seal", generation: 2 };

function newWriter(): {
  writer: DatabaseWriter;
  posted: WriterRequest[];
  calls: string[];
  append: (name: string, write: StorageWrite) => void;
} {
  const posted: WriterRequest[] = [];
  const calls: string[] = [];
  const writer = new DatabaseWriter(META, (error) => void calls.push(`poisoned: ${error.message}`));
  writer.connect({ post: (request) => void posted.push(request) });
  const append = (name: string, write: StorageWrite): void => {
    writer.append(
      write,
      (error) => void calls.push(`${name} ${error === undefined ? "durable" : "failed"}`),
      (error) => void calls.push(`${name} ${error === undefined ? "written" : "not written"}`),
    );
  };
  return { writer, posted, calls, append };
}

test("a full disk and a lack of open files can be told from other failures", () => {
  const errors: Error[] = [];
  const messages = ["No space left on device: While appending", "Too many open files", "EIO"];
  for (const message of messages.map((said) => `IO error: ${said}`)) {
    new DatabaseWriter(META, (error) => errors.push(error)).receive({ kind: "failed", message });
  }
  const codes = errors.map(({ cause }) => (cause as NodeJS.ErrnoException | undefined)?.code);
  assert.deepEqual(codes, ["ENOSPC", "EMFILE", undefined]);
});

test("a quota counts as a full disk, even if Node.js has no name for its error", () => {
  const refusalOf = (errno: number) => {
    const error = Object.assign(new Error("UNKNOWN: unknown error, write"), { errno: -errno });
    return diskRefusal(storageFailure(failureText(error)));
  };
  assert.equal(refusalOf(constants.errno.EDQUOT), "full");
  assert.equal(refusalOf(constants.errno.EIO), undefined);
});

const turn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

describe("DatabaseWriter", () => {
  it("hands over each write at once, so that the disk works while the turn goes on", () => {
    const { posted, append } = newWriter();
    append("a", SYNCED);
    append("b", STATE);
    assert.deepEqual(
      (posted as GroupWriteRequest[]).map(({ last, synced }) => `${last} ${synced}`),
      ["1 true", "2 false"],
    );
  });

  it("S31: pauses after earlier writes, and goes on in order even if the work fails", async () => {
    const { writer, posted, calls, append } = newWriter();
    const numbers = () => (posted as GroupWriteRequest[]).map(({ last }) => last);
    assert.deepEqual(await writer.whilePaused(async () => numbers()), []);
    append("a", STATE);
    const paused = writer.whilePaused(async () => {
      append("c", SYNCED);
      await turn();
      calls.push(`work after ${numbers()}`);
      throw new Error("no room");
    });
    append("b", STATE);
    await turn();
    await turn();
    writer.receive({ kind: "written", last: 2, durable: true, durationMs: 0 });
    await assert.rejects(paused, /no room/);
    append("d", STATE);
    assert.deepEqual(calls, ["a written", "a durable", "work after 1,2"]);
    assert.deepEqual(numbers(), [1, 2, 3, 4, 5]);
  });

  it("S2: reports in order, unsynced writes as durable only with a synced one behind them", async () => {
    const { writer, calls, append } = newWriter();
    append("a", STATE);
    await turn();
    append("b", STATE);
    append("c", SYNCED);
    await turn();
    writer.receive({ kind: "written", last: 1, durable: false, durationMs: 0 });
    assert.deepEqual(calls.splice(0), ["a written"]);
    writer.receive({ kind: "written", last: 3, durable: true, durationMs: 0 });
    assert.deepEqual(calls, ["b written", "c written", "a durable", "b durable", "c durable"]);
  });

  it("S9: gives the error of a failed write to it, to all that wait, and to all that come", async () => {
    const { writer, posted, calls, append } = newWriter();
    append("a", STATE);
    await turn();
    writer.receive({ kind: "written", last: 1, durable: false, durationMs: 0 });
    append("b", SYNCED);
    await turn();
    append("c", STATE);
    writer.receive({ kind: "failed", message: "no space" });
    await turn();
    assert.deepEqual(calls.splice(0), [
      "a written",
      "poisoned: writing to the data directory failed: no space",
      "a failed",
      "b not written",
      "b failed",
      "c not written",
      "c failed",
    ]);
    append("d", SYNCED);
    assert.deepEqual(calls, []);
    await turn();
    assert.deepEqual(calls, ["d not written", "d failed"]);
    writer.receive({ kind: "failed", message: "again" });
    assert.equal(calls.length, 2);
    assert.equal(posted.length, 3);
  });
});
