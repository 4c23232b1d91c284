/** Reads a snapshot of etcd 3, or the database of a stopped member (docs/wire/etcd-database.md). */

import type { FileHandle } from "node:fs/promises";
import { type DescMessage, fromBinary, type MessageShape } from "@bufbuild/protobuf";
import { DecodeError, latin1, printable } from "@caucus/base";
import type { KeyChange, ReplayedSource } from "@caucus/node";
import { StoredLeaseSchema, StoredRoleSchema, StoredUserSchema } from "../generated/database_pb.ts";
import { KeyValueSchema } from "../generated/mvcc_pb.ts";
import { AlarmMemberSchema } from "../generated/rpc_pb.ts";
import { leaseOf } from "../services/keys.ts";
import { BoltFile, type BoltRow } from "./bolt-file.ts";
import { entryOf, numberOf } from "./entries.ts";
import { type SourceState, stateOfAlarms } from "./etcd-alarms.ts";
import { type EtcdRights, type EtcdUser, rightsOf } from "./etcd-rights.ts";

const BATCH_BYTES: number = 4 * 1_024 * 1_024;
/** About what a change takes in memory besides its bytes. */
const CHANGE_BYTES = 512;
/** A revision, `_`, and the place within the revision. A deletion has `t` after that. */
export const ROW_KEY_BYTES = 17;
export const SEPARATOR = 0x5f;
const DELETION = 0x74;
const NEWEST_MINOR = 7;
const ORPHANS_SHOWN_MAX = 20;

/** Throws DecodeError if the file is damaged. */
export class EtcdDatabase implements ReplayedSource {
  readonly #bolt: BoltFile;
  readonly #onProgress: (bytes: number, total: number) => void;
  /** The keys whose latest record names a lease that the file lacks. */
  readonly #orphans = new Set<string>();

  private constructor(bolt: BoltFile, onProgress: (bytes: number, total: number) => void) {
    this.#bolt = bolt;
    this.#onProgress = onProgress;
  }

  /** Checks the hash, if there is one. The caller closes the file. */
  static async open(
    file: FileHandle,
    signal: AbortSignal,
    onProgress: (bytes: number, total: number) => void = () => {},
  ): Promise<EtcdDatabase> {
    const bolt = new BoltFile(file, (await file.stat()).size);
    await bolt.checkHash(signal);
    if (bolt.bucket("key") === undefined || bolt.bucket("meta") === undefined)
      throw new DecodeError("it is a database of bbolt, but not one of etcd 3");
    return new EtcdDatabase(bolt, onProgress);
  }

  async *history(): AsyncGenerator<readonly KeyChange[], number> {
    // A compaction may have removed the last revisions, if they were deletions.
    const compacted = ["scheduledCompactRev", "finishedCompactRev"]
      .map((name) => this.#value("meta", name))
      .map((bytes) => (bytes?.length === ROW_KEY_BYTES ? revisionIn(bytes) : 1));
    const compactedRevision = Math.max(...compacted);
    const leases = await this.ttlsMs();
    let revision = compactedRevision;
    let [batch, bytes]: [KeyChange[], number] = [[], 0];
    for (const row of this.#rows("key")) {
      if (isBump(row, compactedRevision)) continue;
      batch.push(this.#withoutMissingLease(changeIn(row), leases));
      revision = Math.max(revision, revisionIn(row.key));
      bytes += row.value.length + CHANGE_BYTES;
      if (bytes < BATCH_BYTES) continue;
      yield batch;
      [batch, bytes] = [[], 0];
      this.#onProgress(this.#bolt.readBytes, this.#bolt.usedBytes);
    }
    yield batch;
    return revision;
  }

  /** etcd keeps a key for ever if it has lost the key's lease, so the copy must not let it expire. */
  #withoutMissingLease(change: KeyChange, leases: ReadonlyMap<bigint, number>): KeyChange {
    const { key, record } = change;
    if (record === undefined || record.lease === 0n || leases.has(record.lease)) {
      if (this.#orphans.size > 0) this.#orphans.delete(latin1(key));
      return change;
    }
    this.#orphans.add(latin1(key));
    return { key, record: { ...record, lease: 0n } };
  }

  async leases(): Promise<readonly bigint[]> {
    return [...(await this.ttlsMs()).keys()];
  }

  async ttlsMs(): Promise<ReadonlyMap<bigint, number>> {
    const leases = this.#records("lease", StoredLeaseSchema);
    return new Map(leases.map(({ ID, TTL }) => [leaseOf(ID), Number(TTL) * 1_000]));
  }

  users(): ReadonlyMap<string, EtcdUser> {
    return new Map(
      this.#records("authUsers", StoredUserSchema).map(({ name, options, password, roles }) => [
        textOf(name),
        // After `user passwd`, etcd 3.4 stores a hash even for such a user, but no version accepts it.
        { roles, hash: options?.noPassword ? "" : textOf(password) },
      ]),
    );
  }

