/**
 * The key layout of the StateStore. No other file knows it. The first byte of a state key is the
 * kind of the record. A build may ignore records of an unknown kind only if none of its own rules
 * depend on them. When you add a kind, therefore also raise the format of the records that refer to
 * it.
 *
 * | first byte | rest | holds |
 * |---|---|---|
 * | `a` | a table, 1 byte, and a name | a token, role or user, or the head of an audit log |
 * | `b` | revision, 8 bytes big-endian, and the user's key | a large value that this revision wrote |
 * | `c` | node, a check or none, and lease, 8 bytes big-endian | empty: the session is on the node, or names the check |
 * | `d` | the user's key | the current record |
 * | `e` | revision and part, 8 and 4 bytes big-endian | the events of a revision |
 * | `h` | the name of a user | Holdings |
 * | `k` | lease, 8 bytes big-endian, and the user's key | empty: the key is attached to the lease |
 * | `l` | lease, 8 bytes big-endian | LeaseRecord |
 * | `m` | a name | applied position, configuration, counters, membership policy, level reports, quotas, throttles, backups, origins, client addresses, ConsulHead, results of deletions |
 * | `n` | label, 8 bytes big-endian | address of a node |
 * | `p` | lease, 8 bytes big-endian, and the name of a lock | PlaceRecord |
 * | `q` | the name of a lock | QueueRecord |
 * | `r` | a table, 1 byte, and a name | the registry's head, an event, an instance, a node, a service's name, a check's id, or what a removal took |
 * | `s` | session, 8 bytes big-endian | SessionRecord |
 * | `v` | the user's key, escaped, and a revision, 8 bytes big-endian | the record that this revision replaced or deleted |
 * | `w` | the user's key | the replicated time at which its lock delay ends |
 * | `x` | time and session, 8 bytes big-endian each | empty: the session may expire at that time |
 */
import { DecodeError, encodeUtf8, SlabPool } from "@caucus/base";
import { AUTH_TABLES, type AuthTable } from "./auth-command.ts";
import { compareBytes, type KeyRange } from "./key-range.ts";
import { LEASE_ID_MAX } from "./lease-command.ts";

const AUTH = 0x61;
const LARGE_VALUE = 0x62;
const DEPENDENT = 0x63;
const DATA = 0x64;
const EVENTS = 0x65;
const HOLDINGS = 0x68;
const ATTACHMENT = 0x6b;
const LEASE = 0x6c;
const META = 0x6d;
const NODE = 0x6e;
const PLACE = 0x70;
const QUEUE = 0x71;
const REGISTRY = 0x72;
const SESSION = 0x73;
const VERSION = 0x76;
const LOCK_DELAY = 0x77;
const EXPIRY = 0x78;

export type RecordKind =
  | "auth"
  | "largeValue"
  | "data"
  | "events"
  | "holdings"
  | "attachment"
  | "lease"
  | "meta"
  | "node"
  | "place"
  | "queue"
  | "registry"
  | "session"
  | "version"
  | "expiry"
  | "dependent"
  | "lockDelay";

const KINDS: Readonly<Record<number, RecordKind>> = {
  [AUTH]: "auth",
  [LARGE_VALUE]: "largeValue",
  [DATA]: "data",
  [EVENTS]: "events",
  [HOLDINGS]: "holdings",
  [ATTACHMENT]: "attachment",
  [LEASE]: "lease",
  [META]: "meta",
  [NODE]: "node",
  [PLACE]: "place",
  [QUEUE]: "queue",
  [REGISTRY]: "registry",
  [SESSION]: "session",
  [VERSION]: "version",
  [EXPIRY]: "expiry",
  [DEPENDENT]: "dependent",
  [LOCK_DELAY]: "lockDelay",
};

export function recordKind(stateKey: Uint8Array): RecordKind | undefined {
  return KINDS[stateKey[0] ?? 0];
}

/**
 * A user's key ends with 00 01 in a version key, and 00 in it becomes 00 ff. So version keys sort by
 * user key first, also where one user key begins with another.
 */
const ESCAPE = 0xff;
const TERMINATOR = 0x01;

