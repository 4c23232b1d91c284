/**
 * N362: transactions that only read. The state machine's code judges their conditions and reads their single keys.
 * Their ranges are then read at that revision like any list or count, so they cost no more than those, and
 * are held as the bytes that their API sends.
 */
import { assert, CaucusError, wholeResponseBytesMax } from "@caucus/base";
import {
  type BranchResult,
  type CommandResult,
  type ConsulOperation,
  type ConsulOutcome,
  type ConsulTxnResult,
  currentRevision,
  type GetKeys,
  type GetResult,
  type KeyEntry,
  type KeyOperation,
  type KeyRange,
  KNOWN_STATE_LEVEL,
  type OperationResult,
  partsWithin,
  prefixEnd,
  type RestrictedTxn,
  rangeOf,
  readConsulTxn,
  readInSteps,
  type TransactResult,
  type Txn,
  TxnLimits,
} from "@caucus/kv";
import type { KeyListing } from "../api/key-values.ts";
import { commandError } from "../api/refusals.ts";
import { type PageContext, readPage } from "../readers/list-pages.ts";
import { SMALL_PAGE_BYTES } from "../readers/stored-page.ts";
import { LIST_LIMIT_MAX } from "../replica/state-reads.ts";
import { CHOSEN_BYTES_MAX, type FormOf, growthOf, type RangeForm, type RowChoice, type RowFormat, type RowPage, type RowResult } from "../runtime/page-format.ts";
import { readResult } from "./commands.ts";
import type { LongReads } from "./long-reads.ts";
import type { QueryScope } from "./read-path.ts";
import { ENTRY_BYTES } from "./result-size.ts";

export interface TransactionParts extends PageContext {
  readonly longReads: Pick<LongReads, "count" | "read">;
  /** Throws if the node can't serve requests now. */
  readonly require: () => unknown;
}

/** @throws CaucusError if the transaction is refused */
export function readTxn(
  parts: TransactionParts,
  command: Txn,
  scope: QueryScope,
  formOf: FormOf | undefined,
): Promise<TransactResult> {
  return untilUncompacted(async () => {
    const forms: Forms = new Map();
    const bare = withoutRanges(command, forms, formOf);
    const read = parts.longReads.read((reader) => readInSteps(reader, bare), scope);
    const result = readResult(read instanceof Promise ? await read : read);
    const ranges = new RangeReads(parts, scope, result.revision, read instanceof Promise);
    ranges.holdKeys(result);
    return { ...result, results: await ranges.fill(bare, result, forms) };
  });
}

/** @throws CaucusError if the transaction is refused */
export function readConsul(
  parts: TransactionParts,
  command: RestrictedTxn,
  scope: QueryScope,
  format: RowFormat | undefined,
): Promise<ConsulTxnResult> {
  const operations = command.operations.map(
    (operation): ConsulOperation =>
      operation.verb === "get-tree" ? { ...operation, verb: "get-or-empty" } : operation,
  );
  return untilUncompacted(async () => {
    let revision = 0;
    const read = parts.longReads.read((reader) => {
      revision = currentRevision(reader);
      return readConsulTxn(reader, { ...command, operations });
    }, scope);
    const result: CommandResult = read instanceof Promise ? await read : read;
    if (result.kind === "refused") throw commandError(result);
    assert(result.kind === "consul-txn", "a transaction must have the result of one");
    const ranges = new RangeReads(parts, scope, revision, read instanceof Promise);
    const isTree = (at: number): boolean => command.operations[at]?.verb === "get-tree";
    const outcomes = result.outcomes.map((each, at) => (isTree(at) ? NO_KEYS : each));
    for (const { entries } of outcomes) ranges.hold(entries);
    if (outcomes.some(({ failure }) => failure !== undefined)) return { ...result, outcomes };
    for (const [at, { key, verb }] of command.operations.entries()) {
      if (verb !== "get-tree") continue;
      const tree = partsWithin(command.readable, { from: key, to: prefixEnd(key) });
      const { entries, rows } = await ranges.get(tree, ALL_RECORDS, format && { format });
      const outcome: ConsulOutcome & RowResult = { failure: undefined, entries, rows };
      outcomes[at] = outcome;
    }
    return { ...result, outcomes };
  });
}

