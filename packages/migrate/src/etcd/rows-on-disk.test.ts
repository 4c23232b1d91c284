import assert from "node:assert/strict";
import { tmpdir } from "node:os";
import { Readable } from "node:stream";
import { test } from "node:test";
import { createSeededRng } from "@caucus/base";
import { spool } from "@caucus/etcd";
import { RowSorter, Run } from "./rows-on-disk.ts";

const keyOf = (at: number): Uint8Array => Uint8Array.of(at >> 8, at & 0xff);

test("rows come back by rank, and in their order within a rank, from any number of runs", async () => {
  const rng = createSeededRng(1);
  for (const count of [0, 1, 40, 41, 300, 3_000]) {
    await using file = await spool(Readable.from([]), tmpdir());
    const sorter = new RowSorter({ fd: file.fd, bytes: 0 }, 10_000);
    const rows = Array.from({ length: count }, (_, at) => ({
      key: keyOf(at),
      value: Uint8Array.of(at),
      rank: 2 ** 45 + Math.floor(rng.next() * 50),
    }));
    for (const row of rows) sorter.add(row, row.rank);
    rows.sort((a, b) => a.rank - b.rank);
    assert.deepEqual([...sorter.sorted()], rows);
  }
});

test("a run finds each of its rows and no other, also across blocks", async () => {
  await using file = await spool(Readable.from([]), tmpdir());
  const run = new Run({ fd: file.fd, bytes: 0 });
  assert.equal(run.get(keyOf(1)), undefined);
  const valueAt = (at: number): Uint8Array => new Uint8Array(at === 301 ? 200_000 : 999).fill(at);
  for (let at = 1; at < 600; at += 2) run.add({ key: keyOf(at), value: valueAt(at) });
  run.flush();
  for (let at = 601; at >= 0; at--)
    assert.deepEqual(run.get(keyOf(at)), at % 2 === 1 && at < 600 ? valueAt(at) : undefined);
  const found = (from: number, to: number | undefined, limit: number): number =>
    run.scan({ from: keyOf(from), to: to === undefined ? to : keyOf(to), limit }).length;
  assert.deepEqual(
    [found(0, undefined, 999), found(101, 401, 999), found(100, 402, 999), found(2, 600, 70)],
    [300, 150, 151, 70],
  );
});
