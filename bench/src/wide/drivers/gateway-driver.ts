import assert from "node:assert/strict";
import {
  base64,
  type Driver,
  type Endpoint,
  type Entry,
  endOf,
  fromBase64,
  type Later,
  type Page,
  type Pair,
  type Transaction,
  TTL_SECONDS,
  type Watches,
} from "./driver.ts";
import { HttpPool, type Reply } from "./http-pool.ts";

interface KeyValue {
  readonly key: string;
  readonly value?: string;
  readonly mod_revision: string | number;
}

/** `etcdctl` prints the same. */
export interface RangeAnswer {
  readonly kvs?: readonly KeyValue[];
  readonly count?: string | number;
}

interface WatchAnswer {
  readonly result: { readonly events: readonly { kv: KeyValue; prev_kv?: KeyValue }[] };
}

/** etcd's JSON gateway. */
export class GatewayDriver implements Partial<Driver> {
  readonly #http: HttpPool;

  constructor(endpoint: Endpoint) {
    this.#http = new HttpPool(endpoint.etcdPort, endpoint, "");
  }

  put(pair: Pair): Promise<unknown> {
    return this.post("kv/put", putRequest(pair));
  }

  async get(key: string): Promise<Entry | undefined> {
    return entriesIn((await this.post("kv/range", rangeOf(key))).json())[0];
  }

  async swap(pair: Pair, revision: number): Promise<boolean> {
    const compare = [{ key: base64(pair.key), target: "MOD", mod_revision: revision }];
    const success = [{ request_put: putRequest(pair) }];
    const reply = await this.post("kv/txn", { compare, success });
    return reply.json<{ succeeded?: boolean }>().succeeded === true;
  }

  remove(key: string): Promise<unknown> {
    return this.post("kv/deleterange", rangeOf(key));
  }

  removeAll(prefix: string): Promise<unknown> {
    return this.remove(prefix);
  }

  async list(page: Page): Promise<Later<Pair[]>> {
    const reply = await this.post("kv/range", rangeRequest(page));
    return () => entriesIn(reply.json());
  }

  async export(prefix: string): Promise<Later<Pair[]>> {
    const reply = await this.post("kv/range", rangeOf(prefix));
    return () => entriesIn(reply.json());
  }

  async count(prefix: string, revision?: number): Promise<Later<number>> {
    const reply = await this.post("kv/range", { ...rangeOf(prefix), revision, count_only: true });
    return () => Number(reply.json<RangeAnswer>().count ?? 0);
  }

  async transact({ reads = [], puts = [], lease }: Transaction): Promise<Later<Pair[]>> {
    const success = [
      ...reads.map((page) => ({ request_range: rangeRequest(page) })),
      ...puts.map((pair) => ({ request_put: putRequest(pair, lease) })),
    ];
    const reply = await this.post("kv/txn", { success });
    return () =>
      reply
        .json<{ responses: { response_range?: RangeAnswer }[] }>()
        .responses.flatMap(({ response_range = {} }) => entriesIn(response_range));
  }

  async watch(watches: Watches): Promise<Later<Entry[][]>> {
    const options = { start_revision: watches.revision, prev_kv: watches.hasPrevious };
    const streams = await Promise.all(
      watches.names.map((name) => {
        const body = { create_request: { ...rangeOf(name), ...options } };
        return this.#http.follow(["POST", "/v3/watch", body], '"kv":', watches);
      }),
    );
    const eventsIn = (line: string): Entry[] =>
      (JSON.parse(line) as WatchAnswer).result.events.map(({ kv, prev_kv }) =>
        entryOf(kv, prev_kv),
      );
    return () => streams.map((lines) => lines().flatMap(eventsIn));
  }

  async grant(): Promise<string> {
    return (await this.post("lease/grant", { TTL: TTL_SECONDS })).json<{ ID: string }>().ID;
  }

  async renew(lease: string): Promise<void> {
    const reply = await this.post("lease/keepalive", { ID: lease });
    const { result } = reply.json<{ result?: { TTL?: string } }>();
    assert.equal(Number(result?.TTL), TTL_SECONDS, "a lease was not renewed");
  }

  revoke(lease: string): Promise<unknown> {
    return this.post("lease/revoke", { ID: lease });
  }

  async lock(name: string, lease: string, work: () => Promise<void>): Promise<void> {
    const held = await this.post("lock/lock", { name: base64(name), lease });
    await work();
    await this.post("lock/unlock", { key: held.json<{ key: string }>().key });
  }

  compact(revision: number): Promise<unknown> {
    return this.post("kv/compaction", { revision });
  }

  async hash(): Promise<number> {
    return (await this.post("maintenance/hashkv", {})).json<{ hash: number }>().hash;
  }

  async backup(): Promise<number> {
    const { chunks } = await this.post("maintenance/snapshot", {});
    assert.ok(!chunks.at(-1)?.includes('"error"'), "a backup has failed");
    return chunks.reduce((sum, { length }) => sum + 0.75 * length, 0);
  }

  post(route: string, body: object): Promise<Reply> {
    return this.#http.call("POST", `/v3/${route}`, { body });
  }

  close(): void {
    this.#http.close();
  }
}

/** A name that ends in a slash is a prefix. */
function rangeOf(name: string): object {
  return { key: base64(name), range_end: name.endsWith("/") ? base64(endOf(name)) : undefined };
}

function rangeRequest({ prefix, after, limit, revision, isNamesOnly }: Page): object {
  return { ...rangeOf(prefix), key: base64(`${after}\0`), limit, revision, keys_only: isNamesOnly };
}

function putRequest({ key, value }: Pair, lease?: string): object {
  return { key: base64(key), value: base64(value), lease };
}

function entryOf({ key, value, mod_revision }: KeyValue, before?: KeyValue): Entry {
  const previous = before && fromBase64(before.value);
  return { key: fromBase64(key), value: fromBase64(value), revision: +mod_revision, previous };
}

export function entriesIn({ kvs = [] }: RangeAnswer): Entry[] {
  return kvs.map((each) => entryOf(each));
}
