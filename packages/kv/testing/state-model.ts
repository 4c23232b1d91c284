import type { Command, Condition, Operation } from "../src/model/command.ts";
import type { ExpireLeases, LeaseCommand } from "../src/model/lease-command.ts";
import type { KeyRecord } from "../src/model/record.ts";
import type { CommandResult, RefusedResult } from "../src/model/result.ts";
import { STATE_LEVEL } from "../src/model/state-level.ts";
import type { MembershipPolicy } from "../src/model/state-records.ts";
import { latin1, transactInModel } from "./transact-model.ts";

/** One event as the model sees it: what a key had before a revision, and what it had after. */
export interface ModelEvent {
  readonly key: string;
  readonly before: KeyRecord | undefined;
  readonly after: KeyRecord | undefined;
}

export interface ModelLease {
  readonly ttlMs: number;
  readonly remainingMs: number;
  readonly grant: number;
}

/**
 * A naive model of the state at level 1, 3 or 9. Its keys are Latin-1 text, which sorts like the bytes.
 */
export class StateModel {
  records: Map<string, KeyRecord> = new Map();
  readonly nodes: Map<number, string> = new Map();
  /** All records after each revision, at level 3. */
  readonly past: Map<number, ReadonlyMap<string, KeyRecord>> = new Map();
  revision: number;
  compacted = 0;
  sessions = 0;
  readonly leases: Map<bigint, ModelLease> = new Map();
  grants = 0;
  /** The leases that a put has made for its key, and that nobody has used otherwise. */
  readonly disposable: Set<bigint> = new Set();
  /** Number of leases that have ended with their key. */
  disposed = 0;
  readonly #level: 1 | 3 | 9;
  automatic = false;
  readonly paused: Set<number> = new Set();

  constructor(level: 1 | 3 | 9) {
    this.#level = level;
    this.revision = level === STATE_LEVEL.first ? 0 : 1;
    this.past.set(this.revision, new Map());
  }

  apply(command: Command): CommandResult {
    if (command.kind === "expire-leases") return this.#expire(command);
    const before = this.records;
    const { revision } = this;
    this.records = new Map(before);
    const result = this.#apply(command);
    if (this.#isFirst) return result;
    if (this.#level === STATE_LEVEL.leasedKeys) this.#dispose(command, result, before);
    // A revision exists only if it leaves something changed behind.
    if (this.revision > revision && eventsBetween(before, this.records).length === 0) {
      this.revision = revision;
    }
    this.past.set(this.revision, this.records);
    return "revision" in result ? { ...result, revision: this.revision } : result;
  }

  /** The events of a revision, in the order of the keys. */
  eventsOf(revision: number): readonly ModelEvent[] {
    const before = this.past.get(revision - 1) as ReadonlyMap<string, KeyRecord>;
    return eventsBetween(before, this.past.get(revision) as ReadonlyMap<string, KeyRecord>);
  }

  #dispose(command: Command, result: CommandResult, before: ReadonlyMap<string, KeyRecord>): void {
    for (const { after } of eventsBetween(before, this.records)) {
      if (after !== undefined) this.disposable.delete(after.lease);
    }
    for (const lease of this.disposable) {
      if (this.keysOf(lease).length > 0) continue;
      this.disposable.delete(lease);
      if (this.leases.delete(lease)) this.disposed++;
    }
    const isImplicit = command.kind === "leased-put" && command.lease === 0n;
    if (isImplicit && result.kind === "lease") this.disposable.add(result.lease);
  }

  /** Random commands never have enough keys to make it stop early. */
  #expire({ leases }: ExpireLeases): CommandResult {
    for (const { grant, lease } of leases) {
      this.apply({ kind: "end-lease", lease, expiredGrant: grant });
    }
    return this.#done(leases.length);
  }

