/** Written by `npm run fix` from the schemas of @caucus/api: do not edit. */
import { boolean, listOf, number, objectOf, oneOf, optional, type Read, text } from "./json.ts";

/** The write is committed and applied. */
export interface WriteReceipt {
  /** Revision of the whole store; increases by one with each write. */
  readonly revision: number;
  /** Index in the Raft log. */
  readonly index: number;
  readonly term: number;
}
export const readWriteReceipt: Read<WriteReceipt> = objectOf({
  revision: ["revision", number],
  index: ["index", number],
  term: ["term", number],
});

/** The write is committed and applied. */
export interface DeleteAnswer {
  /** Revision of the whole store; increases by one with each write. */
  readonly revision: number;
  /** Index in the Raft log. */
  readonly index: number;
  readonly term: number;
  /** 1, or 0 if the key did not exist. */
  readonly deleted: number;
}
export const readDeleteAnswer: Read<DeleteAnswer> = objectOf({
  revision: ["revision", number],
  index: ["index", number],
  term: ["term", number],
  deleted: ["deleted", number],
});

/** A key and its value. */
export interface EntryAnswer {
  readonly key: string;
  readonly value: string;
  /** Encoding of `value`: base64 only if the bytes are not valid UTF-8. */
  readonly encoding: "utf-8" | "base64";
  /** Revision of the write that created the key. */
  readonly createRevision: number;
  /** Revision of the last write to the key. */
  readonly modRevision: number;
  /** Number of writes since the key was created. */
  readonly version: number;
  /** Encoding of `key`: base64 only if the bytes are not valid UTF-8. */
  readonly keyEncoding: "utf-8" | "base64" | undefined;
  /** The lease of the key, if it has one. */
  readonly lease: string | undefined;
  /** The flags that Consul's API shows, unless they are 0. */
  readonly flags: string | undefined;
  /** The session of Consul that holds the key, if any. */
  readonly holder: string | undefined;
}
export const readEntryAnswer: Read<EntryAnswer> = objectOf({
  key: ["key", text],
  value: ["value", text],
  encoding: ["encoding", oneOf("utf-8", "base64")],
  createRevision: ["create_revision", number],
  modRevision: ["mod_revision", number],
  version: ["version", number],
  keyEncoding: ["key_encoding", optional(oneOf("utf-8", "base64"))],
  lease: ["lease", optional(text)],
  flags: ["flags", optional(text)],
  holder: ["holder", optional(text)],
});

/** One page of a list. */
export interface PageAnswer {
  /** In byte order of the keys. */
  readonly entries: readonly EntryAnswer[];
  /** Whether to ask for another page. With an old `revision`, that may turn out to be empty. */
  readonly more: boolean;
  /** The revision that this page shows. */
  readonly revision: number;
  /** With `count_only`: the number of keys. */
  readonly count: number | undefined;
}
export const readPageAnswer: Read<PageAnswer> = objectOf({
  entries: ["entries", listOf(readEntryAnswer)],
  more: ["more", boolean],
  revision: ["revision", number],
  count: ["count", optional(number)],
});

export interface TxnRecord {
  readonly key: string;
  /** base64 only if the key is not valid UTF-8. */
  readonly keyEncoding: "utf-8" | "base64";
  /** Missing if only keys were asked for. */
  readonly value: string | undefined;
  /** Encoding of `value`. */
  readonly encoding: "utf-8" | "base64" | undefined;
  readonly createRevision: number;
  readonly modRevision: number;
  readonly version: number;
  /** The lease of the key; 0 for none. */
  readonly lease: string;
}
export const readTxnRecord: Read<TxnRecord> = objectOf({
  key: ["key", text],
  keyEncoding: ["key_encoding", oneOf("utf-8", "base64")],
  value: ["value", optional(text)],
  encoding: ["encoding", optional(oneOf("utf-8", "base64"))],
  createRevision: ["create_revision", number],
  modRevision: ["mod_revision", number],
  version: ["version", number],
  lease: ["lease", text],
});

