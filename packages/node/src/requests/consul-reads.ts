/** K132: Consul's sessions and transactions, as far as one client may read them. */
import { assert, CaucusError } from "@caucus/base";
import {
  type ConsulTxn,
  type ConsulTxnResult,
  isSessionId,
  keysOfLease,
  leaseOfSession,
  listConsulSessions,
  mayKnowLeasedKey,
  ofAcl,
  onlyReads,
  type Permissions,
  readConsulHead,
  readConsulSession,
  requiredPermissions,
  type SessionLease,
  type StateReader,
  sessionsAfter,
  unguarded,
} from "@caucus/kv";
import type {
  ConsulReads,
  ConsulSessionListing,
  ConsulSessionQuery,
  ListedConsulSession,
} from "../api/consul-reads.ts";
import type { ReadOptions } from "../api/request-options.ts";
import { checkLimit } from "../replica/state-reads.ts";
import type { RowFormat } from "../runtime/page-format.ts";
import type { Authorizer } from "./authorizer.ts";
import { checkedCommand } from "./commands.ts";
import { type ReadPathParts, read } from "./read-path.ts";
import { readConsul, type TransactionParts } from "./read-transactions.ts";
import type { SessionWaits } from "./session-waits.ts";

/** Of all sessions in one page. */
const PAGE_KEYS_MAX = 10_000;
/** How many keys of a session are searched for one that the client may know. */
const TELLING_KEYS_MAX = 16;

export interface ConsulReadsParts
  extends ReadPathParts,
    Omit<TransactionParts, "require" | "slices"> {
  readonly sessionWaits: SessionWaits;
}

export class StoreConsulReads implements ConsulReads {
  readonly #parts: ConsulReadsParts;
  readonly #authorizer: Authorizer | undefined;

  constructor(parts: ConsulReadsParts, authorizer: Authorizer | undefined) {
    this.#parts = parts;
    this.#authorizer = authorizer;
  }

  transact(command: ConsulTxn, options: ReadOptions, format?: RowFormat): Promise<ConsulTxnResult> {
    return read(this.#parts, this.#authorizer, options, {
      required: this.#authorizer ? requiredPermissions(command) : [],
      workClass: "long",
      validate() {
        assert(command.operations.every(onlyReads), "a read must change nothing");
        checkedCommand(command, {});
      },
      query: (_state, scope) => readConsul(this.#parts, command, scope, format),
    });
  }

  async sessions(query: ConsulSessionQuery, options: ReadOptions): Promise<ConsulSessionListing> {
    const { after, keysMax, limit, node } = query;
    let from: Uint8Array | undefined;
    const page = await read(this.#parts, this.#authorizer, options, {
      required: [],
      workClass: "long",
      validate() {
        checkPage(query);
        from = after === undefined ? undefined : positionAfter(after, node);
      },
      query(guarded) {
        const state = readerFor(guarded, keysMax);
        const { next, sessions } = listConsulSessions(state, { node }, limit, from);
        const last = next && sessions.at(-1)?.consulSession;
        return {
          sessions: sessions.map((found) => listedSession(state, found, keysMax)),
          next: last && `${last.node}/${last.id}`,
          index: readConsulHead(state).index,
        };
      },
    });
    const permissions = this.#permissions();
    if (permissions === undefined) return page;
    const sessions = page.sessions
      .filter((listed) => this.#mayList(permissions, listed))
      .map((listed) => withKnownKeys(permissions, listed));
    return { sessions, next: page.next, index: page.index };
  }

  async session(id: string, keysMax: number, options: ReadOptions): Promise<ConsulSessionListing> {
    const searched = this.#authorizer ? Math.max(keysMax, TELLING_KEYS_MAX) : keysMax;
    const [found, index] = await read(this.#parts, this.#authorizer, options, {
      required: [],
      workClass: "ordinary",
      query(guarded) {
        const state = readerFor(guarded, keysMax);
        const lease = readConsulSession(state, id);
        return [
          lease && listedSession(state, lease, searched),
          readConsulHead(state).index,
        ] as const;
      },
    });
    const permissions = this.#permissions();
    const shown = found && permissions ? this.#shown(permissions, found) : found;
    const sessions = shown ? [{ ...shown, keys: shown.keys.slice(0, keysMax) }] : [];
    return { sessions, next: undefined, index };
  }

  sessionsChanged(index: number, signal: AbortSignal): Promise<void> {
    return this.#parts.sessionWaits.wait(index, signal);
  }

  /** Undefined for a client that has shown no credential, and has needed none. */
  #permissions(): Permissions | undefined {
    this.#authorizer?.check([]);
    return this.#authorizer?.currentPermissions();
  }

  #mayList({ acl, rights, user }: Permissions, { owner, session }: ListedConsulSession): boolean {
    if (acl === undefined) return owner === user || rights.has("leases:manage");
    const required = ofAcl({ resource: "session", access: "read", node: session.node });
    return this.#authorizer?.denial([required]) === undefined;
  }

  #shown(permissions: Permissions, found: ListedConsulSession): ListedConsulSession | undefined {
    const listed = withKnownKeys(permissions, found);
    if (this.#mayList(permissions, listed)) return listed;
    if (permissions.acl !== undefined) return undefined;
    if (listed.keys.length > 0) return listed;
    // An empty answer would say that the session has ended. If this passes, it just has.
    this.#authorizer?.check([{ kind: "lease", lease: leaseOfSession(found.session.id) }]);
    return undefined;
  }
}

/** A deletion changes only the keys of a session. A renewal asks for none, and must not wait. */
function readerFor(state: StateReader, keysMax: number): StateReader {
  return keysMax === 0 ? unguarded(state) : state;
}

function listedSession(
  state: StateReader,
  found: SessionLease,
  keysMax: number,
): ListedConsulSession {
  const { consulSession: session, grant, keys: keyCount, owner } = found;
  const keys: Uint8Array[] = [];
  if (keysMax > 0) {
    for (const key of keysOfLease(state, leaseOfSession(session.id), undefined, keysMax))
      if (keys.push(key) >= keysMax) break;
  }
  return { session, index: grant + 1, owner, keyCount, keys };
}

function withKnownKeys(permissions: Permissions, listed: ListedConsulSession): ListedConsulSession {
  return { ...listed, keys: listed.keys.filter((key) => mayKnowLeasedKey(permissions, key)) };
}

/** @throws CaucusError `invalid_argument` */
function checkPage({ keysMax, limit }: ConsulSessionQuery): void {
  checkLimit(limit, 1);
  if (keysMax * limit <= PAGE_KEYS_MAX) return;
  const message = `a page must have at most ${PAGE_KEYS_MAX} keys, not ${keysMax} for each of ${limit} sessions`;
  throw new CaucusError("invalid_argument", message);
}

/** @throws CaucusError `invalid_argument` */
function positionAfter(after: string, ofNode: string | undefined): Uint8Array {
  const [, node = "", id = ""] = /^([^/]{1,1024})\/(.*)$/.exec(after) ?? [];
  if (isSessionId(id) && node === (ofNode ?? node)) return sessionsAfter(node, id);
  throw new CaucusError(
    "invalid_argument",
    "after must be where an earlier page of this list ended",
  );
}
