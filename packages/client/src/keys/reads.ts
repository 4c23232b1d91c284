import type { ListQuery } from "@caucus/api";
import { readFoundEntry } from "../answers/adapted-answers.ts";
import { type EntryAnswer, type PageAnswer, readPageAnswer } from "../answers/state-answers.ts";
import type { CallOptions } from "../client-config.ts";
import { type RequestLoop, stateRequest } from "../requests/request-loop.ts";
import type { Decoded } from "./value-format.ts";

/** A key with its value, its revisions and its version. */
export type ListEntry<Value = string> = Decoded<EntryAnswer, Value>;
export type StoredValue<Value = string> = Omit<
  ListEntry<Value>,
  "key" | "keyEncoding" | "lease" | "flags" | "holder"
> & {
  /** The lease of the key, if it has one. */
  readonly lease?: string | undefined;
  /** From `get`: the flags that Consul's API shows, and the session that holds the key, if it has them. */
  readonly flags?: string | undefined;
  readonly holder?: string | undefined;
};

export interface ListPage<Value = string> extends Omit<PageAnswer, "entries"> {
  readonly entries: readonly ListEntry<Value>[];
}

export interface ReadOptions extends CallOptions {
  /** Reads the past, or fails with `compacted`. Default: the latest revision. */
  readonly revision?: number | undefined;
}

export interface ListOptions extends ReadOptions {
  /** Records per page, 1 to 1,000; default 100. A page also ends at 4 MiB. */
  readonly limit?: number;
  /** Only keys after this one: pass the last key of the previous page, and its `revision`. */
  readonly after?: string | undefined;
  /** The `keyEncoding` of that key. Default `utf-8`. */
  readonly afterEncoding?: "utf-8" | "base64" | undefined;
  /** Leaves the values empty. Only for keys that are read as text or bytes. Default false. */
  readonly keysOnly?: boolean;
  /** Returns no entries, but their `count`. Default false. */
  readonly countOnly?: boolean;
  /** Default `linearizable`; `local` reads what one of the nodes has applied so far. */
  readonly consistency?: "linearizable" | "local";
}

/** The key goes into the query, because URL parsers remove keys such as "." from a path. */
export function readEntry(
  loop: RequestLoop,
  route: "read" | "consistent_read",
  key: string,
  options: ReadOptions = {},
): Promise<EntryAnswer | undefined> {
  const query = { key, revision: options.revision };
  return loop.run(stateRequest("read", `GET /api/${route}`, readFoundEntry, { query }), options);
}

export function readPage(
  loop: RequestLoop,
  prefix: string,
  options: ListOptions = {},
): Promise<PageAnswer> {
  const { after, afterEncoding, consistency, countOnly, keysOnly, limit, revision } = options;
  const query = {
    prefix,
    after,
    consistency,
    after_encoding: afterEncoding,
    keys_only: keysOnly ? "true" : undefined,
    count_only: countOnly ? "true" : undefined,
    limit: limit?.toString(),
    revision: revision?.toString(),
  } satisfies ListQuery;
  return loop.run(stateRequest("read", "GET /api/kv", readPageAnswer, { query }), options);
}

/** One key, all keys with a prefix, or those from `from` to before `to`. */
export type KeySelection =
  | { readonly key: string }
  | { readonly prefix: string }
  | { readonly from: string; readonly to?: string };