export interface EventAnswer {
  /** expired, revoked: the key was deleted because its lease ended. */
  readonly type: "put" | "delete" | "expired" | "revoked";
  readonly key: string;
  /** Encoding of `key`: base64 only if the bytes are not valid UTF-8. */
  readonly keyEncoding: "utf-8" | "base64";
  /** What a put wrote, or undefined. */
  readonly record:
    | {
        readonly value: string;
        /** Encoding of `value`: base64 only if the bytes are not valid UTF-8. */
        readonly encoding: "utf-8" | "base64";
        /** Revision that created the key. */
        readonly createRevision: number;
        /** Revision of the write. */
        readonly modRevision: number;
        /** Number of writes since the key was created. */
        readonly version: number;
        /** Id of the lease that owns the key; 0 for none. */
        readonly lease: string;
      }
    | undefined;
  /** With prev_kv=true: what the key had before. Undefined if it did not exist or if that is no longer kept. */
  readonly previous:
    | {
        readonly value: string;
        /** Encoding of `value`: base64 only if the bytes are not valid UTF-8. */
        readonly encoding: "utf-8" | "base64";
        /** Revision that created the key. */
        readonly createRevision: number;
        /** Revision of the write. */
        readonly modRevision: number;
        /** Number of writes since the key was created. */
        readonly version: number;
        /** Id of the lease that owns the key; 0 for none. */
        readonly lease: string;
      }
    | undefined;
  /** With prev_kv=true: present if the key existed, but what it had is no longer kept. That happens only at the oldest revision, or with `previous_withheld`. */
  readonly previousCompacted: boolean | undefined;
  /** Present beside `previous_compacted` if what the key had is still kept, but this caller may not see old values. */
  readonly previousWithheld: boolean | undefined;
}
export const readEventAnswer: Read<EventAnswer> = objectOf({
  type: ["type", oneOf("put", "delete", "expired", "revoked")],
  key: ["key", text],
  keyEncoding: ["key_encoding", oneOf("utf-8", "base64")],
  record: [
    "record",
    optional(
      objectOf({
        value: ["value", text],
        encoding: ["encoding", oneOf("utf-8", "base64")],
        createRevision: ["create_revision", number],
        modRevision: ["mod_revision", number],
        version: ["version", number],
        lease: ["lease", text],
      }),
    ),
  ],
  previous: [
    "previous",
    optional(
      objectOf({
        value: ["value", text],
        encoding: ["encoding", oneOf("utf-8", "base64")],
        createRevision: ["create_revision", number],
        modRevision: ["mod_revision", number],
        version: ["version", number],
        lease: ["lease", text],
      }),
    ),
  ],
  previousCompacted: ["previous_compacted", optional(boolean)],
  previousWithheld: ["previous_withheld", optional(boolean)],
});

export interface EventsAnswer {
  readonly revision: number;
  /** In the order of the operations. */
  readonly events: readonly EventAnswer[];
  /** True if the next message has further events of this revision. Only the last one has an id. */
  readonly more: boolean;
}
export const readEventsAnswer: Read<EventsAnswer> = objectOf({
  revision: ["revision", number],
  events: ["events", listOf(readEventAnswer)],
  more: ["more", boolean],
});

/** The policy, and what there is now. */
export interface Retention {
  /** Number of revisions to keep. 0: no limit. Default 1,000,000. */
  readonly revisionsMax: number;
  /** How long revisions are kept, in milliseconds. 0: no limit. Default one hour, or no limit if a member serves etcd's API. */
  readonly ageMaxMs: number;
  /** Size of the history, in bytes. 0: no limit. Default 1 GiB. */
  readonly bytesMax: number;
  /** Latest revision. */
  readonly revision: number;
  /** Oldest revision that can be read. */
  readonly oldestRevision: number;
  /** Number of revisions that are stored. */
  readonly historyRevisions: number;
  /** Size of the stored history, in bytes. */
  readonly historyBytes: number;
  /** Present and true while the default limits the age to an hour, because the history is larger than the free disk space of a majority. */
  readonly fallback: boolean | undefined;
}
export const readRetention: Read<Retention> = objectOf({
  revisionsMax: ["revisions_max", number],
  ageMaxMs: ["age_max_ms", number],
  bytesMax: ["bytes_max", number],
  revision: ["revision", number],
  oldestRevision: ["oldest_revision", number],
  historyRevisions: ["history_revisions", number],
  historyBytes: ["history_bytes", number],
  fallback: ["fallback", optional(boolean)],
});

