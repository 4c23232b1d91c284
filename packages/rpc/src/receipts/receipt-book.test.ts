import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { ReceiptDisk } from "../../testing/receipt-disk.ts";
import { HOLDERS_MAX, RECEIPTS_MAX } from "./receipt-book.ts";

const [A, B, C] = ["a", "b", "c"].map((digit) => digit.repeat(32)) as [string, string, string];

describe("the book of receipts", () => {
  it("T20: tells of the own disk only what is on it, in one write for all that comes meanwhile", async () => {
    const disk = new ReceiptDisk();
    const book = disk.open(A);
    const noted = Promise.all([book.take(B, 5, {}), book.take(C, 6, {})]);
    assert.deepEqual(book.held, {}, "not yet on disk");
    await disk.during(noted);
    assert.deepEqual(book.held, { [B]: 5, [C]: 6 });
    assert.deepEqual(disk.table, { [A]: { [B]: 5, [C]: 6 } });
    assert.equal(disk.writes, 1);
    await disk.during(book.take(B, 4, {}));
    assert.equal(disk.writes, 1, "an older receipt changes nothing");
  });

  it("T7: is told when somebody knows a later state of its disk, and notes nothing then", async () => {
    const disk = new ReceiptDisk();
    const book = disk.open(A);
    assert.deepEqual(await disk.during(book.take(B, 5, { [A]: {} })), {});
    assert.equal(await book.take(C, 6, { [A]: { [B]: 6 } }), undefined);
    await book.learn({ [A]: { [C]: 1 } });
    assert.equal(disk.told, 2);
    assert.deepEqual(book.held, { [B]: 5 });
  });

  it("gives one number to one start, and none twice, also when a crash has lost it", () => {
    const disk = new ReceiptDisk();
    const book = disk.open(B, 4);
    const first = book.give(A, 1, false);
    assert.equal(book.give(A, 1, false), first);
    const others = [book.give(A, 2, false), book.give(C, 1, false), book.give(A, 2, true)];
    others.push(disk.open(B, 5).give(A, 2, false));
    const all = [first, ...others];
    assert.deepEqual(
      all,
      [...new Set(all)].sort((one, other) => one - other),
    );
  });

  it("forgets keys that were removed, but not that the own disk has met them", async () => {
    const disk = new ReceiptDisk();
    const book = disk.open(A);
    await disk.during(book.take(C, 1, {}));
    await disk.during(book.learn({ [B]: { [C]: 2, [A]: 3 }, [C]: { [A]: 1 } }));
    book.forget([C]);
    await disk.during(book.learn({ [B]: { [C]: 9, [A]: 4 }, [C]: { [A]: 9 } }));
    assert.deepEqual(book.table, { [A]: { [C]: 1 }, [B]: { [A]: 4 } });
    book.forget([C, A]);
    await disk.during(book.take(B, 2, {}));
    assert.deepEqual(disk.table[A], { [C]: 1, [B]: 2 }, "a removed member still says the truth");
  });

  it("remembers a key again whose removal was undone", async () => {
    const disk = new ReceiptDisk();
    const book = disk.open(A);
    book.forget([C]);
    book.forget([B]);
    await disk.during(Promise.all([book.record(B, { [A]: 1 }), book.record(C, { [A]: 2 })]));
    assert.deepEqual(book.table, { [A]: {}, [C]: { [A]: 2 } });
  });

  it("is bounded, and never drops the own row", async () => {
    const disk = new ReceiptDisk();
    const book = disk.open(A);
    const keyOf = (number: number): string => number.toString(16).padStart(32, "0");
    const numbers = Array.from({ length: RECEIPTS_MAX + 9 }, (_, number) => number + 1);
    await disk.during(book.take(B, 1, {}));
    await disk.during(Promise.all(numbers.map((number) => book.take(keyOf(number), number, {}))));
    await disk.during(Promise.all(numbers.map((number) => book.record(keyOf(number), { [A]: 1 }))));
    assert.equal(Object.keys(book.table).length, HOLDERS_MAX);
    assert.deepEqual(Object.values(book.held), numbers.slice(9));
  });
});
