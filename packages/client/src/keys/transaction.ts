/** Builds the body of `POST /api/txn`. */
import type { TxnBody, TxnConditionBody, TxnOperationBody } from "@caucus/api";
import { options as callOptions, checkFields } from "../call-options.ts";
import { stateRequest } from "../requests/request-loop.ts";
import type { KeySelection } from "./reads.ts";
import {
  decodeResults,
  readTransactionResult,
  type TransactionResult,
} from "./transaction-result.ts";
import { encodeFor, type ValueFormat } from "./value-format.ts";
import { idOfLease, type LeaseName, type WriteOptions, type Writer } from "./writer.ts";

/** Must hold for each selected key. The numbers of a missing key are 0, and it has no value. */
export type Condition<Value> = KeySelection & {
  /** How what the key has compares with what is given. Default `equal`. */
  readonly is?: TxnConditionBody["is"];
} & (
    | { readonly exists: boolean }
    | { readonly value: Value }
    | { readonly version: number }
    | { readonly createRevision: number }
    | { readonly modRevision: number }
    | { readonly lease: LeaseName }
  );

export interface ChangeOptions {
  /** Whether the result has the records that were there before. Default false. */
  readonly previous?: boolean;
}

interface Draft<In, Out> {
  readonly writer: Writer;
  readonly format: ValueFormat<In, Out>;
  /** Where further operations go. */
  readonly branch: "success" | "failure";
  /** Schemas may be asynchronous, so values are encoded only when the body is needed. */
  readonly body: () => Promise<TxnBody>;
}

/**
 * If all conditions hold, the operations before `else()` run, and otherwise those after it: in order,
 * and all at once. No key may be written twice. Each method returns a new transaction.
 */
export class Transaction<In, Out> {
  readonly #draft: Draft<In, Out>;

  constructor(draft: Draft<In, Out>) {
    this.#draft = draft;
  }

  if(condition: Condition<In>): Transaction<In, Out> {
    return this.#with("conditions", () => conditionBody(this.#draft.format, condition));
  }

  else(): Transaction<In, Out> {
    return new Transaction({ ...this.#draft, branch: "failure" });
  }

  put(
    key: string,
    value: In,
    options: ChangeOptions & { readonly lease?: LeaseName } = {},
  ): Transaction<In, Out> {
    checkFields("transaction.put", options, { names: ["lease", "previous"] }, "write");
    const { lease, previous } = options;
    return this.#with(this.#draft.branch, async () => {
      const encoded = await encodeFor(this.#draft.format, key, value);
      return { op: "put", key, ...encoded, lease: idOfLease(lease), return_previous: previous };
    });
  }

  /** A text is one key. */
  delete(keys: string | KeySelection, options: ChangeOptions = {}): Transaction<In, Out> {
    checkFields("transaction.delete", options, { names: ["previous"] }, "write");
    return this.#onKeys(keys, { op: "delete", return_previous: options.previous });
  }

  /** A text is one key. `count` of the result includes the keys that `limit` has left out. */
  get(
    keys: string | KeySelection,
    options: Pick<TxnOperationBody, "limit" | "revision"> = {},
  ): Transaction<In, Out> {
    return this.#onKeys(keys, { op: "get", ...options });
  }

  /** Runs another transaction as one operation of this one. */
  nest(inner: Transaction<In, Out>): Transaction<In, Out> {
    return this.#with(this.#draft.branch, async () => ({
      op: "txn",
      txn: await inner.#draft.body(),
    }));
  }

  /** Conditions that do not hold are no error: see `succeeded`. */
  async commit(options?: WriteOptions): Promise<TransactionResult<Out>> {
    checkFields("transaction.commit", options, callOptions("lock", "session"), "write");
    const { format, writer } = this.#draft;
    const body = await this.#draft.body();
    const request = stateRequest("write", "POST /api/txn", readTransactionResult, { body });
    const answer = await writer(request, options);
    return { ...answer, results: await decodeResults(format, answer.results) };
  }

  #onKeys(keys: string | KeySelection, operation: TxnOperationBody): Transaction<In, Out> {
    const selection = typeof keys === "string" ? { key: keys } : keys;
    return this.#with(this.#draft.branch, async () => ({ ...operation, ...selection }));
  }

  #with(
    list: keyof TxnBody,
    item: () => Promise<TxnConditionBody | TxnOperationBody>,
  ): Transaction<In, Out> {
    const body = async (): Promise<TxnBody> => {
      const added = await item();
      const before = await this.#draft.body();
      return { ...before, [list]: [...(before[list] ?? []), added] };
    };
    return new Transaction({ ...this.#draft, body });
  }
}

/** Unknown fields are passed on, so that the node refuses a misspelt condition. */
async function conditionBody<In>(
  format: ValueFormat<In, unknown>,
  condition: Condition<In>,
): Promise<TxnConditionBody> {
  const { createRevision, lease, modRevision, value, ...rest } = condition as Partial<{
    createRevision: number;
    key: string;
    lease: LeaseName;
    modRevision: number;
    value: In;
  }>;
  return {
    create_revision: createRevision,
    mod_revision: modRevision,
    lease: idOfLease(lease),
    ...(value !== undefined && (await encodeFor(format, rest.key ?? "a range", value))),
    ...rest,
  };
}