/** The changes of one revision. A large one comes in several of these. */
export interface RevisionChanges {
  readonly revision: number;
  /** The cluster's date, in ms since the epoch. Known from state level 12. */
  readonly timeMs: number | undefined;
  /** Known in a cluster with a secret, and shown to callers with cluster:operate. */
  readonly user: string | undefined;
  readonly changes: readonly {
    /** The last two are deletions by the end of a lease. */
    readonly type: "put" | "delete" | "expired" | "revoked";
    readonly key: string;
    /** base64 only if the key is not valid UTF-8. */
    readonly keyEncoding: "utf-8" | "base64";
  }[];
}
export const readRevisionChanges: Read<RevisionChanges> = objectOf({
  revision: ["revision", number],
  timeMs: ["time_ms", optional(number)],
  user: ["user", optional(text)],
  changes: [
    "changes",
    listOf(
      objectOf({
        type: ["type", oneOf("put", "delete", "expired", "revoked")],
        key: ["key", text],
        keyEncoding: ["key_encoding", oneOf("utf-8", "base64")],
      }),
    ),
  ],
});

/** A page of about a thousand changes at most. */
export interface ChangesAnswer {
  readonly revisions: readonly RevisionChanges[];
  /** Pass it on with `next`. */
  readonly until: number;
  /** Where the next page begins. Even an empty page can have one. */
  readonly next: string | undefined;
}
export const readChangesAnswer: Read<ChangesAnswer> = objectOf({
  revisions: ["revisions", listOf(readRevisionChanges)],
  until: ["until", number],
  next: ["next", optional(text)],
});

/** The last revision that was made by then. */
export interface DatedRevision {
  readonly revision: number;
  /** When it was made, in ms since the epoch. */
  readonly timeMs: number;
}
export const readDatedRevision: Read<DatedRevision> = objectOf({
  revision: ["revision", number],
  timeMs: ["time_ms", number],
});

/** The compaction is in force. */
export interface CompactionReceipt {
  /** Latest revision. */
  readonly revision: number;
  /** Oldest revision that can be read. */
  readonly oldestRevision: number;
}
export const readCompactionReceipt: Read<CompactionReceipt> = objectOf({
  revision: ["revision", number],
  oldestRevision: ["oldest_revision", number],
});

/** The lease. */
export interface LeaseGrant {
  /** Id of a lease: 1 to 2^64 - 1. It is text, because JSON numbers lose digits. */
  readonly id: string;
  /** Time to live in milliseconds: how long the lease lives unless it is renewed. */
  readonly ttlMs: number;
}
export const readLeaseGrant: Read<LeaseGrant> = objectOf({
  id: ["id", text],
  ttlMs: ["ttl_ms", number],
});

/** The lease and one page of its keys. */
export interface LeaseView {
  /** Id of a lease: 1 to 2^64 - 1. It is text, because JSON numbers lose digits. */
  readonly id: string;
  /** Time to live in milliseconds: how long the lease lives unless it is renewed. */
  readonly ttlMs: number;
  /** How long the lease still lives unless it is renewed, in milliseconds. */
  readonly remainingMs: number;
  /** Number of all keys. */
  readonly keyCount: number;
  /** Those that the caller may read, or write and delete; in byte order. */
  readonly keys: readonly string[];
  /** Encoding of `keys`: base64 only if one of them is not valid UTF-8. */
  readonly keyEncoding: "utf-8" | "base64";
  /** Whether there are more keys after this page. */
  readonly more: boolean;
  /** Revision of the store. */
  readonly revision: number;
  /** Only if the lease is a session of Consul. `keys` are then those that it holds. */
  readonly consulSession:
    | {
        /** A UUID. Its first eight bytes are the id of the lease. */
        readonly id: string;
        readonly name: string;
        readonly node: string;
        /** It ends when one of these turns critical or goes. */
        readonly checks: readonly string[];
        /** What its end does to its keys. */
        readonly behavior: "release" | "delete";
        /** For so long after its end, nobody can acquire its keys. */
        readonly lockDelayMs: number;
        /** As its client wrote it; empty for none. */
        readonly ttl: string;
      }
    | undefined;
}
export const readLeaseView: Read<LeaseView> = objectOf({
  id: ["id", text],
  ttlMs: ["ttl_ms", number],
  remainingMs: ["remaining_ms", number],
  keyCount: ["key_count", number],
  keys: ["keys", listOf(text)],
  keyEncoding: ["key_encoding", oneOf("utf-8", "base64")],
  more: ["more", boolean],
  revision: ["revision", number],
  consulSession: [
    "consul_session",
    optional(
      objectOf({
        id: ["id", text],
        name: ["name", text],
        node: ["node", text],
        checks: ["checks", listOf(text)],
        behavior: ["behavior", oneOf("release", "delete")],
        lockDelayMs: ["lock_delay_ms", number],
        ttl: ["ttl", text],
      }),
    ),
  ],
});

