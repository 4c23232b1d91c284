/** E16: turns the state of a backup into the database of an etcd (docs/wire/etcd-database.md). */
import { create, toBinary } from "@bufbuild/protobuf";
import { isFlagOfLock } from "@caucus/base";
import {
  AUTH_RECORDS_MAX,
  decodeRegistryRow,
  exportedEntry,
  FEED_START,
  isBeingDeleted,
  listAuthRecords,
  listLeases,
  type RetentionPolicy,
  readConsulHead,
  readConsulSession,
  readCounters,
  readFeedPage,
  readQuotas,
  readRegistryHead,
  readThrottles,
  retentionInForce,
  type StateReader,
  type StateRecord,
  skippedNumber,
} from "@caucus/kv";
import { StoredLeaseSchema } from "../generated/database_pb.ts";
import { keyValueSize, writeKeyValue } from "../services/key-value-writer.ts";
import { idOf } from "../services/keys.ts";
import { boltPages, type Row } from "./bolt-pages.ts";
import { ROW_KEY_BYTES, SEPARATOR } from "./etcd-database.ts";
import { type ExportedRights, exportedRights } from "./exported-rights.ts";
import { LeftBehind } from "./left-behind.ts";

const LEASES_PER_PAGE = 1_000;

export interface SnapshotOptions {
  readonly rootPassword: string | undefined;
  readonly withoutAuth: boolean;
  readonly nowMs: number;
}

export class EtcdSnapshot {
  /** etcd continues from here, and has compacted all before. */
  readonly revision: number;
  /** Whether the cluster refused clients without a credential. */
  readonly wasSecured: boolean;
  readonly hasAuth: boolean;
  readonly rights: ExportedRights;
  readonly retention: RetentionPolicy;
  /** These three are complete once all pages have been taken. */
  readonly counts = { keys: 0, leases: 0, largestRowBytes: 0 };
  readonly leftBehind: LeftBehind = new LeftBehind();
  /** What does not end by itself, and nobody brings back. */
  readonly lost: Readonly<Record<"flags" | "access" | "services", LeftBehind>> = {
    flags: new LeftBehind(),
    access: new LeftBehind(),
    services: new LeftBehind(),
  };
  readonly #state: StateReader;

  /** `state` has the records for which `isNeededToExport` holds. */
  constructor(state: StateReader, { nowMs, rootPassword, withoutAuth }: SnapshotOptions) {
    const { auth, revision } = readCounters(state);
    this.#state = state;
    this.revision = skippedNumber(revision, nowMs);
    this.wasSecured = auth.isRequired;
    this.hasAuth = !withoutAuth && (this.wasSecured || rootPassword !== undefined);
    this.retention = retentionInForce(state).policy;
    const { hasAuth, retention, wasSecured } = this;
    const compacts = retention.ageMaxMs > 0 || retention.revisionsMax > 0;
    const options = { compacts, hasAuth, nowMs, rootPassword, wasSecured };
    this.rights = exportedRights(state, options, this.leftBehind);
    this.#listOthers();
    this.#listExternalNodes();
  }

  /**
   * Like {@link boltPages}. `keys` are the records of the current keys, in the order of their revisions.
   * @throws DecodeError if the state is damaged
   */
  pages(keys: Iterable<StateRecord>): Generator<Buffer, Buffer> {
    const row = (name: string, value: Uint8Array): Row => ({ key: Buffer.from(name), value });
    const compacted = rowKey(this.revision, 0);
    return boltPages({
      alarm: [],
      auth: [
        row("authEnabled", Uint8Array.of(Number(this.hasAuth))),
        // etcd refuses a JWT that names a lower one, such as those of the etcd that was imported.
        row("authRevision", bigEndian(BigInt(this.revision))),
      ],
      authRoles: this.rights.roles,
      authUsers: this.rights.users,
      cluster: [],
      key: this.#keyRows(keys),
      lease: this.#leaseRows(),
      members: [],
      members_removed: [],
      meta: [row("finishedCompactRev", compacted), row("scheduledCompactRev", compacted)],
    });
  }