const NO_KEYS: ConsulOutcome = { failure: undefined, entries: [] };
const ALL_RECORDS = { limit: 0, returns: "records", revision: undefined } as const;

/** For each get that stands in for a range: that range, and its form. */
type Forms = Map<KeyOperation, readonly [GetKeys, RangeForm | undefined]>;

/** A compaction has passed the revision that the transaction chose itself. */
class Overtaken extends Error {}

const ATTEMPTS_MAX = 5;

/** @throws CaucusError `unavailable` if compactions overtake every attempt */
async function untilUncompacted<Result>(attempt: () => Promise<Result>): Promise<Result> {
  for (let left = ATTEMPTS_MAX; left > 0; left--) {
    try {
      return await attempt();
    } catch (thrown) {
      if (!(thrown instanceof Overtaken)) throw thrown;
    }
  }
  const message = `the history was compacted ${ATTEMPTS_MAX} times while the ranges of the transaction were read; keep more revisions`;
  throw new CaucusError("unavailable", message);
}

/**
 * Each range becomes the count of one key, which costs nothing, and still checks its revision. A single key is a
 * range too if a choice may leave it out of the answer.
 */
function withoutRanges(txn: Txn, forms: Forms, formOf: FormOf | undefined): Txn {
  const bare = (operation: KeyOperation): KeyOperation => {
    if (operation.kind === "transact") return withoutRanges(operation, forms, formOf);
    if (operation.kind !== "get") return operation;
    const { keys, revision } = operation;
    const form = formOf?.(operation);
    if ("key" in keys && form?.choice === undefined) return operation;
    const key = "key" in keys ? keys.key : keys.from;
    const count = { kind: "get", keys: { key }, revision, returns: "count", limit: 0 } as const;
    forms.set(count, [operation, form]);
    return count;
  };
  return { ...txn, success: txn.success.map(bare), failure: txn.failure.map(bare) };
}

class RangeReads {
  readonly #parts: TransactionParts;
  readonly #scope: QueryScope;
  readonly #revision: number;
  readonly #limits = new TxnLimits(KNOWN_STATE_LEVEL);
  #heldBytes = 0;
  /** Until then, the first page is read in the turn of the conditions. */
  #hasWaited: boolean;