/** One page of the list. */
export interface LeasePage {
  readonly leases: readonly {
    /** Id of a lease: 1 to 2^64 - 1. It is text, because JSON numbers lose digits. */
    readonly id: string;
    /** Time to live in milliseconds: how long the lease lives unless it is renewed. */
    readonly ttlMs: number;
    readonly keyCount: number;
  }[];
  /** Whether there are more leases after this page. */
  readonly more: boolean;
  /** Revision of the store. */
  readonly revision: number;
}
export const readLeasePage: Read<LeasePage> = objectOf({
  leases: [
    "leases",
    listOf(
      objectOf({
        id: ["id", text],
        ttlMs: ["ttl_ms", number],
        keyCount: ["key_count", number],
      }),
    ),
  ],
  more: ["more", boolean],
  revision: ["revision", number],
});

/** The lease has ended. */
export interface RevocationReceipt {
  /** Number of keys deleted. */
  readonly deleted: number;
  /** Revision of the store. */
  readonly revision: number;
}
export const readRevocationReceipt: Read<RevocationReceipt> = objectOf({
  deleted: ["deleted", number],
  revision: ["revision", number],
});

/** The session is open. */
export interface OpenedSession {
  /** For `?session=` of the writes. */
  readonly session: number;
  /** The session ends after this time without a write. */
  readonly ttlMs: number;
  /** How far `sequence` may be ahead of `lowest_unanswered`, plus one. */
  readonly window: number;
}
export const readOpenedSession: Read<OpenedSession> = objectOf({
  session: ["session", number],
  ttlMs: ["ttl_ms", number],
  window: ["window", number],
});

/** The session is closed. */
export interface ClosedSession {
  /** False if there was no such session. */
  readonly closed: boolean;
}
export const readClosedSession: Read<ClosedSession> = objectOf({
  closed: ["closed", boolean],
});

/** The place of a lease in the queue of a lock. */
export interface Claim {
  /** The key that stands for this place. */
  readonly key: string;
  /** Id of the lease. When it ends, so does its claim to the lock. */
  readonly lease: string;
  /** The fencing token. That of each holder is greater than those of all before it. */
  readonly token: number;
  /** Revision of the store. */
  readonly revision: number;
}
export const readClaim: Read<Claim> = objectOf({
  key: ["key", text],
  lease: ["lease", text],
  token: ["token", number],
  revision: ["revision", number],
});

/** The holder, or undefined if there is none. */
export interface Holder {
  /** The key that stands for this place. */
  readonly key: string;
  /** Id of the lease. When it ends, so does its claim to the lock. */
  readonly lease: string;
  /** The fencing token. That of each holder is greater than those of all before it. */
  readonly token: number;
  /** What observers see of the holder, such as its address. Up to 4,096 bytes. */
  readonly value: string;
  /** base64 only if `value` is not valid UTF-8. */
  readonly encoding: "utf-8" | "base64";
}
export const readHolder: Read<Holder> = objectOf({
  key: ["key", text],
  lease: ["lease", text],
  token: ["token", number],
  value: ["value", text],
  encoding: ["encoding", oneOf("utf-8", "base64")],
});

/** The holder, and how many wait behind it. */
export interface LockView {
  /** The holder, or undefined if there is none. */
  readonly holder: Holder | undefined;
  readonly waiters: number;
  /** Revision of the store. */
  readonly revision: number;
}
export const readLockView: Read<LockView> = objectOf({
  holder: ["holder", optional(readHolder)],
  waiters: ["waiters", number],
  revision: ["revision", number],
});

/** One page of the list. */
export interface LockPage {
  readonly locks: readonly {
    readonly name: string;
    readonly nameEncoding: "utf-8" | "base64";
    /** That of the holder. */
    readonly lease: string;
    readonly waiters: number;
  }[];
  /** Undefined on the last page. */
  readonly next: string | undefined;
}
export const readLockPage: Read<LockPage> = objectOf({
  locks: [
    "locks",
    listOf(
      objectOf({
        name: ["name", text],
        nameEncoding: ["name_encoding", oneOf("utf-8", "base64")],
        lease: ["lease", text],
        waiters: ["waiters", number],
      }),
    ),
  ],
  next: ["next", optional(text)],
});
