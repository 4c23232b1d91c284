import assert from "node:assert/strict";
import { test } from "node:test";
import { Progress } from "./progress.ts";
import type { OpenWatch, WatchWriter } from "./watch-writer.ts";

test("E4: a request for progress asks 1,000 watches at a time, and is answered after the last", async () => {
  const asked: OpenWatch[] = [];
  const answers: number[] = [];
  const watches = new Map<bigint, OpenWatch>();
  for (let id = 0n; id < 2_500n; id++) {
    const mark = (): void => void asked.push(watch);
    const watch = { id, told: 0, stream: { watch: { mark } } } as OpenWatch;
    watches.set(id, watch);
  }
  const progress = new Progress({
    watches,
    writer: { defers: () => false } as unknown as WatchWriter,
    latest: () => 7,
    answer: (revision) => answers.push(revision),
  });
  progress.ask();
  for (const [done, watch] of asked.entries()) {
    assert.equal(asked.length, Math.min(done + 1_000, 2_500));
    assert.equal(answers.length, 0);
    // Every third watch ends before it has its mark.
    if (done % 3 === 0) {
      watches.delete(watch.id);
      progress.strike(watch);
    } else progress.marked(watch, 7);
    await Promise.resolve();
  }
  assert.deepEqual([new Set(asked).size, answers], [2_500, [7]]);
});

test("N355: no events are held back for an answer while a watch of the stream waits for a deletion", async () => {
  const heldBack = async (awaitsDeletion: boolean): Promise<boolean> => {
    const [slow, quick] = [0n, 1n].map((id) => {
      const watch = { mark() {}, awaitsDeletion: () => awaitsDeletion && id === 0n };
      return { id, told: 0, stream: { watch } } as OpenWatch;
    }) as [OpenWatch, OpenWatch];
    let latest = 7;
    const progress = new Progress({
      watches: new Map([slow, quick].map((watch) => [watch.id, watch])),
      writer: { defers: () => false } as unknown as WatchWriter,
      latest: () => latest,
      answer: () => assert.fail("one watch is ahead of the other"),
    });
    progress.ask();
    latest = 9;
    progress.told(quick, 9);
    progress.marked(quick, 9);
    progress.marked(slow, 7);
    await Promise.resolve();
    return progress.holdsBack(quick, 10, () => {});
  };
  assert.deepEqual([await heldBack(false), await heldBack(true)], [true, false]);
});