  constructor(parts: TransactionParts, scope: QueryScope, revision: number, hasWaited: boolean) {
    [this.#parts, this.#scope, this.#revision] = [parts, scope, revision];
    this.#hasWaited = hasWaited;
  }

  /** Counts what the state machine's code has read. */
  holdKeys({ results }: BranchResult): void {
    for (const result of results) {
      if (result.kind === "transact") this.holdKeys(result);
      else if (result.kind === "get") this.hold(result.entries);
    }
  }

  /** @throws CaucusError once the result is too large */
  hold(entries: readonly KeyEntry[]): void {
    const bytes = entries.reduce((sum, { key, record }) => sum + key.length + record.value.length, 0);
    this.#parts.slices.owe(bytes);
    this.#heldBytes += bytes + ENTRY_BYTES * entries.length;
    this.#answer(entries.length, bytes, 0);
  }

  async fill(txn: Txn, branch: BranchResult, forms: Forms): Promise<OperationResult[]> {
    const filled = [...branch.results];
    for (const [at, result] of filled.entries()) {
      const operation = (branch.succeeded ? txn.success : txn.failure)[at] as KeyOperation;
      const [get, form] = forms.get(operation) ?? [];
      if (get !== undefined) filled[at] = await this.get([rangeOf(get.keys)], get, form);
      else if (operation.kind === "transact" && result.kind === "transact")
        filled[at] = { ...result, results: await this.fill(operation, result, forms) };
    }
    return filled;
  }

  /** Reads ranges as one. Only what it answers counts in the limit of the result. */
  async get(
    ranges: readonly KeyRange[],
    { limit, returns, revision: asked }: Omit<GetKeys, "keys" | "kind">,
    { choice, format: encoding }: Partial<RangeForm> = {},
  ): Promise<GetResult & RowResult> {
    const [parts, revision, keysOnly] = [this.#parts, asked ?? this.#revision, returns === "keys"];
    const scope = { check: () => this.#check(), guard: this.#scope.guard };
    const [entries, rows]: [KeyEntry[], Uint8Array[]] = [[], []];
    const keysMax = returns === "count" ? 0 : limit || Number.POSITIVE_INFINITY;
    let count = 0;
    try {
      for (const { from, to } of ranges) {
        let next: Uint8Array | undefined = from;
        while (next !== undefined && count < keysMax) {
          const range: KeyRange = { from: next, to };
          // A page is read before its memory is reserved, so it is large only after much has been.
          const heldBytes = this.#heldBytes + (choice?.heldBytes ?? 0);
          const bytesMax = Math.max(SMALL_PAGE_BYTES, Math.floor(heldBytes / growthOf(encoding)));
          const options = { bytesMax, encoding, keysOnly, revision };
          const keys = Math.min(keysMax - count, LIST_LIMIT_MAX);
          const read = this.#step(() => readPage(parts, range, keys, options, scope));
          const page: KeyListing = read instanceof Promise ? await read : read;
          next = page.next;
          count += page.encoded?.keys ?? page.entries.length;
          if (encoding === undefined) {
            this.hold(page.entries);
            entries.push(...page.entries);
          } else this.#take(page, rows, choice);
        }
        const rest = next && { from: next, to };
        if (rest === undefined) continue;
        const countRest = () => parts.longReads.count(rest, revision, this.#scope);
        count += await (keysMax > 0 ? this.#checked(countRest) : this.#step(countRest));
      }
    } catch (thrown) {
      throw asked === undefined && CaucusError.from(thrown).code === "compacted"
        ? new Overtaken()
        : thrown;
    }
    if (choice !== undefined) rows.push(...choice.pieces());
    this.#heldBytes += choice?.heldBytes ?? 0;
    const result = { kind: "get", entries, hasValues: returns === "records", count } as const;
    const hasMore = choice?.hasMore ?? (keysMax > 0 && count > keysMax);
    return encoding === undefined ? result : Object.assign(result, { rows, hasMore });
  }

  #take({ encoded, next }: KeyListing, rows: Uint8Array[], choice: RowChoice | undefined): void {
    assert(encoded?.bytes !== undefined, "a page in a format must have rows");
    const page = (encoded.page as RowPage).bytes;
    if (choice === undefined) {
      rows.push(page);
      this.#heldBytes += page.length;
      this.#answer(encoded.keys, encoded.bytes, 0);
      return;
    }
    const { bytes, keys } = choice.add(page, next === undefined);
    const bytesMax = Math.min(CHOSEN_BYTES_MAX, wholeResponseBytesMax());
    if (choice.heldBytes > bytesMax) {
      const message = `sorting can hold at most ${bytesMax} bytes on this node; ask for a lower limit`;
      throw new CaucusError("invalid_argument", message, { reason: "memory_limit" });
    }
    this.#answer(keys, bytes, choice.heldBytes);
  }

  #answer(keys: number, bytes: number, chosenBytes: number): void {
    this.#limits.answerAll(keys, bytes);
    if (this.#limits.refusal !== undefined) throw commandError(this.#limits.refusal);
    this.#scope.reserve(this.#heldBytes + chosenBytes);
  }

  #step<Result>(work: () => Result | Promise<Result>): Result | Promise<Result> {
    if (this.#hasWaited) return this.#parts.slices.call("long", () => this.#checked(work)) as Promise<Result>;
    this.#hasWaited = true;
    return work();
  }

  #checked<Result>(work: () => Result): Result {
    this.#check();
    return work();
  }

  #check(): void {
    this.#scope.context.check();
    this.#parts.require();
  }
}
