import type { MemberKey, ReceiptTable } from "@caucus/raft";
import { ReceiptBook } from "../src/receipts/receipt-book.ts";

/** A disk on which writes complete only while `during` runs. */
export class ReceiptDisk {
  table: ReceiptTable = {};
  writes = 0;
  told = 0;
  #waiting: (() => void)[] = [];

  open(self: MemberKey, startCounter = 1): ReceiptBook {
    const save = (table: ReceiptTable): Promise<void> =>
      new Promise((resolve) => {
        this.#waiting.push(() => {
          this.table = table;
          this.writes++;
          resolve();
        });
      });
    const outdated = (): void => void this.told++;
    return new ReceiptBook({ self, startCounter, table: this.table, save, outdated });
  }

  /** Resolves with the result of `work`. Until then, completes all writes. */
  async during<Result>(work: Promise<Result>): Promise<Result> {
    let isOver = false;
    const end = (): void => {
      isOver = true;
    };
    work.then(end, end);
    while (!isOver) {
      await new Promise(setImmediate);
      for (const sync of this.#waiting.splice(0)) sync();
    }
    return await work;
  }
}
