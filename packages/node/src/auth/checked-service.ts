/** The keys and leases of a node, as far as one client may use them. */
import { CaucusError, type ErrorCode } from "@caucus/base";
import {
  type Command,
  claimRange,
  encodeCommand,
  type KeyRange,
  type LockListing,
  type LockReading,
  mayKnowLeasedKey,
  onKeys,
  type Permissions,
  type Principal,
  permissionsOf,
  prefixEnd,
  type Quota,
  type RefusedResult,
  type RequiredPermission,
  readLease,
  requiredPermissions,
  TO_HAVE_LEASES,
  type TransactResult,
  type Txn,
  toHave,
} from "@caucus/kv";
import { covers } from "@caucus/kv/internal";
import type { Caller, KeyUse } from "../api/caller.ts";
import type {
  KeyWatch,
  PartialWatch,
  SinkState,
  WatchMessage,
  WatchRequest,
  WatchSink,
} from "../api/key-watch.ts";
import type {
  HistoryReading,
  KeyListing,
  KeyReading,
  KeyValues,
  ListOptions,
  ListView,
  ReadOptions,
  TaskOptions,
  WriteOptions,
  WriteResult,
} from "../api/kv-service.ts";
import type {
  LeaseKeys,
  LeaseListing,
  LeaseOptions,
  LeaseReading,
  LeaseRenewal,
  Leases,
} from "../api/lease-service.ts";
import type { ConsulReads } from "../api/member/consul-reads.ts";
import type { MemberStore } from "../api/member/member-api.ts";
import {
  type CheckedWriteOptions,
  checkedCommand,
  isServedAsRead,
  overheadBytes,
  transactResult,
} from "../requests/commands.ts";
import type { ReadTask } from "../runtime/readers.ts";
import type { AccessControl } from "./access-control.ts";
import { checkedConsulReads } from "./checked-consul-reads.ts";
import { standingOf } from "./standing.ts";

/** N102: for how long a node that has lost its cluster still hands out keys by the rights it knows. */
export const RIGHTS_STALE_MS_MAX = 10_000;

const REFUSED_IN_APPLY: ReadonlySet<ErrorCode> = new Set([
  "unauthenticated",
  "permission_denied",
  "quota_exceeded",
]);

/** Implemented, and described, by `CheckedCaller`. */
interface Authorizer extends Pick<Caller, "hold" | "require"> {
  readonly principal: Principal | undefined;
  readonly isRevocable: boolean;
  readonly used: ((use: KeyUse) => void) | undefined;
  denial(demands: readonly RequiredPermission[]): RefusedResult | undefined;
  check(demands: readonly RequiredPermission[]): void;
  checkAnew(demands: readonly RequiredPermission[]): Promise<void>;
  countWrite(bytes: () => number): void;
  refused(error: CaucusError): void;
}

export class CheckedService implements KeyValues, Leases {
  readonly #access: AccessControl;
  readonly #service: MemberStore;
  readonly #authorizer: Authorizer;

  constructor(access: AccessControl, authorizer: Authorizer) {
    this.#access = access;
    this.#service = access.store;
    this.#authorizer = authorizer;
  }

  get consul(): ConsulReads {
    const { principal } = this.#authorizer;
    return checkedConsulReads(this.#service.consul, {
      read: (demands, read) => this.#read(demands, read),
      recent: (options) => this.#recent(options),
      check: (demands) => this.#authorizer.check(demands),
      may: (demands) => this.#authorizer.denial(demands) === undefined,
      permissions: () => {
        this.#authorizer.check([]);
        return principal && permissionsOf(this.#access.view(), principal);
      },
    });
  }

