import { CaucusError } from "@caucus/base";
import type { Receipts, ReceiptTable } from "@caucus/raft";
import { checkCounter, checkIdentity } from "../grpc/protocol.ts";
import type { ReceiptMessage } from "../messages/proto-types.ts";
import { HOLDERS_MAX, RECEIPTS_MAX } from "./receipt-book.ts";

/** The receipts on each disk, by the key of the holder. */
type ReceiptTableMessage = ReceiptMessage["known"];

export function toReceiptTableMessage(table: ReceiptTable): ReceiptTableMessage {
  return Object.fromEntries(Object.entries(table).map(([key, numbers]) => [key, { numbers }]));
}

/** @throws CaucusError `invalid_argument` */
export function fromReceiptTableMessage(message: ReceiptTableMessage, field: string): ReceiptTable {
  const rows = Object.entries(message);
  checkCount(rows.length, HOLDERS_MAX, field);
  return Object.fromEntries(
    rows.map(([holder, { numbers }]) => [
      checkIdentity(holder, field),
      checkReceipts(numbers, `${field}.${holder}`),
    ]),
  );
}

/** Checks receipts received from another node. @throws CaucusError `invalid_argument` */
export function checkReceipts(receipts: Receipts, field: string): Receipts {
  const entries = Object.entries(receipts);
  checkCount(entries.length, RECEIPTS_MAX, field);
  for (const [giver, number] of entries) {
    checkCounter(number, `${field}.${checkIdentity(giver, field)}`);
  }
  return receipts;
}

function checkCount(count: number, max: number, field: string): void {
  if (count <= max) return;
  const message = `${field} must have at most ${max} entries, not ${count}`;
  throw new CaucusError("invalid_argument", message);
}
