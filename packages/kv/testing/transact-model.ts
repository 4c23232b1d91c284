/**
 * What the command `transact` means, as simply as it can be said: on a copy of all records, and
 * without any limits. It shares no code with the state machine, so that tests and the simulator can
 * judge the state machine by it. Keys are Latin-1 text, which sorts like the bytes.
 */
import type {
  BranchResult,
  KeyCondition,
  KeyOperation,
  KeyRecord,
  KeySelection,
  OperationResult,
  RefusedResult,
  TransactResult,
  Txn,
} from "@caucus/kv";

type Records = ReadonlyMap<string, KeyRecord>;

export interface ModelState {
  revision: number;
  readonly compacted: number;
  readonly leases: Pick<ReadonlyMap<bigint, unknown>, "has">;
  /** All records after each revision. */
  readonly past: Pick<ReadonlyMap<number, Records>, "get">;
  records: Map<string, KeyRecord>;
}

/** Returns the result. Changes `state` if the transaction is executed. */
export function transactInModel(state: ModelState, command: Txn): TransactResult | RefusedResult {
  const run = new ModelRun(state);
  if (writesTwice(command)) run.refuse("invalid");
  const { results, succeeded } = run.run(command);
  if (run.leases.some((lease) => lease !== 0n && !state.leases.has(lease))) {
    run.refuse("lease-not-found");
  }
  if (run.refusal !== undefined) return run.refusal;
  if (run.hasChanged) state.revision++;
  state.records = run.now;
  const { revision } = state;
  return { kind: "transact", revision, succeeded, isComplete: true, results };
}

class ModelRun {
  readonly #state: ModelState;
  readonly now: Map<string, KeyRecord>;
  readonly leases: bigint[] = [];
  hasChanged = false;
  refusal: RefusedResult | undefined;

  constructor(state: ModelState) {
    this.#state = state;
    this.now = new Map(state.records);
  }

  refuse(reason: RefusedResult["reason"]): void {
    this.refusal ??= { kind: "refused", reason, message: "" };
  }

  run({ conditions, failure, success }: Txn): BranchResult {
    const succeeded = conditions.every((condition) => holds(this.#state.records, condition));
    const results = (succeeded ? success : failure).map((operation) => this.#execute(operation));
    return { kind: "transact", succeeded, results };
  }

  #execute(operation: KeyOperation): OperationResult {
    switch (operation.kind) {
      case "transact":
        return this.run(operation);
      case "get": {
        const { keys, limit, returns, revision } = operation;
        const found = select(this.#recordsAt(revision), keys);
        const records = returns === "count" ? [] : found.slice(0, limit === 0 ? undefined : limit);
        const hasValues = returns === "records";
        const entries = records.map(([key, record]) => ({
          key: bytesOf(key),
          record: hasValues ? record : { ...record, value: new Uint8Array(0) },
        }));
        return { kind: "get", count: found.length, hasValues, entries };
      }
      case "put": {
        const key = latin1(operation.key);
        const old = this.now.get(key);
        const value = operation.value ?? old?.value;
        const lease = operation.lease ?? old?.lease;
        if (value === undefined || lease === undefined) this.refuse("missing-key");
        this.leases.push(lease ?? 0n);
        const modRevision = this.#state.revision + 1;
        const createRevision = old?.createRevision ?? modRevision;
        const version = (old?.version ?? 0) + 1;
        const record = { createRevision, modRevision, version, lease: lease ?? 0n };
        this.now.set(key, { ...record, value: value ?? new Uint8Array(0) });
        this.hasChanged = true;
        const isAsked = operation.returnPrevious && old !== undefined;
        return { kind: "put", previous: isAsked ? [{ key: operation.key, record: old }] : [] };
      }
      case "delete": {
        const found = select(this.now, operation.keys);
        for (const [key] of found) this.now.delete(key);
        if (found.length > 0) this.hasChanged = true;
        const previous = operation.returnPrevious
          ? found.map(([key, record]) => ({ key: bytesOf(key), record }))
          : [];
        return { kind: "delete", count: found.length, previous };
      }
    }
  }

  #recordsAt(revision: number | undefined): Records {
    if (revision === undefined) return this.now;
    if (revision > this.#state.revision) this.refuse("future-revision");
    if (revision < this.#state.compacted) this.refuse("compacted");
    return this.#state.past.get(revision) ?? new Map();
  }
}

function holds(records: Records, condition: KeyCondition): boolean {
  const found = select(records, condition.keys).map(([, record]) => record);
  const all = found.length === 0 ? [undefined] : found;
  return all.every((record) => {
    if (condition.field === "value") {
      return record !== undefined && compare(latin1(record.value), latin1(condition.operand));
    }
    return compare(BigInt(record?.[condition.field] ?? 0), BigInt(condition.operand));
  });

  function compare<T extends string | bigint>(left: T, right: T): boolean {
    switch (condition.comparison) {
      case "equal":
        return left === right;
      case "not-equal":
        return left !== right;
      case "greater":
        return left > right;
      case "less":
        return left < right;
      case "greater-equal":
        return left >= right;
      case "less-equal":
        return left <= right;
    }
  }
}

function select(records: Records, keys: KeySelection): readonly (readonly [string, KeyRecord])[] {
  return [...records].filter(([key]) => covers(keys, key)).sort(([a], [b]) => (a < b ? -1 : 1));
}

function covers(keys: KeySelection, key: string): boolean {
  if ("key" in keys) return latin1(keys.key) === key;
  return latin1(keys.from) <= key && (keys.to === undefined || key < latin1(keys.to));
}

/** A put or delete, and the branches that lead to it. */
interface Write {
  readonly put: string | undefined;
  readonly deleted: KeySelection | undefined;
  readonly path: ReadonlyMap<Txn, "success" | "failure">;
}

/** Compares each write with each other one. */
function writesTwice(command: Txn): boolean {
  const writes = writesOf(command, new Map());
  return writes.some((a, place) => writes.slice(place + 1).some((b) => conflict(a, b)));
}

function writesOf(command: Txn, path: Write["path"]): readonly Write[] {
  return (["success", "failure"] as const).flatMap((branch) => {
    const inner = new Map(path).set(command, branch);
    return command[branch].flatMap((operation): readonly Write[] => {
      if (operation.kind === "transact") return writesOf(operation, inner);
      if (operation.kind === "put") {
        return [{ put: latin1(operation.key), deleted: undefined, path: inner }];
      }
      if (operation.kind === "get") return [];
      return [{ put: undefined, deleted: operation.keys, path: inner }];
    });
  });
}

function conflict(a: Write, b: Write): boolean {
  for (const [transaction, branch] of a.path) {
    const other = b.path.get(transaction);
    if (other !== undefined && other !== branch) return false;
  }
  if (a.put !== undefined && b.put !== undefined) return a.put === b.put;
  const [put, deleted] = [a.put ?? b.put, a.deleted ?? b.deleted];
  return put !== undefined && deleted !== undefined && covers(deleted, put);
}

export function latin1(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString("latin1");
}

function bytesOf(key: string): Uint8Array {
  return Uint8Array.from(key, (letter) => letter.charCodeAt(0));
}