  /** This is also the last read of an import. */
  async rights(): Promise<EtcdRights> {
    const roles = this.#records("authRoles", StoredRoleSchema);
    if (this.#bolt.hasChanged)
      throw new DecodeError(
        "an etcd is writing to it; stop that, or import from it with --from-etcd",
      );
    return rightsOf({
      hasAuth: this.#value("auth", "authEnabled")?.[0] === 1,
      certificates: "unknown",
      version: undefined,
      roles: new Map(roles.map(({ name, permissions }) => [textOf(name), permissions])),
      users: this.users(),
    });
  }

  /** Its doubts are known from the start, and its warnings once the history has been read. */
  state(): SourceState {
    const version = this.#value("cluster", "clusterVersion")?.toString() ?? "";
    const [, major = "3", minor = "0"] = /^(\d{1,3})\.(\d{1,3})\./.exec(version) ?? [];
    const isNewer = Number(major) > 3 || Number(minor) > NEWEST_MINOR;
    const orphans = [...this.#orphans]
      .slice(0, ORPHANS_SHOWN_MAX)
      .map((name) => printable(JSON.stringify(textOf(Buffer.from(name, "latin1")))));
    // An alarm is the key of its row.
    const alarms = Array.from(this.#rows("alarm"), ({ key }) => decode(AlarmMemberSchema, key));
    const raised = stateOfAlarms(alarms);
    const doubts = [
      ...raised.doubts,
      !this.#bolt.hasHash &&
        "the file has no hash, like the db of a member. That member's log may be ahead of it, and other members further still, so the last writes may be missing. Damage within a value would not show. If etcd still starts, import from it, or from etcdctl snapshot save",
      isNewer &&
        `the file is of etcd ${major}.${minor}, and Caucus knows those up to 3.${NEWEST_MINOR}`,
    ];
    const warnings = [
      ...raised.warnings,
      orphans.length > 0 &&
        `the file lacks the lease of ${this.#orphans.size} of its keys. As in etcd, they never expire; delete those that should. Among them: ${orphans.join(", ")}`,
    ];
    return {
      doubts: doubts.filter((line) => line !== false),
      warnings: warnings.filter((line) => line !== false),
    };
  }

  #rows(bucket: string): Iterable<BoltRow> {
    return this.#bolt.bucket(bucket) ?? [];
  }

  #value(bucket: string, name: string): Buffer | undefined {
    return [...this.#rows(bucket)].find(({ key }) => key.toString() === name)?.value;
  }

  #records<Schema extends DescMessage>(bucket: string, schema: Schema): MessageShape<Schema>[] {
    return Array.from(this.#rows(bucket), ({ value }) => decode(schema, value));
  }
}

/** The empty row of `etcdutl snapshot restore --bump-revision`, which marks its revision as compacted too. */
function isBump({ key, value }: BoltRow, compactedRevision: number): boolean {
  return value.length === 0 && key.length === ROW_KEY_BYTES && revisionIn(key) <= compactedRevision;
}

function changeIn({ key: place, value }: BoltRow): KeyChange {
  const isDeletion = place.length === ROW_KEY_BYTES + 1 && place.at(-1) === DELETION;
  if ((place.length !== ROW_KEY_BYTES && !isDeletion) || place[8] !== SEPARATOR)
    throw new DecodeError("a row of its keys names no revision, so it is damaged");
  const stored = decode(KeyValueSchema, value);
  if (isDeletion) return { key: stored.key, record: undefined };
  if (
    stored.modRevision === place.readBigUInt64BE(0) &&
    stored.createRevision <= stored.modRevision
  )
    return entryOf(stored);
  throw new DecodeError(`its record of revision ${revisionIn(place)} is damaged`);
}

function revisionIn(place: Buffer): number {
  return numberOf("revision", place.readBigUInt64BE(0) || 1n);
}

function decode<Schema extends DescMessage>(schema: Schema, bytes: Buffer): MessageShape<Schema> {
  try {
    // Views of a plain array cost less than those of a Buffer.
    return fromBinary(schema, new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.length));
  } catch {
    throw new DecodeError(`a ${schema.name} in it is damaged`);
  }
}

function textOf(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString();
}
