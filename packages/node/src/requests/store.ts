/**
 * The keys and leases of a member, as far as one client may use them. Each read names the permission that it
 * needs and its query; `read-path.ts` and `write-path.ts` have the course that all calls take.
 */
import {
  checkPassed,
  claimRange,
  covers,
  currentRevision,
  type KeyRange,
  type LockListing,
  type LockReading,
  listLocks,
  listSessionLocks,
  mayKnowLeasedKey,
  onKeys,
  type Permissions,
  prefixEnd,
  type Quota,
  type RequiredPermission,
  readLease,
  readLock,
  readQuotas,
  requiredPermissions,
  type StateReader,
  TO_HAVE_LEASES,
  type TransactResult,
  type Txn,
  toHave,
} from "@caucus/kv";
import type { ConsulReads } from "../api/consul-reads.ts";
import type {
  CountOptions,
  HistoryReading,
  KeyCount,
  KeyListing,
  KeyReading,
  KeyValues,
  ListOptions,
  ListView,
  TaskOptions,
  TransactOptions,
} from "../api/key-values.ts";
import {
  closedBy,
  type KeyWatch,
  type PartialWatch,
  type SinkState,
  type WatchMessage,
  type WatchRequest,
  type WatchSink,
} from "../api/key-watch.ts";
import type {
  LeaseIds,
  LeaseKeys,
  LeaseListing,
  LeaseOptions,
  LeaseReading,
  LeaseRenewal,
  Leases,
  LeaseTimes,
  LockListOptions,
} from "../api/lease-service.ts";
import { contextOf, type RequestContext } from "../api/request-context.ts";
import type { ReadOptions } from "../api/request-options.ts";
import { readPage } from "../readers/list-pages.ts";
import {
  checkLease,
  leaseIds,
  leaseListing,
  leaseReading,
  leaseTtlMs,
  unknownLease,
} from "../replica/lease-reads.ts";
import {
  checkKey,
  checkLimit,
  checkList,
  checkRange,
  readHistory,
  readKey,
  readSmallKey,
} from "../replica/state-reads.ts";
import type { ReadTask } from "../runtime/readers.ts";
import type { Authorizer } from "./authorizer.ts";
import { isServedAsRead, transactResult } from "./commands.ts";
import { type ConsulReadsParts, StoreConsulReads } from "./consul-reads.ts";
import { OldValues, type OldValuesParts } from "./old-values.ts";
import { ALL_KEYS, type Read, read } from "./read-path.ts";
import { readTxn } from "./read-transactions.ts";
import { deadlineOf } from "./request-deadline.ts";
import { type WriterParts, writerOf } from "./write-path.ts";

/** What the stores of all clients share. */
export interface StoreParts extends Omit<ConsulReadsParts, "require">, OldValuesParts, WriterParts {
  readonly openView: () => ListView;
  readonly watch: KeyValues["watch"];
  /** Resolves with the lease's time to live in ms; 0 if it does not exist. */
  readonly renew: (lease: bigint, deadlineMs: number) => Promise<number>;
  readonly remainingMs: (lease: bigint) => Promise<number>;
  /** See `DiskOrders`. */
  readonly isHistoryTooLarge?: () => boolean;
}

/** N65: a crowd that reads larger values would keep small requests waiting for seconds. */
const ORDINARY_VALUE_BYTES_MAX: number = 32 * 1_024;

export class Store implements KeyValues, Leases {
  readonly write: KeyValues["write"];
  readonly #parts: StoreParts;
  readonly #authorizer: Authorizer | undefined;
  readonly #oldValues: OldValues | undefined;

  constructor(parts: StoreParts, authorizer?: Authorizer) {
    this.#oldValues = OldValues.of(parts, authorizer);
    this.write = writerOf(parts, authorizer, this.#oldValues);
    this.#parts = parts;
    this.#authorizer = authorizer;
  }

  get consul(): ConsulReads {
    return new StoreConsulReads(this.#parts, this.#authorizer);
  }

  async transact(command: Txn, options: TransactOptions = {}): Promise<TransactResult> {
    if (!isServedAsRead(command, options))
      return transactResult(await this.write(command, options));
    const parts = this.#parts;
    return this.#read(options, {
      required: this.#authorizer ? requiredPermissions(command) : [],
      workClass: "long",
      validate: () => this.#oldValues?.checkCommand(command),
      query: (_state, scope) => readTxn(parts, command, scope, options.formOf),
    });
  }

