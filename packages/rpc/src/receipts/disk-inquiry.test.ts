import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { ReceiptDisk } from "../../testing/receipt-disk.ts";
import { DiskInquiry } from "./disk-inquiry.ts";
import type { ReceiptBook } from "./receipt-book.ts";

const [A, B, C] = ["a", "b", "c"].map((digit) => digit.repeat(32)) as [string, string, string];

/** A member with its disk. */
class Party {
  readonly key: string;
  readonly disk = new ReceiptDisk();
  book: ReceiptBook;
  /** What the real member answers when asked whether it may hold a receipt. */
  mayHold: (number: number) => Promise<boolean> = async () => true;
  #starts = 1;

  constructor(key: string, table = {}) {
    this.key = key;
    this.disk.table = table;
    this.book = this.disk.open(key);
  }

  restart(): void {
    this.book = this.disk.open(this.key, ++this.#starts);
  }

  /** Connects to another member, as it would over the network. Returns whether it is welcomed. */
  async calls(callee: Party): Promise<boolean> {
    const inquiry = new DiskInquiry(callee.book, this.key, this.#starts, this.mayHold);
    const number = inquiry.ask(false) ?? assert.fail("the first question");
    const before = await this.disk.during(this.book.take(callee.key, number, callee.book.table));
    if (before === undefined) return false;
    return (await callee.disk.during(inquiry.answered(number, before))) === "noted";
  }
}

describe("an inquiry after a disk", () => {
  it("T7: finds a copy, whatever it was started, by what the original got since", async () => {
    const [original, witness, other] = [new Party(A), new Party(B), new Party(C)];
    assert.ok(await original.calls(witness));
    for (let starts = 1; starts <= 5; starts++) {
      const copy = new Party(A, original.disk.table);
      original.restart();
      assert.ok(await original.calls(witness));
      for (let start = 0; start < starts; start++) copy.restart();
      assert.equal(await copy.calls(witness), false);
      assert.equal(copy.disk.told, 1);
      // A member that neither met the original nor heard about it can't detect the copy.
      assert.ok(await new Party(A, copy.disk.table).calls(new Party(C)));
      assert.ok(await other.calls(witness));
      assert.equal(await copy.calls(other), false);
    }
  });

  it("T24: a receipt that somebody else took in the holder's name is held against nobody", async () => {
    const [holder, giver, stranger] = [new Party(A), new Party(B), new Party(A)];
    assert.ok(await holder.calls(giver));
    stranger.disk.table = holder.disk.table;
    stranger.restart();
    stranger.mayHold = async (number) => (holder.book.held[B] ?? 0) >= number;
    assert.equal(await stranger.calls(giver), false);
    holder.restart();
    assert.ok(await holder.calls(giver));
  });

  it("T20: does not hold against a disk what it lacked when the question left", async () => {
    const [holder, giver, third] = [new Party(A), new Party(B), new Party(C)];
    const inquiry = new DiskInquiry(giver.book, A, 1, async () => true);
    const number = inquiry.ask(false) ?? assert.fail();
    assert.equal(inquiry.ask(true), undefined, "one question at a time");
    const before = await holder.disk.during(holder.book.take(B, number, giver.book.table));
    // Before the reply arrives, the holder stores another receipt, and the giver
    // learns of that receipt.
    assert.ok(await holder.calls(third));
    await giver.disk.during(giver.book.learn(third.book.table));
    assert.equal(await giver.disk.during(inquiry.answered(number, before ?? {})), "noted");
    assert.ok(inquiry.isInDoubt, "so it asks again");
    inquiry.ask(false);
    assert.equal(await giver.disk.during(inquiry.answered(number, holder.book.held)), "noted");
    assert.equal(inquiry.isInDoubt, false);
    assert.equal(await inquiry.answered(number, {}), "unasked", "which says nothing of the disk");
  });

  it("T20: never refuses a disk that lost nothing, however often it was started alone", async () => {
    const [holder, giver] = [new Party(A), new Party(B)];
    for (const starts of [1, 0, 7]) {
      for (let start = 0; start < starts; start++) holder.restart();
      assert.ok(await holder.calls(giver));
      giver.restart();
      assert.ok(await holder.calls(giver));
    }
  });
});