  get #isFirst(): boolean {
    return this.#level === STATE_LEVEL.first;
  }

  #apply(command: Command): CommandResult {
    const at = this.revision + 1;
    switch (command.kind) {
      case "put":
        this.#run([command], at);
        return this.#done(1);
      case "delete":
        return this.#done(this.#run([command], at));
      case "batch":
        this.#run(command.operations, at);
        return this.#done(command.operations.length);
      case "delete-range": {
        const from = latin1(command.from);
        const to = command.to === undefined ? undefined : latin1(command.to);
        const keys = [...this.records.keys()].filter(
          (key) => key >= from && (to === undefined || key < to),
        );
        for (const key of keys) this.records.delete(key);
        if (keys.length > 0) this.revision = at;
        return this.#done(keys.length);
      }
      case "transaction": {
        const succeeded = command.conditions.every((condition) => this.#holds(condition));
        const operations = succeeded ? command.then : command.otherwise;
        const before = operations.map(({ key }) => this.records.get(latin1(key)));
        this.#run(operations, at);
        const previous = command.returnPrevious ? before : [];
        return { kind: "transaction", revision: this.revision, succeeded, previous };
      }
      case "transact":
        return transactInModel(this, command);
      case "get-and-set": {
        const previous = this.records.get(latin1(command.key));
        this.#run([{ ...command, kind: "put" }], at);
        return { kind: "done", revision: this.revision, count: 1, previous };
      }
      case "compare-and-set": {
        const version = this.records.get(latin1(command.key))?.version ?? 0;
        const succeeded = version === command.expectedVersion;
        if (succeeded) this.#run([{ ...command, kind: "put" }], at);
        const current = this.records.get(latin1(command.key));
        return { kind: "compare-and-set", revision: this.revision, succeeded, current };
      }
      case "set-node":
        if (this.#isFirst && this.nodes.get(command.label) !== command.address) {
          this.revision = at;
        }
        this.nodes.set(command.label, command.address);
        return this.#done(1);
      case "open-session":
        if (this.#isFirst) this.revision = at;
        this.sessions = this.#isFirst ? at : this.sessions + 1;
        return { kind: "session", revision: this.revision, session: this.sessions };
      case "set-membership-policy": {
        const before = JSON.stringify(this.policy());
        this.automatic = command.automatic ?? this.automatic;
        for (const label of command.pause) this.paused.add(label);
        for (const label of command.readmit) this.paused.delete(label);
        return this.#done(JSON.stringify(this.policy()) === before ? 0 : 1);
      }
      case "compact": {
        const reason = command.revision > this.revision ? "future-revision" : "compacted";
        if (reason === "future-revision" || command.revision <= this.compacted) {
          return refused(reason);
        }
        this.compacted = command.revision;
        return this.#done(0);
      }
      case "sweep-history":
        return this.#done(0);
      case "grant-lease":
      case "end-lease":
      case "checkpoint-leases":
      case "leased-put":
        return this.#applyToLeases(command, at);
      default:
        throw new Error("other tests have these");
    }
  }

  #applyToLeases(
    command: Exclude<LeaseCommand, { kind: "expire-leases" }>,
    at: number,
  ): CommandResult {
    switch (command.kind) {
      case "grant-lease":
        return this.#grant(command);
      case "end-lease": {
        const lease = this.leases.get(command.lease);
        if (lease === undefined || (command.expiredGrant ?? lease.grant) !== lease.grant) {
          return refused("lease-not-found");
        }
        this.leases.delete(command.lease);
        const keys = this.keysOf(command.lease);
        for (const key of keys) this.records.delete(key);
        if (keys.length > 0) this.revision = at;
        return this.#done(keys.length);
      }
      case "checkpoint-leases": {
        let count = 0;
        for (const { grant, lease, remainingMs } of command.leases) {
          const found = this.leases.get(lease);
          if (found?.grant !== grant) continue;
          const next = { ...found, remainingMs: Math.min(remainingMs, found.ttlMs) };
          const isAdopted = next.remainingMs === found.ttlMs && this.disposable.delete(lease);
          if (isAdopted || next.remainingMs !== found.remainingMs) count++;
          this.leases.set(lease, next);
        }
        return this.#done(count);
      }
      case "leased-put": {
        const { conditions, key, ttlMs } = command;
        const look = { kind: "get", keys: { key }, returns: "keys", limit: 1 } as const;
        const checked = transactInModel(this, {
          ...{ kind: "transact", conditions, success: [] },
          failure: [{ ...look, revision: undefined }],
        });
        if (checked.kind === "refused" || !checked.succeeded) return checked;
        let { lease } = command;
        if (ttlMs !== undefined) {
          const granted = this.#grant({ lease, ttlMs });
          if (granted.kind !== "lease") return granted;
          lease = granted.lease;
        }
        if (!this.leases.has(lease)) return refused("lease-not-found");
        this.#run([{ ...command, kind: "put" }], at, lease);
        return { kind: "lease", revision: this.revision, lease };
      }
    }
  }

  #grant(wanted: { readonly lease: bigint; readonly ttlMs: number }): CommandResult {
    let { lease } = wanted;
    if (this.leases.has(lease)) return refused("lease-exists");
    this.grants++;
    while (wanted.lease === 0n) {
      lease = 2n ** 40n + BigInt(this.grants);
      if (!this.leases.has(lease)) break;
      this.grants++;
    }
    const { ttlMs } = wanted;
    this.leases.set(lease, { ttlMs, remainingMs: ttlMs, grant: this.grants });
    return { kind: "lease", revision: this.revision, lease };
  }

  /** The keys of a lease, in order. */
  keysOf(lease: bigint): readonly string[] {
    const keys = [...this.records].filter(([, record]) => record.lease === lease);
    return keys.map(([key]) => key).sort((a, b) => (a < b ? -1 : 1));
  }

  policy(): MembershipPolicy {
    return { automatic: this.automatic, paused: [...this.paused].sort((a, b) => a - b) };
  }

  #run(operations: readonly Operation[], at: number, lease = 0n): number {
    let changed = 0;
    for (const operation of operations) {
      const key = latin1(operation.key);
      const old = this.records.get(key);
      if (operation.kind === "put") {
        this.records.set(key, {
          value: operation.value,
          createRevision: old?.createRevision ?? at,
          modRevision: at,
          version: (old?.version ?? 0) + 1,
          lease,
        });
        changed++;
      } else if (this.records.delete(key)) changed++;
    }
    if (changed > 0) this.revision = at;
    return changed;
  }

  #holds(condition: Condition): boolean {
    const record = this.records.get(latin1(condition.key));
    if (condition.kind === "exists") return record !== undefined;
    if (condition.kind === "not-exists") return record === undefined;
    if (record === undefined) return condition.kind === "not-equal";
    const [left, right] = [latin1(record.value), latin1(condition.value)];
    switch (condition.kind) {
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

  #done(count: number): CommandResult {
    return { kind: "done", revision: this.revision, count, previous: undefined };
  }
}

function refused(reason: RefusedResult["reason"]): CommandResult {
  return { kind: "refused", reason, message: "" };
}

function eventsBetween(
  before: ReadonlyMap<string, KeyRecord>,
  after: ReadonlyMap<string, KeyRecord>,
): readonly ModelEvent[] {
  const keys = [...new Set([...before.keys(), ...after.keys()])].sort();
  return keys
    .map((key) => ({ key, before: before.get(key), after: after.get(key) }))
    .filter((event) => event.before !== event.after);
}