/** Ids of leases pass through here: a DataView of a small key would first move it off V8's heap. */
const ID_BYTES = new Uint8Array(8);
const ID_VIEW = new DataView(ID_BYTES.buffer);

const LONG_KEYS = new SlabPool();

export const APPLIED_KEY: Uint8Array = metaKey("applied");
export const BACKUPS_KEY: Uint8Array = metaKey("backups");
export const CLIENT_ADDRESSES_KEY: Uint8Array = metaKey("client-addresses");
export const CONFIGURATION_KEY: Uint8Array = metaKey("configuration");
export const CONSUL_KEY: Uint8Array = metaKey("consul");
export const COUNTERS_KEY: Uint8Array = metaKey("counters");
export const DELETIONS_KEY: Uint8Array = metaKey("deletions");
export const LEVELS_KEY: Uint8Array = metaKey("levels");
export const MEMBERSHIP_KEY: Uint8Array = metaKey("membership");
export const ORIGINS_KEY: Uint8Array = metaKey("origins");
export const THROTTLES_KEY: Uint8Array = metaKey("throttles");
export const SPACE_KEY: Uint8Array = metaKey("space");
export const PLACEMENTS_KEY: Uint8Array = metaKey("placements");
export const HAND_OVER_KEY: Uint8Array = metaKey("hand-over");
export const UNDATED_KEY: Uint8Array = metaKey("undated");
export const QUOTAS_KEY: Uint8Array = metaKey("quotas");
export const RETENTION_KEY: Uint8Array = metaKey("retention");

/**
 * Keys of the records that describe a state as a whole. They can be read before the rest of
 * a snapshot is installed.
 */
const DESCRIPTIONS: readonly Uint8Array[] = [APPLIED_KEY, CONFIGURATION_KEY, COUNTERS_KEY];

/** Returns the state key as text if it is one of the DESCRIPTIONS, otherwise undefined. */
export function descriptionName(stateKey: Uint8Array): string | undefined {
  if (stateKey[0] !== META) return undefined;
  const isDescription = DESCRIPTIONS.some((key) => compareBytes(key, stateKey) === 0);
  return isDescription ? String.fromCharCode(...stateKey) : undefined;
}

/** Bounds of a scan: [from, to). */
export interface KeyBounds {
  readonly from: Uint8Array;
  readonly to: Uint8Array;
}

export const NODE_BOUNDS: KeyBounds = boundsOf(NODE);
export const EXPIRY_BOUNDS: KeyBounds = boundsOf(EXPIRY);
export const LEASE_BOUNDS: KeyBounds = boundsOf(LEASE);
export const LOCK_DELAY_BOUNDS: KeyBounds = boundsOf(LOCK_DELAY);
export const PLACE_BOUNDS: KeyBounds = boundsOf(PLACE);
export const QUEUE_BOUNDS: KeyBounds = boundsOf(QUEUE);
const DATA_BOUNDS: KeyBounds = boundsOf(DATA);
const VERSION_BOUNDS: KeyBounds = boundsOf(VERSION);

export function dataKey(key: Uint8Array): Uint8Array {
  return prefixedKey(DATA, key);
}

export function isDataKey(stateKey: Uint8Array): boolean {
  return stateKey[0] === DATA;
}

export function isLargeValueKey(stateKey: Uint8Array): boolean {
  return stateKey[0] === LARGE_VALUE;
}

/** Returns the user's key within a state key from `dataBounds`, as a view. */
export function userKey(stateKey: Uint8Array): Uint8Array {
  return stateKey.subarray(1);
}

/**
 * Returns the bounds of all user keys in [from, to). An undefined `to` means
 * the end of the key space.
 */
export function dataBounds(from: Uint8Array, to: Uint8Array | undefined): KeyBounds {
  return { from: dataKey(from), to: to === undefined ? DATA_BOUNDS.to : dataKey(to) };
}

/** Returns the key of a value that is stored apart from its record. */
export function largeValueKey(revision: number, key: Uint8Array): Uint8Array {
  const stateKey = newKey(9 + key.length);
  stateKey[0] = LARGE_VALUE;
  writeNumber(stateKey, 1, revision);
  stateKey.set(key, 9);
  return stateKey;
}

