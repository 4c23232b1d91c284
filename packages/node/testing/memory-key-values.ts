import { setTimeout } from "node:timers/promises";
import { CaucusError } from "@caucus/base";
import {
  type Command,
  currentRevision,
  decodeCommand,
  encodeCommand,
  encodeEnvelope,
  type KeyRange,
  KNOWN_STATE_LEVEL,
  type LockReading,
  listNodes,
  type Principal,
  type Quota,
  readLease,
  readLock,
  readQuotas,
  type SessionTag,
  type StateReader,
  type StateStore,
  type TransactResult,
  type Txn,
  wrapCommand,
} from "@caucus/kv";
import { EMPTY_CONFIGURATION } from "@caucus/raft";
import { openMemoryStorage } from "@caucus/storage";
import type { KnownNode } from "../src/api/cluster-administration.ts";
import type {
  HistoryReading,
  HistoryStatus,
  KeyListing,
  KeyReading,
  KeyValues,
  ListOptions,
  ListView,
  WriteResult,
} from "../src/api/key-values.ts";
import type { KeyWatch, WatchRequest, WatchSink } from "../src/api/key-watch.ts";
import type {
  LeaseIds,
  LeaseKeys,
  LeaseListing,
  LeaseReading,
  LeaseRenewal,
  Leases,
  LeaseTimes,
} from "../src/api/lease-service.ts";
import { commandError } from "../src/api/refusals.ts";
import type { ReadOptions, WriteOptions } from "../src/api/request-options.ts";
import { AccessControl } from "../src/auth/access-control.ts";
import { KeyPages } from "../src/pages/key-pages.ts";
import { KvStateMachine } from "../src/replica/kv-state-machine.ts";
import {
  checkLease,
  leaseIds,
  leaseListing,
  leaseReading,
  leaseTtlMs,
  unknownLease,
} from "../src/replica/lease-reads.ts";
import { ListViews } from "../src/replica/list-views.ts";
import {
  checkKey,
  checkLimit,
  historyStatus,
  readHistory,
  readKey,
} from "../src/replica/state-reads.ts";
import { checkedCommand, isServedAsRead, transactResult } from "../src/requests/commands.ts";
import { DeletionWaits } from "../src/requests/deletion-waits.ts";
import { LongReads } from "../src/requests/long-reads.ts";
import { SessionWaits } from "../src/requests/session-waits.ts";
import { Store, type StoreParts } from "../src/requests/store.ts";
import type { WriteRouter } from "../src/requests/write-router.ts";
import { Deadlines } from "../src/runtime/deadlines.ts";
import { Readers, type ReadTask, runInPlace } from "../src/runtime/readers.ts";
import { checkWatch } from "../src/watch/watch-events.ts";
import { WatchHub } from "../src/watch/watch-hub.ts";

const LEVEL = { level: KNOWN_STATE_LEVEL, members: ["self"] };
const SLICES = {
  call: async <Result>(_of: string, work: () => Result) => work(),
  owe() {},
  callFor: async <Result>(_owner: unknown, _of: string, work: () => Result) => work(),
  runFor: (_owner: unknown, _of: string, work: () => void) => work(),
};
const AT_ONCE = { slices: SLICES, readers: new Readers(SLICES) };

/**
 * The real replicated state without a cluster: each write is applied at once, and time stands still,
 * so that no lease expires. In memory, unless it is given another store. For tests.
 */
export class MemoryKeyValues implements KeyValues, Leases {
  readonly #state: StateStore;
  readonly #machine: KvStateMachine;
  readonly #views: ListViews;
  readonly watches: WatchHub;
  readonly access: AccessControl;
  readonly consul: KeyValues["consul"];
  readonly #store: Store;

  /** `state`: an empty store. */
  constructor(state: StateStore = openMemoryStorage({ label: 1 }).stateStore) {
    this.#state = state;
    this.#machine = new KvStateMachine(state, { mayWrite: (next) => this.#views.preserve(next) });
    this.watches = new WatchHub({
      state,
      nowMs: () => performance.now(),
      turn: (work) => void setImmediate(work),
      after: (delayMs, run) => void setTimeout(delayMs).then(run),
      watchesMax: 1_000,
    });
    const context = {
      clock: { monotonicMs: () => performance.now(), wallMs: () => Date.now() },
      signal: new AbortController().signal,
      sleep: (ms: number) => setTimeout(ms, undefined, { ref: false }),
    };
    this.#views = new ListViews(context, state);
    const storeParts = this.#storeParts(context);
    this.#store = new Store(storeParts);
    this.consul = this.#store.consul;
    const agreedDateMs = (): number => 0;
    this.access = new AccessControl({ ...context, state, service: this, storeParts, agreedDateMs });
    this.apply({ kind: "report-state-level", ...LEVEL });
    this.apply({ kind: "raise-state-level", ...LEVEL });
  }

  get state(): StateReader {
    return this.#state;
  }

  get revision(): number {
    return currentRevision(this.#state);
  }

  get historyStatus(): HistoryStatus {
    return historyStatus(this.#state);
  }

  /** @throws CaucusError if the state refuses the command */
  apply(command: Command, session?: SessionTag, principal?: Principal): WriteResult {
    return this.#applyEntry((nowMs) =>
      encodeEnvelope({ command, session, principal, elapsedMs: nowMs, dateMs: nowMs }),
    );
  }

  /** The time of an entry is its index. */
  #applyEntry(dataAt: (nowMs: number) => Uint8Array): WriteResult {
    const index = this.#machine.appliedIndex + 1;
    const data = dataAt(index);
    const entry = { kind: "command", index, term: 1, data } as const;
    const configuration = EMPTY_CONFIGURATION;
    const meta = { index, term: 1, configuration, configurationIndex: 0 };
    const [result] = this.#machine.apply([{ entry, meta }]);
    this.access.changed();
    this.watches.changed();
    if (result === undefined || result.kind === "deferred")
      throw new Error("a command has no result");
    if (result.kind === "refused") throw commandError(result);
    return { result, index, term: 1 };
  }

