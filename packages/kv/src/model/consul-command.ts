/**
 * Consul's sessions and transactions, since state level 10 (docs/design/state.md). The names say
 * "Consul" because a plain *session* is the one that makes retries safe.
 */
import type { KeyRange } from "./key-range.ts";
import type { ConsulFields, KeyEntry, KeyRecord } from "./record.ts";

export const CONSUL_LIMITS = {
  sessions: 50_000,
  /** That one session names. */
  checks: 64,
  /** Of the name of a session, and of each other text in it. */
  textBytes: 1_024,
  operations: 128,
  /** Of all sessions together, because one entry can end them all. */
  heldKeys: 100_000,
  heldKeyBytes: 16_777_216,
  /** A longer lock delay counts as this. */
  lockDelayMs: 60_000,
} as const;

/** The check that every node of Caucus has. It is critical while the node is down. */
export const NODE_ALIVE_CHECK = "serfHealth";

/** A lease with this record is a session. The keys that it holds are the lease's attachments. */
export interface ConsulSession {
  /** A random UUID in lower case. The id of the lease is its first eight bytes. */
  readonly id: string;
  readonly name: string;
  /** In lower case. The session ends when the node is removed. */
  readonly node: string;
  /** Ids of checks on that node. The session ends when one turns critical or goes. */
  readonly nodeChecks: readonly string[];
  readonly serviceChecks: readonly string[];
  /** What its end does to the keys that it holds. */
  readonly behavior: "release" | "delete";
  /** For so long after its end, nobody can acquire those keys. In ns, as Consul shows it. */
  readonly lockDelayNs: bigint;
  /** As the client wrote it. It is only shown; the lease has the time that counts. */
  readonly ttl: string;
}

/** Sums over all sessions. */
export interface ConsulHead {
  /** Rises when a session begins or ends. It counts on with the grants of leases. */
  readonly index: number;
  readonly sessions: number;
  readonly heldKeys: number;
  readonly heldKeyBytes: number;
  /** The number of stored lock delays, and the key from which the search for past ones goes on. */
  readonly delays: number;
  readonly sweptKey: Uint8Array;
}

/** The result is that of a grant. */
export interface CreateConsulSession {
  readonly kind: "create-consul-session";
  readonly session: ConsulSession;
  /** Of its lease. */
  readonly ttlMs: number;
}

/** Does nothing if there is no such session. */
export interface DestroyConsulSession {
  readonly kind: "destroy-consul-session";
  readonly id: string;
}

/** The position is the number on the wire, so only append. */
export const CONSUL_VERBS = [
  "get",
  "get-or-empty",
  "get-tree",
  "check-index",
  "check-session",
  "check-not-exists",
  "set",
  "cas",
  "lock",
  "unlock",
  "delete",
  "delete-cas",
  "delete-tree",
] as const;
export type ConsulVerb = (typeof CONSUL_VERBS)[number];

/** As in Consul, a verb passes over the fields that it has no use for. */
export interface ConsulOperation {
  readonly verb: ConsulVerb;
  /** A prefix for the verbs on trees, which may be empty. */
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  readonly flags: bigint;
  /** The revision that last wrote the key; for `cas`, 0 stands for a key that does not exist. */
  readonly index: number;
  readonly session: string;
}

/**
 * Runs all operations in order, each on what the earlier ones have left. If none has failed, their
 * changes are one revision; otherwise nothing changes.
 */
export interface ConsulTxn {
  readonly kind: "consul-txn";
  readonly operations: readonly ConsulOperation[];
}

/** K144: for the verbs that get, no key exists outside of `readable`. That field is never encoded. */
export interface RestrictedTxn extends ConsulTxn {
  /** In order, and apart. Default: all keys. */
  readonly readable?: readonly KeyRange[] | undefined;
}

export type ConsulCommand = CreateConsulSession | DestroyConsulSession | ConsulTxn;

/** The position is the number on the wire, so only append. */
export const CONSUL_FAILURES = [
  "missing",
  "exists",
  "other-index",
  /** The key has another holder than the operation needs. */
  "other-holder",
  "invalid-session",
  /** If a `lock` fails for this reason, no operation runs, and only such failures are told. */
  "lock-delay",
] as const;
export type ConsulFailure = (typeof CONSUL_FAILURES)[number];

export interface ConsulOutcome {
  readonly failure: ConsulFailure | undefined;
  /**
   * What Consul answers: only the verbs that get have values, and deletions have no entries. A check
   * that fails has the key as it is. `get-or-empty` has none for a missing key.
   */
  readonly entries: readonly KeyEntry[];
}

export interface ConsulTxnResult {
  readonly kind: "consul-txn";
  readonly revision: number;
  /** One for each operation. */
  readonly outcomes: readonly ConsulOutcome[];
}

export function isSessionId(text: string): boolean {
  return /^[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}$/.test(text);
}

/** The lease of the session with this id; 0 for the empty text. */
export function leaseOfSession(id: string): bigint {
  return id === "" ? 0n : BigInt(`0x${id.slice(0, 8)}${id.slice(9, 13)}${id.slice(14, 18)}`);
}

export function consulFields(
  flags: bigint,
  holder: string,
  lockIndex: number,
): ConsulFields | undefined {
  return flags === 0n && holder === "" && lockIndex === 0
    ? undefined
    : { flags, holder, lockIndex };
}

/** Whether the verb never changes anything. */
export function onlyReads({ verb }: ConsulOperation): boolean {
  return verb.startsWith("get") || verb.startsWith("check");
}

/** Whether the verb stores the operation's value. */
export function storesValue({ verb }: ConsulOperation): boolean {
  return verb === "set" || verb === "cas" || verb === "lock" || verb === "unlock";
}

/** Whether a put with these fields leaves the record as it is, provided that the value is the same. */
export function hasOnly(
  { consul, lease }: Pick<KeyRecord, "consul" | "lease">,
  { flags, holder, lockIndex }: ConsulFields,
): boolean {
  const { flags: oldFlags = 0n, holder: oldHolder = "", lockIndex: oldIndex = 0 } = consul ?? {};
  return lease === 0n && oldFlags === flags && oldHolder === holder && oldIndex === lockIndex;
}
