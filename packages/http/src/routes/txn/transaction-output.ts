/** Turns the result of a transaction into the answer of `POST /api/txn`, a `TxnAnswerBody`. */
import type { GetKeys, OperationResult, RangeForm, RowResult, TransactResult } from "@caucus/node";
import { withoutFirstComma } from "@caucus/node/page-format";
import { TXN_KEYS, TXN_RECORDS } from "../keys/record-json.ts";

export function formOf({ returns }: GetKeys): RangeForm {
  return { format: returns === "records" ? TXN_RECORDS : TXN_KEYS };
}

export function answerOfTransact(result: TransactResult): Buffer {
  const { isComplete, results, revision, succeeded } = result;
  const pieces: Uint8Array[] = [];
  const write = (text: string): unknown => pieces.push(Buffer.from(text));
  const writeResult = (each: OperationResult, at: number): void => {
    const comma = at > 0 ? "," : "";
    if (each.kind === "transact") {
      const txn = `{"succeeded":${each.succeeded},"results":[`;
      write(`${comma}{"op":"txn","count":${each.results.length},"records":[],"txn":${txn}`);
      each.results.forEach(writeResult);
      write("]}}");
      return;
    }
    const { entries, rows }: RowResult = each.kind === "get" ? each : { entries: each.previous };
    const format = each.kind === "get" && !each.hasValues ? TXN_KEYS : TXN_RECORDS;
    const count = each.kind === "put" ? 1 : each.count;
    write(`${comma}{"op":"${each.kind}","count":${count},"records":[`);
    pieces.push(...withoutFirstComma(rows ?? [format.run(entries).bytes]));
    write("]}");
  };
  write(`{"succeeded":${succeeded},"revision":${revision},"complete":${isComplete},"results":[`);
  results.forEach(writeResult);
  write("]}");
  return Buffer.concat(pieces);
}
