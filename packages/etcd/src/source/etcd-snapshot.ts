/** E16: turns the state of a backup into the database of an etcd (docs/wire/etcd-database.md). */
import { create, toBinary } from "@bufbuild/protobuf";
import {
  listAuthRecords,
  listLeases,
  type RetentionPolicy,
  readCounters,
  readQuotas,
  type StateReader,
  type StateRecord,
} from "@caucus/kv";
import {
  AUTH_RECORDS_MAX,
  exportedEntry,
  isBeingDeleted,
  readConsulHead,
  readConsulSession,
  readThrottles,
  retentionInForce,
  skippedNumber,
} from "@caucus/kv/internal";
import { readRegistryHead } from "@caucus/kv/registry";
import { StoredLeaseSchema } from "../generated/database_pb.ts";
import { keyValueSize, writeKeyValue } from "../services/key-value-writer.ts";
import { idOf } from "../services/keys.ts";
import { boltPages, type Row } from "./bolt-pages.ts";
import { ROW_KEY_BYTES, SEPARATOR } from "./etcd-database.ts";
import { type ExportedRights, exportedRights } from "./exported-rights.ts";
import { LeftBehind } from "./left-behind.ts";

const LEASES_PER_PAGE = 1_000;

export class EtcdSnapshot {
  /** etcd continues from here, and has compacted all before. */
  readonly revision: number;
  /** Whether the cluster refused clients without a credential. */
  readonly wasSecured: boolean;
  readonly rights: ExportedRights;
  readonly retention: RetentionPolicy;
  /** These two are complete once all pages have been taken. */
  readonly counts = { keys: 0, leases: 0, largestRowBytes: 0 };
  readonly leftBehind: LeftBehind = new LeftBehind();
  readonly #state: StateReader;

  /** `state` has the records for which `isNeededToExport` holds. */
  constructor(state: StateReader, rootPassword: string | undefined, nowMs: number) {
    const { auth, revision } = readCounters(state);
    this.#state = state;
    this.revision = skippedNumber(revision, nowMs);
    this.wasSecured = auth.isRequired;
    this.rights = exportedRights(state, rootPassword, this.leftBehind);
    this.retention = retentionInForce(state).policy;
    this.#listOthers();
  }

  /**
   * Like {@link boltPages}. `keys` are the records of the current keys, in the order of their revisions.
   * @throws DecodeError if the state is damaged
   */
  pages(keys: Iterable<StateRecord>, hasAuth: boolean): Generator<Buffer, Buffer> {
    const row = (name: string, value: Uint8Array): Row => ({ key: Buffer.from(name), value });
    const compacted = rowKey(this.revision, 0);
    return boltPages({
      alarm: [],
      auth: [
        row("authEnabled", Uint8Array.of(Number(hasAuth))),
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
      if (consul?.flags) leftBehind.key("Consul's flags of keys", entry.key);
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
    const acls = listAuthRecords(state, "acl", "", AUTH_RECORDS_MAX);
    left.count("records of Consul's ACLs, such as tokens and policies", acls.length);
    left.count("Consul's sessions", readConsulHead(state).sessions);
    const { instances, nodes } = readRegistryHead(state);
    left.count("nodes of the registry, including the members", nodes);
    left.count("service instances, including the members' own", instances);
    for (const { prefix } of readQuotas(state))
      left.name("quotas of prefixes", Buffer.from(prefix).toString());
    for (const { caller } of readThrottles(state)) left.name("throttles of callers", caller);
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
