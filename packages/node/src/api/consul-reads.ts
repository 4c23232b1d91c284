/** What clients can read of Consul's sessions and transactions. Their changes are ordinary writes. */
import type { ConsulSession, ConsulTxn, ConsulTxnResult } from "@caucus/kv";
import type { RowFormat } from "../runtime/page-format.ts";
import type { ReadOptions } from "./request-options.ts";

export interface ConsulReads {
  /** For a transaction in which every operation only reads. With a format, its trees are `RowResult`s. */
  transact(command: ConsulTxn, options: ReadOptions, format?: RowFormat): Promise<ConsulTxnResult>;
  /** One page, by node and then by id. A client gets its own sessions, or all with `leases:manage`. */
  sessions(query: ConsulSessionQuery, options: ReadOptions): Promise<ConsulSessionListing>;
  /**
   * The session with this id, if there is one, with its first `keysMax` keys. Besides those who could
   * list it, a client gets it if it may read one of its first keys.
   */
  session(id: string, keysMax: number, options: ReadOptions): Promise<ConsulSessionListing>;
  /** Resolves once this node's index of sessions is not `index`, or when `signal` is aborted. */
  sessionsChanged(index: number, signal: AbortSignal): Promise<void>;
}

export interface ConsulSessionQuery {
  /** In lower case. Default: all nodes. */
  readonly node?: string | undefined;
  /** The `next` of the page before. */
  readonly after?: string | undefined;
  /** How many sessions to look at, 1 to 1,000. */
  readonly limit: number;
  /** How many keys of each session to look at. Times `limit`, it is at most 10,000. */
  readonly keysMax: number;
}

export interface ListedConsulSession {
  readonly session: ConsulSession;
  /** The index at which it was created. */
  readonly index: number;
  /** The user that has created it; empty in a cluster without a secret. */
  readonly owner: string;
  /** Of all keys that it holds. */
  readonly keyCount: number;
  /** The first ones, without those that the client may not know. */
  readonly keys: readonly Uint8Array[];
}

export interface ConsulSessionListing {
  /** It may be empty although there is a next page. */
  readonly sessions: readonly ListedConsulSession[];
  /** Undefined after the last page. */
  readonly next: string | undefined;
  /** Rises whenever a session begins or ends. */
  readonly index: number;
}