  get(key: Uint8Array, options: ReadOptions = {}): Promise<KeyReading> {
    const { slices, state: store } = this.#parts;
    const { revision } = options;
    const checked = (reading: KeyReading): KeyReading => {
      if (revision !== undefined) this.#oldValues?.checkKey(key, reading);
      slices.owe(reading.record?.value.length ?? 0);
      return reading;
    };
    return this.#read(options, {
      required: [onKeys("read", { key })],
      workClass: "ordinary",
      validate: () => checkKey(key),
      query: (state, { context, guard }) => {
        const small = readSmallKey(state, key, revision, ORDINARY_VALUE_BYTES_MAX);
        if (small !== undefined) return checked(small);
        return slices.callFor(context, "values", () => {
          this.#parts.require();
          return checked(readKey(guard(store), key, revision));
        });
      },
    });
  }

  list(range: KeyRange, limit: number, options: ListOptions = {}): Promise<KeyListing> {
    const parts = this.#parts;
    return this.#read(options, {
      required: [onKeys("read", range)],
      // A list of one present key is as short as a `get`. Each blocking query on a prefix reads two.
      workClass: limit === 1 && options.revision === undefined ? "ordinary" : "long",
      validate: () => checkList(range, limit),
      query: (_state, { context, guard }) => {
        const check = (): void => this.#checkWanted(context);
        const find = (): KeyListing | Promise<KeyListing> =>
          readPage(parts, range, limit, options, { check, guard });
        return this.#oldValues?.list(range, options, check, find) ?? find();
      },
    });
  }

  count(range: KeyRange, options: CountOptions = {}): Promise<KeyCount> {
    return this.#read(options, {
      required: [onKeys("read", range)],
      workClass: "long",
      validate: () => checkRange(range),
      query: async (state, scope) => {
        const revision = currentRevision(state);
        const at = options.revision ?? revision;
        return {
          count: await this.#parts.longReads.count(range, at, scope, options.isAnew),
          revision,
        };
      },
    });
  }

  /** Each list is checked again. This check keeps those without the permission from taking the places. */
  async openView(range: KeyRange = ALL_KEYS): Promise<ListView> {
    const required = [onKeys("read", range)];
    if (this.#authorizer?.denial(required) !== undefined)
      await this.#authorizer.checkAnew(required);
    return this.#parts.openView();
  }

  getLock(lock: Uint8Array, options: ReadOptions = {}): Promise<LockReading> {
    return this.#read(options, {
      required: [onKeys("read", claimRange(lock))],
      workClass: "ordinary",
      validate: () => checkKey(lock),
      query: (state) => readLock(state, lock),
    });
  }

  history(options: ReadOptions = {}): Promise<HistoryReading> {
    return this.#read(options, {
      required: [],
      needsNoQuorum: true,
      workClass: "ordinary",
      query: (state) => readHistory(state, this.#parts.isHistoryTooLarge?.()),
    });
  }

  completeHistory(options: ReadOptions = {}): Promise<HistoryReading> {
    return this.#read(options, {
      required: [],
      needsNoQuorum: true,
      workClass: "ordinary",
      // A backup would otherwise fail beside every deletion that takes more than a few seconds.
      isPatient: true,
      query: (state) => {
        checkPassed(state, ALL_KEYS, options.revision);
        return readHistory(state, this.#parts.isHistoryTooLarge?.());
      },
    });
  }

  runTask<Input, Result>(
    task: ReadTask<Input, Result>,
    input: Input,
    options: TaskOptions,
  ): Promise<Result> {
    const { readers } = this.#parts;
    const { range } = options;
    return this.#read(options, {
      required: range ? [onKeys("read", range)] : [],
      workClass: "long",
      query: (state, { context }) => {
        const check = (): void => this.#checkWanted(context);
        return readers.run(task, input, { state, revision: currentRevision(state), range, check });
      },
    });
  }

  /** Those who set quotas see them too. A token of Consul sees those on prefixes that it may read. */
  async quotas(options: ReadOptions = {}): Promise<readonly Quota[]> {
    const authorizer = this.#authorizer;
    const mayOperate = authorizer?.denial([toHave("cluster:operate")]) === undefined;
    const quotas = await this.#read(options, {
      required: [toHave(mayOperate ? "cluster:operate" : "cluster:view")],
      needsNoQuorum: true,
      workClass: "ordinary",
      query: readQuotas,
    });
    if (authorizer?.principal?.kind !== "acl") return quotas;
    return quotas.filter(
      ({ prefix: from }) =>
        authorizer.denial([onKeys("read", { from, to: prefixEnd(from) })]) === undefined,
    );
  }

  watch(request: WatchRequest, sink: WatchSink): KeyWatch {
    const authorizer = this.#authorizer;
    const open = this.#parts.watch;
    if (authorizer === undefined) return open(request, sink);
    const authorized = (told: WatchSink): KeyWatch =>
      authorizedWatch(open, authorizer, request, told);
    return this.#oldValues?.watch(authorized, sink) ?? authorized(sink);
  }

  async renewLease(lease: bigint, options: LeaseOptions = {}): Promise<LeaseRenewal> {
    const { clock, renew } = this.#parts;
    if (this.#authorizer !== undefined) await this.#authorizeRenewal(this.#authorizer, lease);
    checkLease(lease);
    const context = contextOf(options);
    const deadlineMs = deadlineOf(clock, context, clock.monotonicMs(), options.timeoutMs);
    const ttlMs = await renew(lease, deadlineMs);
    if (ttlMs === 0) throw unknownLease(lease);
    return { ttlMs };
  }

  /** K85: names only the keys that the client may know, by its permissions at the moment of the read. */
  getLease(lease: bigint, keys: LeaseKeys, options: LeaseOptions = {}): Promise<LeaseReading> {
    const [parts, authorizer] = [this.#parts, this.#authorizer];
    let permissions: Permissions | undefined;
    const isShown = (key: Uint8Array): boolean => {
      if (keys.isShown?.(key) === false) return false;
      if (authorizer?.principal === undefined) return true;
      permissions ??= authorizer.currentPermissions();
      return permissions !== undefined && mayKnowLeasedKey(permissions, key);
    };
    return this.#read(options, {
      required: [{ kind: "lease", lease }],
      workClass: "long",
      validate() {
        checkLease(lease);
        checkLimit(keys.limit, 0);
      },
      async query(state) {
        let reading = leaseReading(state, lease, { ...keys, isShown });
        while (reading.isCut) {
          const [found, from] = [reading.keys, reading.nextKey as Uint8Array];
          reading = await parts.slices.call("long", () => {
            parts.require();
            return leaseReading(state, lease, { ...keys, from, isShown }, found);
          });
        }
        return { ...reading, remainingMs: await parts.remainingMs(lease) };
      },
    });
  }

  getLeaseTime(lease: bigint, options: LeaseOptions = {}): Promise<LeaseTimes> {
    return this.#read(options, {
      required: [{ kind: "lease", lease }],
      workClass: "ordinary",
      validate: () => checkLease(lease),
      query: async (state) => {
        const ttlMs = leaseTtlMs(state, lease);
        return { ttlMs, remainingMs: await this.#parts.remainingMs(lease) };
      },
    });
  }

  listLeases(after: bigint, limit: number, options: LeaseOptions = {}): Promise<LeaseListing> {
    return this.#listLeases(leaseListing, after, limit, options);
  }

  listLeaseIds(after: bigint, limit: number, options: LeaseOptions = {}): Promise<LeaseIds> {
    return this.#listLeases(leaseIds, after, limit, options);
  }

  #listLeases<Page>(
    list: (state: StateReader, after: bigint, limit: number) => Page,
    after: bigint,
    limit: number,
    options: LeaseOptions,
  ): Promise<Page> {
    return this.#read(options, {
      required: [{ kind: "right", right: "leases:manage", isWaivedByEtcd: true }],
      workClass: "long",
      validate() {
        checkLease(after, 0n);
        checkLimit(limit, 1);
      },
      query: (state) => list(state, after, limit),
    });
  }

  /** The names of locks are those of keys. */
  listLocks(after: Uint8Array, limit: number, options: LockListOptions = {}): Promise<LockListing> {
    return this.#read(options, {
      required: [toHave("leases:manage"), onKeys("read", ALL_KEYS)],
      workClass: "long",
      validate: () => checkLimit(limit, 1),
      query: (state) => (options.ofSessions ? listSessionLocks : listLocks)(state, after, limit),
    });
  }

  #read<Result>(options: ReadOptions, what: Read<Result>): Promise<Result> {
    return read(this.#parts, this.#authorizer, options, what);
  }

  #checkWanted(context: RequestContext): void {
    this.#parts.require();
    context.check();
  }

  /** A renewal is no log entry, so this is its only check. A new lease may not have arrived here. */
  async #authorizeRenewal(authorizer: Authorizer, lease: bigint): Promise<void> {
    const { state } = this.#parts;
    const known = readLease(state, lease);
    const required: RequiredPermission[] = [{ kind: "lease", lease }, TO_HAVE_LEASES];
    if (known === undefined) await authorizer.checkAnew(required);
    // K130: not even `leases:manage` keeps the session of another user alive.
    const id = (known ?? readLease(state, lease))?.consulSession?.id;
    if (id !== undefined) required.push({ kind: "consul-session", id });
    if (known === undefined) authorizer.check(required);
    else await authorizer.require(required);
  }
}

