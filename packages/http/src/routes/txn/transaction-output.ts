/** Turns the result of a transaction into the answer of `POST /api/txn`. */
import type { TxnAnswerBody, TxnRecordBody, TxnResultBody } from "@caucus/api";
import { assertNever } from "@caucus/base";
import type { KeyEntry, OperationResult, TransactResult } from "@caucus/node";
import { metadataOf, textOrBase64 } from "../keys/record-json.ts";

export function answerOfTransact(result: TransactResult): TxnAnswerBody {
  const { isComplete, results, revision, succeeded } = result;
  return { succeeded, revision, complete: isComplete, results: results.map(resultBody) };
}

function resultBody(result: OperationResult): TxnResultBody {
  switch (result.kind) {
    case "get": {
      const records = result.entries.map((entry) => recordBody(entry, result.hasValues));
      return { op: "get", count: result.count, records };
    }
    case "put":
      return { op: "put", count: 1, records: result.previous.map((entry) => recordBody(entry)) };
    case "delete": {
      const records = result.previous.map((entry) => recordBody(entry));
      return { op: "delete", count: result.count, records };
    }
    case "transact": {
      const results = result.results.map(resultBody);
      const txn = { succeeded: result.succeeded, results };
      return { op: "txn", count: results.length, records: [], txn };
    }
    default:
      return assertNever(result);
  }
}

function recordBody({ key, record }: KeyEntry, hasValue = true): TxnRecordBody {
  const { encoding: keyEncoding, value: text } = textOrBase64(key);
  return {
    key: text,
    key_encoding: keyEncoding,
    ...(hasValue ? textOrBase64(record.value) : {}),
    ...metadataOf(record),
    lease: String(record.lease),
  };
}
