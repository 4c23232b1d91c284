/** Everything that a client does with keys, for values of one type. */
import type { TxnBody, WriteBody } from "@caucus/api";
import { type DeleteReceipt, readDeleteReceipt } from "../answers/adapted-answers.ts";
import { type EntryAnswer, readWriteReceipt, type WriteReceipt } from "../answers/state-answers.ts";
import { _, type CallRules, checked, options } from "../call-options.ts";
import { type RequestLoop, stateRequest } from "../requests/request-loop.ts";
import { type Mirror, type MirrorOptions, openMirror } from "./mirror.ts";
import {
  type KeySelection,
  type ListOptions,
  type ListPage,
  type ReadOptions,
  readEntry,
  readPage,
  type StoredValue,
} from "./reads.ts";
import { Transaction } from "./transaction.ts";
import {
  BYTES,
  decodeRecord,
  encodeFor,
  jsonFormat,
  type StandardSchema,
  type ValueFormat,
} from "./value-format.ts";
import { openWatch, type Watch, type WatchOptions } from "./watch.ts";
import { idOfLease, type LeaseName, type WriteOptions, type Writer } from "./writer.ts";

export interface PutOptions extends WriteOptions {
  /** The key is deleted when this lease ends. Default: it stays. */
  readonly lease?: LeaseName | undefined;
  /** The flags that Consul's API shows, as `get` returns them. Default: "0". */
  readonly flags?: string | undefined;
}

/**
 * Writes values of type `In`, and reads them as `Out`. Keys are 1 to 3,900 bytes of UTF-8, and values
 * up to 1.5 MiB. By default, values are read as text: as base64 if their `encoding` says so.
 */
export interface Keys<In = string | Uint8Array, Out = string> {
  write(key: string, value: In, options?: PutOptions): Promise<WriteReceipt>;
  delete(key: string, options?: WriteOptions): Promise<DeleteReceipt>;
  /** Linearizable: sees every write that was acknowledged before the call. */
  get(key: string, options?: ReadOptions): Promise<StoredValue<Out> | undefined>;
  /** Reads what one of the nodes has applied so far, which may be stale. */
  readLocal(key: string, options?: ReadOptions): Promise<StoredValue<Out> | undefined>;
  /** One page of the records whose keys start with `prefix`, in byte order; "" matches all keys. */
  list(prefix: string, options?: ListOptions): Promise<ListPage<Out>>;
  /** Begins a transaction: an empty one, or one in the form of `POST /api/txn`. */
  transaction(body?: TxnBody): Transaction<In, Out>;
  /** Every change of these keys, once and in order. A text is a prefix. */
  watch(keys: string | KeySelection, options?: WatchOptions): Watch<Out>;
  /** A copy in memory of all keys with this prefix, which stays current. Resolves when it is complete. */
  mirror(prefix: string, options?: MirrorOptions): Promise<Mirror<Out>>;
  /** The same keys, with values as bytes. */
  bytes(): Keys<Uint8Array, Uint8Array>;
  /** The same keys, with values as JSON. A schema checks what is written and read, and gives the types. */
  json<Input = unknown, Output = Input>(
    schema?: StandardSchema<Input, Output>,
  ): Keys<Input, Output>;
}

const RULES: CallRules<Keys> = {
  write: ["write", _, _, options("lease", "lock", "session", "flags")],
  delete: ["write", _, options("lock", "session")],
  get: ["read", _, options("revision")],
  readLocal: ["read", _, options("revision")],
  list: [
    "read",
    _,
    options("revision", "limit", "after", "afterEncoding", "consistency", "keysOnly", "countOnly"),
  ],
  transaction: ["immediate", _, { names: [] }],
  watch: ["immediate", _, options("from", "until", "only", "previous", "onInterrupted")],
  mirror: ["read", _, options("onChange", "onInterrupted")],
  bytes: ["immediate", { names: [] }],
  json: ["immediate", _, { names: [] }],
};

export function keysOf<In, Out>(
  loop: RequestLoop,
  writer: Writer,
  format: ValueFormat<In, Out>,
): Keys<In, Out> {
  async function stored(entry: EntryAnswer | undefined): Promise<StoredValue<Out> | undefined> {
    if (entry === undefined) return undefined;
    const { key, keyEncoding: _encoding, flags, holder, lease, ...record } = entry;
    const given = { ...(lease && { lease }), ...(flags && { flags }), ...(holder && { holder }) };
    return decodeRecord(format, key, { ...record, ...given });
  }
  const keys: Keys<In, Out> = {
    async write(key, value, options) {
      const encoded = await encodeFor(format, key, value);
      const { flags, lease } = options ?? {};
      const body: WriteBody = { key, ...encoded, lease: idOfLease(lease), flags };
      return writer(stateRequest("write", "POST /api/write", readWriteReceipt, { body }), options);
    },
    async delete(key, options) {
      const body = { key };
      return writer(
        stateRequest("write", "POST /api/delete", readDeleteReceipt, { body }),
        options,
      );
    },
    get: async (key, options) => stored(await readEntry(loop, "consistent_read", key, options)),
    readLocal: async (key, options) => stored(await readEntry(loop, "read", key, options)),
    async list(prefix, options) {
      const page = await readPage(loop, prefix, options);
      const entries = page.entries.map((entry) => decodeRecord(format, entry.key, entry));
      return { ...page, entries: await Promise.all(entries) };
    },
    transaction: (body = {}) =>
      new Transaction({ writer, format, branch: "success", body: async () => body }),
    watch: (keys, options = {}) =>
      openWatch(loop.unqueued, format, typeof keys === "string" ? { prefix: keys } : keys, options),
    mirror: (prefix, options = {}) => openMirror(loop.unqueued, format, prefix, options),
    bytes: () => keysOf(loop, writer, BYTES),
    json: (schema) => keysOf(loop, writer, jsonFormat(schema)),
  };
  return checked(keys, RULES);
}
