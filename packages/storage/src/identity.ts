/** The identity of a data directory, and the format of the file that holds it. */
import { CaucusError, crc32 } from "@caucus/base";
import { type ClusterId, isIdentity, type MemberKey, type ReceiptTable } from "@caucus/raft";

/** The identity of a data directory. Memory storage gets a new one at each start. */
export interface StoredIdentity {
  readonly memberKey: MemberKey;
  /** The node's `--id`. */
  readonly label: number;
  /** How many times the directory has been opened, including this time. Fsynced at each opening. */
  readonly startCounter: number;
  /** Undefined until the member belongs to a cluster. Never changes after that. */
  readonly cluster: ClusterId | undefined;
  /** The bootstrap promise (docs/design/membership.md): opaque text, at most 64 KiB. */
  readonly promise: string | undefined;
  /** The receipts that this member and its peers hold from each other (docs/design/membership.md). */
  readonly receipts: ReceiptTable;
  /**
   * The applied index from which the state may answer local reads. Absent in a directory that had its
   * state when this build first opened it: one that was restored, or that an earlier release has filled.
   */
  readonly readableIndex?: number | undefined;
  /** Whether the directory was imported from a store that did not serve everybody. */
  readonly isGuarded?: true;
}

/**
 * Stores the identity of a member. Changes take effect one at a time, in the order of the calls.
 */
export interface IdentityStore {
  /** The identity after the latest completed change. */
  readonly current: StoredIdentity;
  /**
   * Records that the member belongs to `cluster`. Resolves once the change is on disk. Rejects with
   * `conflict` if the member belongs to another cluster.
   */
  joinCluster(cluster: ClusterId): Promise<void>;
  /**
   * Changes the bootstrap promise. `change` receives the identity after all earlier changes, and
   * returns the new promise, or undefined to withdraw it. Resolves once the change is on disk.
   */
  changePromise(change: PromiseChange): Promise<void>;
  /** Replaces the receipts. Resolves once the change is on disk. */
  setReceipts(receipts: ReceiptTable): Promise<void>;
  /** Resolves once the change is on disk. */
  setReadableIndex(index: number): Promise<void>;
  /** Resolves once `isGuarded` is on disk. Memory storage lacks it. */
  guard?(): Promise<void>;
}

export type PromiseChange = (identity: StoredIdentity) => string | undefined;

export const PROMISE_BYTES_MAX: number = 64 * 1024;

/**
 * Format 2 added the receipts. Caucus 0.1.0 knows only format 1, so it refuses the file instead of
 * losing them.
 */
const IDENTITY_FORMAT = 2;

/** Creates the identity for a directory that has never been used. */
export function newIdentity(memberKey: MemberKey, label: number): StoredIdentity {
  const [cluster, promise] = [undefined, undefined];
  return { memberKey, label, startCounter: 0, cluster, promise, receipts: {} };
}

/**
 * Returns the identity as a member of `cluster`. Throws `conflict` if it
 * belongs to another cluster.
 */
export function identityInCluster(identity: StoredIdentity, cluster: ClusterId): StoredIdentity {
  if (identity.cluster !== undefined && identity.cluster !== cluster) {
    throw new CaucusError(
      "conflict",
      `this member can't join cluster ${cluster}, because it belongs to cluster ${identity.cluster}`,
      { reason: "already_in_cluster" },
    );
  }
  return { ...identity, cluster };
}

/**
 * Returns the identity with the changed bootstrap promise. Throws `invalid_argument` if the promise
 * is longer than PROMISE_BYTES_MAX.
 */
export function identityWithPromise(
  identity: StoredIdentity,
  change: PromiseChange,
): StoredIdentity {
  const promise = change(identity);
  if (promise !== undefined && Buffer.byteLength(promise) > PROMISE_BYTES_MAX) {
    throw new CaucusError(
      "invalid_argument",
      `the bootstrap promise must have at most ${PROMISE_BYTES_MAX} bytes, not ${Buffer.byteLength(promise)}`,
    );
  }
  return { ...identity, promise };
}

/**
 * Encodes the identity as one line of JSON and one line with its CRC-32, so that people can read
 * it and damage is detected.
 */
export function encodeIdentity(identity: StoredIdentity): string {
  const json = JSON.stringify({ format: IDENTITY_FORMAT, ...identity });
  return `${json}\n${checksumOf(json)}\n`;
}

/**
 * Throws `unsupported` for a newer format, and `internal` if the text is damaged. The
 * message does not name the file.
 */
export function decodeIdentity(text: string): StoredIdentity {
  const [json, checksum, ...rest] = text.split("\n");
  if (json === undefined || checksum !== checksumOf(json) || rest.join("") !== "") {
    throw new CaucusError("internal", "its checksum is wrong");
  }
  const fields = JSON.parse(json) as Omit<StoredIdentity, "receipts"> & {
    readonly format: number;
    readonly receipts?: ReceiptTable;
  };
  if (fields.format > IDENTITY_FORMAT) {
    throw new CaucusError(
      "unsupported",
      `it has format ${fields.format}, but this build of Caucus knows only formats up to ${IDENTITY_FORMAT}`,
    );
  }
  if (!isIdentity(fields.memberKey)) {
    throw new CaucusError(
      "internal",
      `memberKey must be 32 lowercase hex digits, not ${JSON.stringify(fields.memberKey)}`,
    );
  }
  const { memberKey, label, startCounter, cluster, promise, receipts = {} } = fields;
  const guard = fields.isGuarded && { isGuarded: fields.isGuarded };
  const identity = { memberKey, label, startCounter, cluster, promise, receipts, ...guard };
  const { readableIndex } = fields;
  return readableIndex === undefined ? identity : { ...identity, readableIndex };
}

function checksumOf(json: string): string {
  return `crc32 ${crc32(new TextEncoder().encode(json)).toString(16).padStart(8, "0")}`;
}
