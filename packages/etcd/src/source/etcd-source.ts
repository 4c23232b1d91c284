import { tmpdir } from "node:os";
import { CaucusError } from "@caucus/base";
import { type KeyEntry, keyAfter } from "@caucus/kv";
import type { FollowedSource, ImportSource } from "@caucus/node";
import { KV, Lease, Maintenance } from "../generated/rpc_pb.ts";
import { NO_BOUND } from "../services/auth/permissions.ts";
import { idOf, leaseOf } from "../services/keys.ts";
import { entryOf, numberOf } from "./entries.ts";
import { type SourceState, stateOfAlarms } from "./etcd-alarms.ts";
import { askEach, type EtcdCallOptions, EtcdCalls } from "./etcd-calls.ts";
import type { EtcdRights } from "./etcd-rights.ts";
import { EventFeed } from "./event-feed.ts";
import { LiveAccess, type LiveAccessOptions, unlessRefused } from "./live-access.ts";

/** etcd counts the rest of a range for each page, so pages grow until they have about this size. */
const PAGE_BYTES = 8 * 1_024 * 1_024;
const PAGE_KEYS_FIRST = 16;
const PAGE_KEYS_MAX = 8_192;

/**
 * Reads a running etcd, and never writes to it. It speaks gRPC, because the JSON gateway may be off,
 * and refuses most client certificates. Throws CaucusError.
 */
export class EtcdSource implements ImportSource, FollowedSource {
  readonly #calls: EtcdCalls;
  readonly #access: LiveAccess;
  readonly #events: EventFeed;
  #pageKeys = PAGE_KEYS_FIRST;
  #rights: Promise<EtcdRights> | undefined;

  constructor(options: EtcdCallOptions & Partial<LiveAccessOptions>) {
    const { debugVars, metrics = async () => "", spoolFolder = tmpdir() } = options;
    this.#calls = new EtcdCalls(options);
    this.#access = new LiveAccess(this.#calls, { debugVars, metrics, spoolFolder });
    this.#events = new EventFeed(this.#calls);
  }

  async head(at = 0): ReturnType<ImportSource["head"]> {
    const all = { key: NO_BOUND, rangeEnd: NO_BOUND, countOnly: true, revision: BigInt(at) };
    const { count, header } = await this.#calls.call(KV.method.range, all);
    const revision = numberOf("revision", header?.revision ?? 0n);
    return { cluster: header?.clusterId ?? 0n, revision, keys: Number(count) };
  }

  async revision(): Promise<number> {
    const { header } = await this.#calls.call(KV.method.range, { key: NO_BOUND, countOnly: true });
    return numberOf("revision", header?.revision ?? 0n);
  }

  async *pages(revision: number, keysOnly: boolean): AsyncGenerator<readonly KeyEntry[]> {
    this.#pageKeys = PAGE_KEYS_FIRST;
    for (let from: Uint8Array | undefined = NO_BOUND; from !== undefined; ) {
      const { entries, next } = await this.page(from, revision, keysOnly);
      if (entries.length > 0) yield entries;
      from = next;
    }
  }

  async page(from: Uint8Array, at: number, keysOnly = false): ReturnType<FollowedSource["page"]> {
    const [key, limit] = [from.length > 0 ? from : NO_BOUND, this.#pageKeys];
    const range = { key, rangeEnd: NO_BOUND, revision: BigInt(at), keysOnly, limit: BigInt(limit) };
    try {
      const { kvs, more } = await this.#calls.call(KV.method.range, range);
      const bytes = kvs.reduce((sum, one) => sum + one.key.length + one.value.length, 1);
      this.#pageKeys = Math.min(2 * limit, Math.ceil((limit * PAGE_BYTES) / bytes), PAGE_KEYS_MAX);
      const last = more ? kvs.at(-1) : undefined;
      return { entries: kvs.map(entryOf), next: last && keyAfter(last.key) };
    } catch (thrown) {
      if (limit === 1 || CaucusError.from(thrown).code !== "overloaded") throw thrown;
      this.#pageKeys = Math.ceil(limit / 8);
      return await this.page(from, at, keysOnly);
    }
  }

  changesAfter(after: number): ReturnType<FollowedSource["changesAfter"]> {
    return this.#events.changesAfter(after);
  }

  async leases(): Promise<readonly bigint[]> {
    const { leases } = await this.#calls.call(Lease.method.leaseLeases, {});
    return leases.map(({ ID }) => leaseOf(ID));
  }

  async ttlsMs(leases: readonly bigint[]): Promise<ReadonlyMap<bigint, number>> {
    const all = await askEach(leases, async (lease) => {
      const { grantedTTL } = await this.#calls.call(Lease.method.leaseTimeToLive, {
        ID: idOf(lease),
      });
      return Number(grantedTTL) * 1_000;
    });
    return new Map([...all].filter(([, ttlMs]) => ttlMs > 0));
  }

  /** They are read once after each `prepare`. Only root may read them, and for others they are left behind. */
  rights(): Promise<EtcdRights> {
    this.#rights ??= this.#access.rights();
    return this.#rights;
  }

  async state(): Promise<SourceState> {
    const raised = await this.#calls.call(Maintenance.method.alarm, {}).catch(unlessRefused);
    return stateOfAlarms(raised?.alarms ?? []);
  }

  prepare(): Promise<unknown> {
    this.#rights = undefined;
    return this.#access.prepare();
  }

  close(): void {
    this.#calls.connection.close();
  }
}