  async write(command: Command, options: WriteOptions = {}): Promise<WriteResult> {
    return this.apply(checkedCommand(command, options), options.session, options.principal);
  }

  async transact(command: Txn, options: WriteOptions = {}): Promise<TransactResult> {
    return isServedAsRead(command, options)
      ? await this.#store.transact(command, options)
      : transactResult(await this.write(command, options));
  }

  async get(key: Uint8Array, { revision }: ReadOptions = {}): Promise<KeyReading> {
    checkKey(key);
    return readKey(this.#state, key, revision);
  }

  list(range: KeyRange, limit: number, options: ListOptions = {}): Promise<KeyListing> {
    return this.#store.list(range, limit, options);
  }

  count(range: KeyRange, options: ReadOptions = {}): ReturnType<KeyValues["count"]> {
    return this.#store.count(range, options);
  }

  listLocks(after: Uint8Array, limit: number): ReturnType<Leases["listLocks"]> {
    return this.#store.listLocks(after, limit);
  }

  async openView(): Promise<ListView> {
    return this.#views.open();
  }

  async getLock(lock: Uint8Array): Promise<LockReading> {
    return readLock(this.#state, lock);
  }

  async history(): Promise<HistoryReading> {
    return readHistory(this.#state);
  }

  completeHistory(): Promise<HistoryReading> {
    return this.history();
  }

  async getLeaseTime(lease: bigint): Promise<LeaseTimes> {
    const ttlMs = leaseTtlMs(this.#state, lease);
    return { ttlMs, remainingMs: ttlMs };
  }

  async listLeaseIds(after: bigint, limit: number): Promise<LeaseIds> {
    return leaseIds(this.#state, after, limit);
  }

  async runTask<Input, Result>(task: ReadTask<Input, Result>, input: Input): Promise<Result> {
    return runInPlace(task, this.#state, input);
  }

  async quotas(): Promise<readonly Quota[]> {
    return readQuotas(this.#state);
  }

  async renewLease(lease: bigint): Promise<LeaseRenewal> {
    checkLease(lease);
    const record = readLease(this.#state, lease);
    if (record === undefined) throw unknownLease(lease);
    const { grant, isDisposable, ttlMs } = record;
    if (isDisposable === true) {
      const leases = [{ lease, grant, remainingMs: ttlMs }];
      this.apply({ kind: "checkpoint-leases", leases }, undefined, { kind: "member" });
    }
    return { ttlMs };
  }

  async getLease(lease: bigint, keys: LeaseKeys): Promise<LeaseReading> {
    checkLease(lease);
    checkLimit(keys.limit, 0);
    const reading = leaseReading(this.#state, lease, keys);
    return { ...reading, remainingMs: reading.ttlMs };
  }

  async listLeases(after: bigint, limit: number): Promise<LeaseListing> {
    checkLease(after, 0n);
    checkLimit(limit, 1);
    return leaseListing(this.#state, after, limit);
  }

  watch(request: WatchRequest, sink: WatchSink): KeyWatch {
    checkWatch(request);
    return this.watches.open(request, sink);
  }

  /** The address that a set-node command recorded for a label. */
  addressOf(label: number): string | undefined {
    return this.knownNodes().find((node) => node.label === label)?.address;
  }

  knownNodes(): readonly KnownNode[] {
    return listNodes(this.#state);
  }

  /** Callers take the real paths of reads and writes, on which nothing has to wait. */
  #storeParts({ clock, signal }: Pick<StoreParts, "clock" | "signal">): StoreParts {
    const base = {
      ...AT_ONCE,
      clock,
      signal,
      state: this.#state,
      deadlines: new Deadlines(0),
      pages: new KeyPages(this.#state, () => this),
    };
    const submit: WriteRouter["submit"] = ({ data: given, principal }, done) => {
      try {
        // Nobody would propose slices here, so a large range is deleted at once.
        const { command, session } = decodeCommand(given);
        const data = encodeCommand(command, session);
        const written = this.#applyEntry((nowMs) =>
          wrapCommand(data, { leaderTimeMs: 0, elapsedMs: nowMs, dateMs: nowMs }, principal),
        );
        done({ kind: "applied", ...written });
      } catch (thrown) {
        done({ kind: "failed", error: CaucusError.from(thrown) });
      }
    };
    const member = { writes: { submit }, autopilot: { upgrade: () => [] } };
    return {
      ...base,
      require: () => member,
      stalls: { arrivedMs: clock.monotonicMs },
      barrier: { pass: (_options, _trace, _deadlineMs, done) => done() },
      longReads: new LongReads({ ...base, require: () => member }),
      deletionWaits: new DeletionWaits(base),
      openLists: new Map(),
      knowsLeader: () => true,
      sessionWaits: new SessionWaits(base),
      openView: () => this.#views.open(),
      watch: (request, sink) => this.watch(request, sink),
      renew: async (lease) => (await this.renewLease(lease)).ttlMs,
      remainingMs: async (lease) => readLease(this.#state, lease)?.ttlMs ?? 0,
    };
  }
}