/** N101: nothing is told once this node has applied the end of the permission. */
function authorizedWatch(
  open: KeyValues["watch"],
  authorizer: Authorizer,
  request: WatchRequest,
  sink: WatchSink,
): KeyWatch {
  let watch: KeyWatch;
  const { parts } = request as PartialWatch;
  const required = (parts ?? [request.range]).map((range) => onKeys("read", range));
  const tell = (message: WatchMessage): SinkState => {
    if (parts === undefined || message.kind !== "events") return sink.tell(message);
    const events = message.events.filter(({ key }) => covers(parts, { key }));
    return events.length === 0 ? "ready" : sink.tell({ ...message, events });
  };
  const hold = authorizer.hold(required, (error) => {
    watch.close();
    sink.end({ kind: "failed", error });
  });
  try {
    watch = open(request, {
      isOfStranger: !authorizer.isUser,
      isStream: sink.isStream === true,
      tell: (message) => (hold.stands() ? tell(message) : "declined"),
      tellJoined: (messages) =>
        parts === undefined && hold.stands() ? sink.tellJoined?.(messages) : undefined,
      end(reason) {
        hold.release();
        sink.end(reason);
      },
    });
  } catch (thrown) {
    hold.release();
    throw thrown;
  }
  authorizer.used?.({ demands: required, isWrite: false });
  return closedBy(watch, () => {
    hold.release();
    watch.close();
  });
}
