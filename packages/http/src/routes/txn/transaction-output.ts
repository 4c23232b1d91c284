/** Turns the result of a transaction into the answer of `POST /api/txn`, a `TxnAnswerBody`. */
import {
  ENTRY_BYTES,
  type GetKeys,
  type OperationResult,
  type RangeForm,
  type RowResult,
  type TransactResult,
} from "@caucus/node";
import { withoutFirstComma } from "@caucus/node/page-format";
import { TXN_KEYS, TXN_RECORDS, txnItems } from "../keys/record-json.ts";

export function formOf({ returns }: GetKeys): RangeForm {
  return { format: returns === "records" ? TXN_RECORDS : TXN_KEYS };
}

/** H29: JSON can take six times the bytes of a result, so it is made piece by piece. */
export function* answerOfTransact(result: TransactResult): Generator<Uint8Array> {
  const { isComplete, results, revision, succeeded } = result;
  const head = `"succeeded":${succeeded},"revision":${revision},"complete":${isComplete}`;
  yield Buffer.from(`{${head},"results":[`);
  yield* piecesOf(results);
  yield Buffer.from("]}");
}

/** Of its rows, keys and values. */
export function heldBytesOf(results: readonly OperationResult[]): number {
  let bytes = 0;
  for (const each of results) {
    if (each.kind === "transact") bytes += heldBytesOf(each.results);
    else {
      const { entries, rows = [] } = recordsOf(each);
      for (const { length } of rows) bytes += length;
      for (const { key, record } of entries)
        bytes += ENTRY_BYTES + key.length + record.value.length;
    }
  }
  return bytes;
}

function* piecesOf(results: readonly OperationResult[]): Generator<Uint8Array> {
  for (const [at, each] of results.entries()) {
    const comma = at > 0 ? "," : "";
    if (each.kind === "transact") {
      const txn = `{"succeeded":${each.succeeded},"results":[`;
      yield Buffer.from(
        `${comma}{"op":"txn","count":${each.results.length},"records":[],"txn":${txn}`,
      );
      yield* piecesOf(each.results);
      yield Buffer.from("]}}");
      continue;
    }
    const { entries, rows } = recordsOf(each);
    const count = each.kind === "put" ? 1 : each.count;
    yield Buffer.from(`${comma}{"op":"${each.kind}","count":${count},"records":[`);
    yield* rows
      ? withoutFirstComma(rows)
      : txnItems(entries, each.kind !== "get" || each.hasValues);
    yield Buffer.from("]}");
  }
}

function recordsOf(result: Exclude<OperationResult, { kind: "transact" }>): RowResult {
  return result.kind === "get" ? result : { entries: result.previous };
}
