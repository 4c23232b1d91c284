/**
 * N362: transactions that only read. The state machine's code judges their conditions and reads their single keys.
 * Their ranges are then read at that revision like any list or count, so they cost no more than those.
 */
import { assert, CaucusError } from "@caucus/base";
import {
  type BranchResult,
  type CommandResult,
  type ConsulOperation,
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
  readConsulTxn,
  readInSteps,
  type TransactResult,
  type Txn,
  TxnLimits,
} from "@caucus/kv";
import { commandError } from "../api/refusals.ts";
import { type PageContext, readPage } from "../readers/list-pages.ts";
import { LIST_LIMIT_MAX } from "../replica/state-reads.ts";
import { readResult } from "./commands.ts";
import type { LongReads } from "./long-reads.ts";
import type { QueryScope } from "./read-path.ts";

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
): Promise<TransactResult> {
  const bare = withoutRanges(command);
  return untilUncompacted(async () => {
    const result = readResult(
      await parts.longReads.read((reader) => readInSteps(reader, bare), scope),
    );
    const ranges = new RangeReads(parts, scope, result.revision);
    return { ...result, results: await ranges.fill(command, result) };
  });
}

/** @throws CaucusError if the transaction is refused */
export function readConsul(
  parts: TransactionParts,
  command: RestrictedTxn,
  scope: QueryScope,
): Promise<ConsulTxnResult> {
  const operations = command.operations.map(
    (operation): ConsulOperation =>
      operation.verb === "get-tree" ? { ...operation, verb: "get-or-empty" } : operation,
  );
  return untilUncompacted(async () => {
    let revision = 0;
    const result: CommandResult = await parts.longReads.read((reader) => {
      revision = currentRevision(reader);
      return readConsulTxn(reader, { ...command, operations });
    }, scope);
    if (result.kind === "refused") throw commandError(result);
    assert(result.kind === "consul-txn", "a transaction must have the result of one");
    const ranges = new RangeReads(parts, scope, revision);
    const outcomes = [...result.outcomes];
    for (const [at, outcome] of outcomes.entries()) {
      const { key, verb } = command.operations[at] as ConsulOperation;
      if (verb !== "get-tree") ranges.answer(outcome.entries);
      else if (!outcomes.some(({ failure }) => failure !== undefined)) {
        const entries: KeyEntry[] = [];
        for (const part of partsWithin(command.readable, { from: key, to: prefixEnd(key) }))
          await ranges.list(part, { limit: 0, returns: "records", revision: undefined }, entries);
        outcomes[at] = { ...outcome, entries };
      }
    }
    return { ...result, outcomes };
  });
}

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

/** Each range becomes the count of one key, which costs nothing, and still checks its revision. */
function withoutRanges(txn: Txn): Txn {
  const bare = (operation: KeyOperation): KeyOperation => {
    if (operation.kind === "transact") return withoutRanges(operation);
    if (operation.kind !== "get" || "key" in operation.keys) return operation;
    return { ...operation, keys: { key: operation.keys.from }, returns: "count" };
  };
  return { ...txn, success: txn.success.map(bare), failure: txn.failure.map(bare) };
}

class RangeReads {
  readonly #parts: TransactionParts;
  readonly #scope: QueryScope;
  readonly #revision: number;
  readonly #limits = new TxnLimits(KNOWN_STATE_LEVEL);

  constructor(parts: TransactionParts, scope: QueryScope, revision: number) {
    [this.#parts, this.#scope, this.#revision] = [parts, scope, revision];
  }

  async fill(txn: Txn, { results, succeeded }: BranchResult): Promise<OperationResult[]> {
    const filled: OperationResult[] = [];
    for (const [at, result] of results.entries()) {
      const operation = (succeeded ? txn.success : txn.failure)[at];
      if (operation?.kind === "transact" && result.kind === "transact")
        filled.push({ ...result, results: await this.fill(operation, result) });
      else if (operation?.kind === "get" && !("key" in operation.keys))
        filled.push(await this.#get(operation.keys, operation));
      else {
        if (result.kind === "get") this.answer(result.entries);
        filled.push(result);
      }
    }
    return filled;
  }

  /** @throws CaucusError once the result is too large */
  answer(entries: readonly KeyEntry[]): void {
    for (const { key, record } of entries) {
      this.#limits.answer(key, record);
      this.#parts.slices.owe(record.value.length);
    }
    if (this.#limits.refusal !== undefined) throw commandError(this.#limits.refusal);
  }

  /** Adds the first records of the range to `entries`, and returns where the range goes on. */
  async list(
    { from: start, to }: KeyRange,
    { limit, returns, revision }: Pick<GetKeys, "limit" | "returns" | "revision">,
    entries: KeyEntry[],
  ): Promise<Uint8Array | undefined> {
    const options = { keysOnly: returns === "keys", revision: revision ?? this.#revision };
    const scope = { check: () => this.#check(), guard: this.#scope.guard };
    let next: Uint8Array | undefined = start;
    for (let left = limit || Infinity; next !== undefined && left > 0; ) {
      const range: KeyRange = { from: next, to };
      const page = await this.#step(revision, () =>
        readPage(this.#parts, range, Math.min(left, LIST_LIMIT_MAX), options, scope),
      );
      this.answer(page.entries);
      entries.push(...page.entries);
      left -= page.entries.length;
      next = page.next;
    }
    return next;
  }

  async #get(range: KeyRange, get: GetKeys): Promise<GetResult> {
    const { returns, revision } = get;
    const entries: KeyEntry[] = [];
    const from = returns === "count" ? range.from : await this.list(range, get, entries);
    const rest =
      from &&
      (await this.#step(revision, () =>
        this.#parts.longReads.count(
          { from, to: range.to },
          revision ?? this.#revision,
          this.#scope,
        ),
      ));
    return {
      kind: "get",
      entries,
      hasValues: returns === "records",
      count: entries.length + (rest ?? 0),
    };
  }

  /** Each step waits for its turn. `asked` is the revision that the client has named. */
  async #step<Result>(
    asked: number | undefined,
    work: () => Result | Promise<Result>,
  ): Promise<Result> {
    try {
      return await this.#parts.slices.call("long", () => {
        this.#check();
        return work();
      });
    } catch (thrown) {
      throw asked === undefined && CaucusError.from(thrown).code === "compacted"
        ? new Overtaken()
        : thrown;
    }
  }

  #check(): void {
    this.#scope.context.check();
    this.#parts.require();
  }
}
