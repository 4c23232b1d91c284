/** Results contain results, which the schemas can't say. So these readers are not generated. */
import { CaucusError } from "@caucus/base";
import { boolean, listOf, number, objectOf, oneOf, optional, type Read } from "../answers/json.ts";
import { readTxnRecord, type TxnRecord } from "../answers/state-answers.ts";
import { withOutcome } from "../requests/failures.ts";
import { type Decoded, decodeRecord, type ValueFormat } from "./value-format.ts";

export interface BranchResult<Value> {
  /** Whether the conditions held. */
  readonly succeeded: boolean;
  /** One for each operation that ran. */
  readonly results: readonly OperationResult<Value>[];
}

export interface TransactionResult<Value> extends BranchResult<Value> {
  /** The revision that it made or, if it changed nothing, the latest one. */
  readonly revision: number;
  /** False if a session had to send it again, and the records were too large to be kept for that. */
  readonly complete: boolean;
}

export interface OperationResult<Value> {
  readonly op: "get" | "put" | "delete" | "txn";
  /** Number of keys that were found, written or deleted. */
  readonly count: number;
  /** What `get` has found, or what was there before if that was asked for. */
  readonly records: readonly Decoded<TxnRecord, Value>[];
  /** The result of `nest`. */
  readonly txn: BranchResult<Value> | undefined;
}

type Encoded = TxnRecord["value"];

const readResults: Read<readonly OperationResult<Encoded>[]> = listOf(
  objectOf<OperationResult<Encoded>>({
    op: ["op", oneOf("get", "put", "delete", "txn")],
    count: ["count", number],
    records: ["records", listOf(readTxnRecord)],
    txn: ["txn", (json, path) => optional(objectOf<BranchResult<Encoded>>(BRANCH))(json, path)],
  }),
);

const BRANCH = { succeeded: ["succeeded", boolean], results: ["results", readResults] } as const;

export const readTransactionResult: Read<TransactionResult<Encoded>> = objectOf({
  ...BRANCH,
  revision: ["revision", number],
  complete: ["complete", boolean],
});

export function decodeResults<Out>(
  format: ValueFormat<never, Out>,
  results: readonly OperationResult<Encoded>[],
): Promise<readonly OperationResult<Out>[]> {
  const decode = (record: TxnRecord): Promise<Decoded<TxnRecord, Out>> =>
    decodeRecord(format, record.key, { ...record, value: record.value ?? "" });
  const decoded = results.map(async ({ records, txn, ...result }) => ({
    ...result,
    records: await Promise.all(records.map(decode)),
    txn: txn && { ...txn, results: await decodeResults(format, txn.results) },
  }));
  return Promise.all(decoded).catch((thrown) => {
    // The transaction has run, and the caller does not learn what it did.
    throw withOutcome(CaucusError.from(thrown), "unknown");
  });
}