export function userKeyOfLargeValue(stateKey: Uint8Array): Uint8Array {
  return stateKey.subarray(9);
}

export function revisionOfLargeValue(stateKey: Uint8Array): number {
  return readNumber(stateKey, 1);
}

/** Returns the key of the record that `revision` replaced or deleted. */
export function versionKey(key: Uint8Array, revision: number): Uint8Array {
  const stateKey = escapedKey(key, 8);
  writeNumber(stateKey, stateKey.length - 8, revision);
  return stateKey;
}

/** Returns the end of all version keys of one user key. */
export function versionsEnd(key: Uint8Array): Uint8Array {
  const stateKey = escapedKey(key, 0);
  stateKey[stateKey.length - 1] = TERMINATOR + 1;
  return stateKey;
}

/** Returns the bounds of the version keys of all user keys in [from, to). */
export function versionBounds(from: Uint8Array, to: Uint8Array | undefined): KeyBounds {
  return {
    from: escapedKey(from, 0),
    to: to === undefined ? VERSION_BOUNDS.to : escapedKey(to, 0),
  };
}

/** Returns the user's key and the revision within a version key. */
export function parseVersionKey(stateKey: Uint8Array): { key: Uint8Array; revision: number } {
  const end = stateKey.length - 10;
  const key = new Uint8Array(Math.max(0, end - 1));
  let length = 0;
  for (let at = 1; at < end; at++) {
    const byte = stateKey[at] as number;
    key[length++] = byte;
    if (byte === 0) at++;
  }
  // A view would move a short key off V8's heap.
  const whole = length === key.length ? key : key.subarray(0, length);
  return { key: whole, revision: readNumber(stateKey, end + 2) };
}

/**
 * Returns the user's key within a state key if a store with keys of at most `bytesMax` bytes can't
 * hold this record, or the version that it becomes when the key is changed or deleted.
 */
export function overlongKey(stateKey: Uint8Array, bytesMax: number): Uint8Array | undefined {
  if (2 * stateKey.length + 10 <= bytesMax) return undefined;
  if (isDataKey(stateKey)) {
    const key = userKey(stateKey);
    return versionKey(key, 0).length > bytesMax ? key : undefined;
  }
  if (stateKey.length <= bytesMax) return undefined;
  // The other long keys have a revision or a lease before the user's key.
  return stateKey[0] === VERSION ? parseVersionKey(stateKey).key : stateKey.subarray(9);
}

/** Returns the key of the events of a revision. Part 0 is the first one. */
export function eventsKey(revision: number, part: number): Uint8Array {
  const stateKey = new Uint8Array(13);
  stateKey[0] = EVENTS;
  // Of these eight bytes, the revision replaces the first four.
  writeNumber(stateKey, 5, part);
  writeNumber(stateKey, 1, revision);
  return stateKey;
}

/** Returns the revision and the part within a key from `eventsKey`. */
export function parseEventsKey(stateKey: Uint8Array): { revision: number; part: number } {
  if (stateKey.length < 13) throw new DecodeError("a state key is cut off");
  return { revision: readNumber(stateKey, 1), part: readU32(stateKey, 9) };
}

/** Returns the revision that has written a row of the history; 0 for any other record. */
export function historyRevision(stateKey: Uint8Array): number {
  if (stateKey[0] === EVENTS) return readNumber(stateKey, 1);
  return stateKey[0] === VERSION ? readNumber(stateKey, stateKey.length - 8) : 0;
}

export function nodeKey(label: number): Uint8Array {
  return numbersKey(NODE, label);
}

/** Returns the label within a state key from `NODE_BOUNDS`. */
export function nodeLabel(stateKey: Uint8Array): number {
  return readNumber(stateKey, 1);
}

export function sessionKey(session: number): Uint8Array {
  return numbersKey(SESSION, session);
}

/** Returns a key that sorts sessions by the earliest time at which they may expire. */
export function expiryKey(expiresAtMs: number, session: number): Uint8Array {
  return numbersKey(EXPIRY, expiresAtMs, session);
}