  async write(command: Command, options: WriteOptions = {}): Promise<WriteResult> {
    const authorizer = this.#authorizer;
    const checked = checkedCommand(command, options);
    const demands = requiredPermissions(checked, options.session);
    if (authorizer.denial(demands) !== undefined) await authorizer.checkAnew(demands);
    const encoded = encodeCommand(checked, options.session);
    authorizer.countWrite(() => encoded.length - overheadBytes(options));
    try {
      const written = await this.#service.write(
        command,
        withFields(options, { principal: authorizer.principal, encoded }),
      );
      authorizer.used?.({ demands, isWrite: true, revision: written.result.revision });
      return written;
    } catch (thrown) {
      if (thrown instanceof CaucusError && REFUSED_IN_APPLY.has(thrown.code))
        authorizer.refused(thrown);
      else authorizer.used?.({ demands, isWrite: true, error: CaucusError.from(thrown) });
      throw thrown;
    }
  }

  async transact(command: Txn, options: WriteOptions = {}): Promise<TransactResult> {
    if (!isServedAsRead(command, options))
      return transactResult(await this.write(command, options));
    return this.#read(requiredPermissions(command), () =>
      this.#service.transact(command, this.#recent(options)),
    );
  }

  get(key: Uint8Array, options: ReadOptions = {}): Promise<KeyReading> {
    return this.#read([onKeys("read", { key })], () =>
      this.#service.get(key, this.#recent(options)),
    );
  }

  list(range: KeyRange, limit: number, options: ListOptions = {}): Promise<KeyListing> {
    return this.#read([onKeys("read", range)], () =>
      this.#service.list(range, limit, this.#recent(options)),
    );
  }

  /** Each list is judged again. This check keeps those without the right from taking the places. */
  async openView(range: KeyRange): Promise<ListView> {
    const demands = [onKeys("read", range)];
    if (this.#authorizer.denial(demands) !== undefined) await this.#authorizer.checkAnew(demands);
    return this.#service.openView(range);
  }

  getLock(lock: Uint8Array, options: ReadOptions = {}): Promise<LockReading> {
    return this.#read([onKeys("read", claimRange(lock))], () =>
      this.#service.getLock(lock, this.#recent(options)),
    );
  }

  history(options: ReadOptions = {}): Promise<HistoryReading> {
    return this.#read([], () => this.#service.history(options));
  }

  /** @internal */
  runTask<Input, Result>(
    task: ReadTask<Input, Result>,
    input: Input,
    options: TaskOptions,
  ): Promise<Result> {
    return this.#read(options.range ? [onKeys("read", options.range)] : [], () =>
      this.#service.runTask(task, input, this.#recent(options)),
    );
  }

  /** Those who set quotas see them too. A token of Consul sees those on prefixes that it may read. */
  async quotas(options: ReadOptions = {}): Promise<readonly Quota[]> {
    const mayOperate = this.#authorizer.denial([toHave("cluster:operate")]) === undefined;
    const quotas = await this.#read([toHave(mayOperate ? "cluster:operate" : "cluster:view")], () =>
      this.#service.quotas(options),
    );
    if (this.#authorizer.principal?.kind !== "acl") return quotas;
    return quotas.filter(
      ({ prefix: from }) =>
        this.#authorizer.denial([onKeys("read", { from, to: prefixEnd(from) })]) === undefined,
    );
  }

  /** N101: nothing is told once this node has applied the end of the right. */
  watch(request: WatchRequest, sink: WatchSink): KeyWatch {
    let watch: KeyWatch;
    const { parts } = request as PartialWatch;
    const demands = (parts ?? [request.range]).map((range) => onKeys("read", range));
    const tell = (message: WatchMessage): SinkState => {
      if (parts === undefined || message.kind !== "events") return sink.tell(message);
      const events = message.events.filter(({ key }) => covers(parts, { key }));
      return events.length === 0 ? "ready" : sink.tell({ ...message, events });
    };
    const hold = this.#authorizer.hold(demands, (error) => {
      watch.close();
      sink.end({ kind: "failed", error });
    });
    try {
      watch = this.#service.watch(request, {
        isOfStranger: standingOf(this.#authorizer) !== "user",
        tell: (message) => (hold.stands() ? tell(message) : "declined"),
        end(reason) {
          hold.release();
          sink.end(reason);
        },
      });
    } catch (thrown) {
      hold.release();
      throw thrown;
    }
    this.#authorizer.used?.({ demands, isWrite: false });
    return {
      get position() {
        return watch.position;
      },
      resume: () => watch.resume(),
      mark: () => watch.mark(),
      close() {
        hold.release();
        watch.close();
      },
    };
  }

  /** A renewal is no log entry, so this is its only check. A new lease may not have arrived here. */
  async renewLease(lease: bigint, options?: LeaseOptions): Promise<LeaseRenewal> {
    const { state } = this.#access.view();
    const known = readLease(state, lease);
    const demands: RequiredPermission[] = [{ kind: "lease", lease }, TO_HAVE_LEASES];
    if (known === undefined) await this.#authorizer.checkAnew(demands);
    // K130: not even `leases:manage` keeps the session of another user alive.
    const id = (known ?? readLease(state, lease))?.consulSession?.id;
    if (id !== undefined) demands.push({ kind: "consul-session", id });
    if (known === undefined) this.#authorizer.check(demands);
    else await this.#authorizer.require(demands);
    return this.#service.renewLease(lease, options);
  }

  /** K85: names only the keys that the caller may know, by its rights at the moment of the read. */
  getLease(lease: bigint, keys: LeaseKeys, options?: LeaseOptions): Promise<LeaseReading> {
    const { principal } = this.#authorizer;
    let permissions: Permissions | undefined;
    const isShown = (key: Uint8Array): boolean => {
      if (keys.isShown?.(key) === false) return false;
      if (principal === undefined) return true;
      permissions ??= permissionsOf(this.#access.view(), principal);
      return permissions !== undefined && mayKnowLeasedKey(permissions, key);
    };
    return this.#read([{ kind: "lease", lease }], () =>
      this.#service.getLease(lease, { ...keys, isShown }, options),
    );
  }

  listLeases(after: bigint, limit: number, options?: LeaseOptions): Promise<LeaseListing> {
    return this.#read([{ kind: "right", right: "leases:manage", isWaivedByEtcd: true }], () =>
      this.#service.listLeases(after, limit, options),
    );
  }

  /** The names of locks are those of keys. */
  listLocks(after: Uint8Array, limit: number, options?: LeaseOptions): Promise<LockListing> {
    const demands = [
      toHave("leases:manage"),
      onKeys("read", { from: new Uint8Array(0), to: undefined }),
    ];
    return this.#read(demands, () => this.#service.listLocks(after, limit, options));
  }

  /** The read may bring this node up to date, so the second look is the one that counts. */
  async #read<T>(demands: readonly RequiredPermission[], read: () => Promise<T>): Promise<T> {
    if (this.#authorizer.denial(demands) !== undefined) await this.#authorizer.checkAnew(demands);
    const result = await read();
    this.#authorizer.check(demands);
    this.#authorizer.used?.({ demands, isWrite: false });
    return result;
  }

  #recent<Options extends ReadOptions>(options: Options): Options {
    if (options.consistency !== "local" || !this.#authorizer.isRevocable) return options;
    const { principal } = this.#authorizer;
    if (principal !== undefined && options.maxStaleMs === undefined)
      return withFields(options, this.#access.rightsWithin(principal, RIGHTS_STALE_MS_MAX));
    const { maxStaleMs = RIGHTS_STALE_MS_MAX } = options;
    return withFields(options, { maxStaleMs: Math.min(maxStaleMs, RIGHTS_STALE_MS_MAX) });
  }
}

/** A spread that adds a field is slow in Node.js 20, and so is reading its result: 4 % of a read. */
function withFields<Options extends object>(
  options: Options,
  fields: ReadOptions | CheckedWriteOptions,
): Options {
  return Object.assign({}, options, fields);
}