  *#keyRows(keys: Iterable<StateRecord>): Generator<Row> {
    const { counts, leftBehind } = this;
    let [revision, place] = [0, 0];
    for (const stored of keys) {
      const entry = exportedEntry(this.#state, stored);
      if (isBeingDeleted(this.#state, entry.key)) continue;
      const { consul, modRevision } = entry.record;
      if (consul?.holder) {
        if (readConsulSession(this.#state, consul.holder)?.consulSession.behavior !== "release") {
          leftBehind.key("keys that a Consul session would delete", entry.key);
          continue;
        }
        leftBehind.key("locks of Consul sessions, whose keys stay", entry.key);
      }
      if (consul?.flags && !isFlagOfLock(consul.flags))
        this.lost.flags.key("Consul's flags of keys", entry.key);
      place = modRevision === revision ? place + 1 : 0;
      revision = modRevision;
      const value = Buffer.allocUnsafe(keyValueSize(entry));
      writeKeyValue(value, 0, entry);
      counts.keys++;
      counts.largestRowBytes = Math.max(counts.largestRowBytes, value.length);
      yield { key: rowKey(revision, place), value };
    }
  }

  *#leaseRows(): Generator<Row> {
    for (let after: bigint | undefined = 0n; after !== undefined; ) {
      const page = listLeases(this.#state, after, LEASES_PER_PAGE);
      for (const { consulSession, lease, ttlMs } of page) {
        if (consulSession !== undefined) continue;
        // Rounded up, so that no lease ends before its holder expects it.
        const stored = { ID: idOf(lease), TTL: BigInt(Math.ceil(ttlMs / 1_000)) };
        const value = toBinary(StoredLeaseSchema, create(StoredLeaseSchema, stored));
        this.counts.leases++;
        yield { key: bigEndian(lease), value };
      }
      after = page.at(-1)?.lease;
    }
  }

  #listOthers(): void {
    const [state, left] = [this.#state, this.leftBehind];
    for (const { label } of listAuthRecords(state, "token", "", AUTH_RECORDS_MAX))
      left.key("tokens and invitations", Buffer.from(label));
    for (const { name } of listAuthRecords(state, "acl", "", AUTH_RECORDS_MAX))
      if (!name.startsWith("bootstrap/"))
        this.lost.access.key(
          "records of Consul's ACLs, such as tokens and policies",
          Buffer.from(name),
        );
    left.count("Consul's sessions", readConsulHead(state).sessions);
    const { instances, nodes } = readRegistryHead(state);
    left.count("nodes of the registry, including the members", nodes);
    left.count("service instances, including the members' own", instances);
    for (const { prefix } of readQuotas(state))
      left.name("quotas of prefixes", Buffer.from(prefix).toString());
    for (const { caller } of readThrottles(state)) left.name("throttles of callers", caller);
  }

  /** No agent has their services, so only the registry knows them. */
  #listExternalNodes(): void {
    for (let page = readFeedPage(this.#state, FEED_START); page !== undefined; ) {
      for (const { key, value } of page.rows) {
        const row = decodeRegistryRow(key, value);
        if (row.kind === "node" && row.record?.session === "")
          this.lost.services.key("external nodes with their services", Buffer.from(row.name));
      }
      page = page.next.from && readFeedPage(this.#state, page.next);
    }
  }
}

function rowKey(revision: number, place: number): Buffer {
  const key = Buffer.allocUnsafe(ROW_KEY_BYTES);
  key.writeBigUInt64BE(BigInt(revision));
  key[8] = SEPARATOR;
  key.writeBigUInt64BE(BigInt(place), 9);
  return key;
}

function bigEndian(number: bigint): Buffer {
  const bytes = Buffer.alloc(8);
  bytes.writeBigUInt64BE(number);
  return bytes;
}