export function parseExpiryKey(stateKey: Uint8Array): { expiresAtMs: number; session: number } {
  return { expiresAtMs: readNumber(stateKey, 1), session: readNumber(stateKey, 9) };
}

export function leaseKey(lease: bigint): Uint8Array {
  return leaseIdKey(LEASE, lease);
}

/** Returns the lease within a state key from `leaseKey`, `attachmentKey` or `placeKey`. */
export function leaseId(stateKey: Uint8Array): bigint {
  if (stateKey.length < 9) throw new DecodeError("a state key is cut off");
  for (let place = 0; place < 8; place++) ID_BYTES[place] = stateKey[1 + place] as number;
  return ID_VIEW.getBigUint64(0);
}

/** Returns the key of the row that attaches a user's key to a lease. */
export function attachmentKey(lease: bigint, key: Uint8Array): Uint8Array {
  return leaseIdKey(ATTACHMENT, lease, key);
}

/** Returns the user's key within a key from `attachmentKey`, as a view. */
export function attachedKey(stateKey: Uint8Array): Uint8Array {
  return stateKey.subarray(9);
}

/** Returns the bounds of the attachments of a lease's keys in a range. */
export function attachmentBounds(lease: bigint, { from, to }: KeyRange): KeyRange {
  const end = to === undefined ? attachmentsEnd(lease) : attachmentKey(lease, to);
  return { from: attachmentKey(lease, from), to: end };
}

/** Returns the end of the attachment keys of a lease. */
export function attachmentsEnd(lease: bigint): Uint8Array {
  return lease === LEASE_ID_MAX
    ? Uint8Array.of(ATTACHMENT + 1)
    : leaseIdKey(ATTACHMENT, lease + 1n);
}

export function queueKey(lock: Uint8Array): Uint8Array {
  return prefixedKey(QUEUE, lock);
}

/** Returns the name of the lock within a key from `queueKey`, as a view. */
export function queueLock(stateKey: Uint8Array): Uint8Array {
  return stateKey.subarray(1);
}

export function placeKey(lease: bigint, lock: Uint8Array): Uint8Array {
  return leaseIdKey(PLACE, lease, lock);
}

/** Returns the name of the lock within a key from `placeKey`, as a view. */
export function placeLock(stateKey: Uint8Array): Uint8Array {
  return stateKey.subarray(9);
}

export function lockDelayKey(key: Uint8Array): Uint8Array {
  return prefixedKey(LOCK_DELAY, key);
}

/**
 * The beginning of the rows of the sessions that name a check of a node; without a check, of all
 * sessions on the node; without a node too, of all sessions. The name of a node has no slash.
 */
export function dependentsPrefix(node?: string, check?: string): Uint8Array {
  const name =
    check === undefined
      ? `n${node === undefined ? "" : `${node}/`}`
      : `c${node}/${check.length}/${check}`;
  return prefixedKey(DEPENDENT, encodeUtf8(name));
}

export function dependentKey(lease: bigint, node: string, check?: string): Uint8Array {
  return Uint8Array.of(...dependentsPrefix(node, check), ...leaseKey(lease).subarray(1));
}

/** Returns the lease within a key from `dependentKey`. */
export function dependentLease(stateKey: Uint8Array): bigint {
  return leaseId(stateKey.subarray(-9));
}

export function authKey(table: AuthTable, name: string): Uint8Array {
  return prefixedKey(AUTH, prefixedKey(AUTH_TABLES.indexOf(table), encodeUtf8(name)));
}

export function holdingsKey(user: string): Uint8Array {
  return prefixedKey(HOLDINGS, encodeUtf8(user));
}

const REGISTRY_TABLES = [
  "head",
  "event",
  "node",
  "instance",
  "name",
  "check",
  "removal",
  "removedInstance",
  "removalOrder",
  "removalBytes",
] as const;
type RegistryTable = (typeof REGISTRY_TABLES)[number];

/** Bounds of what a copy of the registry holds: nodes, instances and names. */
export const REGISTRY_ROW_BOUNDS: KeyBounds = {
  from: registryKey("node", ""),
  to: registryKey("check", ""),
};

export function registryKey(table: RegistryTable, name: string): Uint8Array {
  return prefixedKey(REGISTRY, prefixedKey(REGISTRY_TABLES.indexOf(table), encodeUtf8(name)));
}

/** The key with the same name in another table. */
export function registryKeyIn(table: RegistryTable, stateKey: Uint8Array): Uint8Array {
  return prefixedKey(REGISTRY, prefixedKey(REGISTRY_TABLES.indexOf(table), stateKey.subarray(2)));
}

export function parseRegistryKey(stateKey: Uint8Array): { table: RegistryTable; rest: Uint8Array } {
  const table = stateKey[0] === REGISTRY ? REGISTRY_TABLES[stateKey[1] ?? -1] : undefined;
  if (table === undefined) throw new DecodeError("a key of the registry names no table");
  return { table, rest: stateKey.subarray(2) };
}

/** V8 keeps up to 64 bytes on its heap. Memory outside it takes many times as long to get and to free. */
function newKey(bytes: number): Uint8Array {
  return bytes <= 64 || bytes > 512 ? new Uint8Array(bytes) : LONG_KEYS.take(bytes);
}

function prefixedKey(first: number, rest: Uint8Array): Uint8Array {
  const stateKey = newKey(1 + rest.length);
  stateKey[0] = first;
  stateKey.set(rest, 1);
  return stateKey;
}

function leaseIdKey(first: number, lease: bigint, rest: ArrayLike<number> = []): Uint8Array {
  const stateKey = newKey(9 + rest.length);
  stateKey[0] = first;
  ID_VIEW.setBigUint64(0, lease);
  stateKey.set(ID_BYTES, 1);
  stateKey.set(rest, 9);
  return stateKey;
}

function metaKey(name: string): Uint8Array {
  return Uint8Array.of(META, ...Array.from(name, (letter) => letter.charCodeAt(0)));
}

function boundsOf(first: number): KeyBounds {
  return { from: Uint8Array.of(first), to: Uint8Array.of(first + 1) };
}

/** Returns the beginning of the version keys of a user key, and room for `more` bytes. */
function escapedKey(key: Uint8Array, more: number): Uint8Array {
  let zeros = 0;
  for (let place = 0; place < key.length; place++) if (key[place] === 0) zeros++;
  const stateKey = newKey(1 + key.length + zeros + 2 + more);
  stateKey[0] = VERSION;
  let at = 1;
  for (let place = 0; place < key.length; place++) {
    stateKey[at++] = key[place] as number;
    if (key[place] === 0) stateKey[at++] = ESCAPE;
  }
  stateKey[at + 1] = TERMINATOR;
  return stateKey;
}

function numbersKey(first: number, ...numbers: readonly number[]): Uint8Array {
  const stateKey = new Uint8Array(1 + 8 * numbers.length);
  stateKey[0] = first;
  numbers.forEach((number, place) => {
    writeNumber(stateKey, 1 + 8 * place, number);
  });
  return stateKey;
}

/** Writes eight bytes in big-endian order, so that byte order equals numeric order. */
function writeNumber(stateKey: Uint8Array, at: number, number: number): void {
  // A loop, because a DataView costs more than everything else here.
  let rest = number;
  for (let place = at + 7; place >= at; place--) {
    stateKey[place] = rest & 0xff;
    rest = Math.floor(rest / 256);
  }
}

/** @throws DecodeError if the key is too short, or the number above 2^53 */
function readNumber(stateKey: Uint8Array, at: number): number {
  if (at < 1 || at + 8 > stateKey.length) throw new DecodeError("a state key is cut off");
  const number = readU32(stateKey, at) * 0x100000000 + readU32(stateKey, at + 4);
  if (!Number.isSafeInteger(number)) throw new DecodeError("number in a state key above 2^53");
  return number;
}

function readU32(stateKey: Uint8Array, at: number): number {
  let number = 0;
  for (let place = at; place < at + 4; place++) number = number * 256 + (stateKey[place] as number);
  return number;
}
