/** The same few calls in each of the three APIs. etcd's go through its JSON gateway. */

import { once } from "node:events";
import { Agent, type IncomingMessage, request } from "node:http";
import { request as requestByTls, Agent as TlsAgent } from "node:https";
import { createInterface } from "node:readline";
import { Readable } from "node:stream";
import { text } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { createSecureContext, type SecureContext } from "node:tls";
import type { Endpoint } from "@caucus/cli/testing";

export const PREFIX = "by/";
export const TTL_SECONDS = 60;
const IDLE_MS = 30_000;

/** A context for each connection of a burst would stop the bystanders, who share this event loop. */
const contexts = new WeakMap<Endpoint, SecureContext>();

type Pace = (pieces: AsyncIterable<Buffer> | Iterable<Buffer>) => AsyncIterable<Buffer>;

/** One client, with sockets of its own. From a shared pool, a burst would take those of the bystanders. */
export class Connection {
  readonly #agent: Agent;
  readonly #node: Endpoint;
  readonly #token: string;
  readonly #signal: AbortSignal;
  readonly #pace: Pace | undefined;

  /** With `pace`, it sends bodies and reads responses through that. */
  constructor(node: Endpoint, token: string, signal: AbortSignal, pace?: Pace) {
    this.#pace = pace;
    if (node.tls && !contexts.has(node))
      contexts.set(node, createSecureContext({ ca: node.tls.ca }));
    const options = { keepAlive: true, timeout: IDLE_MS, secureContext: contexts.get(node) };
    this.#agent = new (node.tls ? TlsAgent : Agent)(options);
    this.#node = node;
    this.#token = token;
    this.#signal = signal;
  }

  /** The JSON of the answer to a line such as `GET /path`. */
  async ask(line: string, body?: unknown): Promise<ReturnType<typeof JSON.parse>> {
    return JSON.parse(await text(await this.open(line, body)));
  }

  async *lines(line: string, body?: unknown): AsyncGenerator<string> {
    const input = await this.open(line, body);
    try {
      yield* createInterface({ input });
    } finally {
      input.destroy();
    }
  }

  /** Unless the status is 200, rejects with a message that begins with it. */
  async open(
    line: string,
    body?: unknown,
    accept = "*/*",
  ): Promise<Readable & Pick<IncomingMessage, "headers">> {
    const { apiAddress, tls } = this.#node;
    const [method, path] = line.split(" ");
    const headers = {
      accept,
      "content-type": "application/json",
      ...(this.#token && { authorization: `Bearer ${this.#token}` }),
    };
    const options = { method, headers, agent: this.#agent, signal: this.#signal };
    const sent = tls
      ? requestByTls(`https://${apiAddress}${path}`, options)
      : request(`http://${apiAddress}${path}`, options);
    const whole = typeof body === "string" ? body : JSON.stringify(body);
    sent.on("error", () => {});
    if (this.#pace === undefined || whole === undefined) sent.end(whole);
    else Readable.from(this.#pace(piecesOf(whole))).pipe(sent);
    const [answer] = await once(sent, "response");
    if (answer.statusCode !== 200) throw new Error(`${answer.statusCode} ${await text(answer)}`);
    if (this.#pace === undefined) return answer;
    return Object.assign(Readable.from(this.#pace(answer), { objectMode: false }), {
      headers: answer.headers,
    });
  }
}

function* piecesOf(body: string): Generator<Buffer> {
  for (let at = 0; at < body.length; at += 8_192) yield Buffer.from(body.slice(at, at + 8_192));
}

export interface Api {
  put(at: Connection, key: string): Promise<unknown>;
  get(at: Connection, key: string, isLocal?: boolean): Promise<string | undefined>;
  /** All keys of a prefix, in one local read. */
  list(at: Connection, prefix: string): Promise<(readonly [key: string, value: string])[]>;
  /** Returns the id of a lease or session. */
  grant(at: Connection): Promise<string>;
  renew(at: Connection, id: string): Promise<boolean>;
  tryLock(at: Connection, id: string, name: string): Promise<boolean>;
  /** The puts below `PREFIX` after that revision. Throws when the server ends the watch. */
  watch(at: Connection, after: number): AsyncGenerator<readonly [key: string, revision: number]>;
}

const otherwise =
  <Value>(status: number, value: Value) =>
  (error: Error): Value => {
    if (!error.message.startsWith(`${status} `)) throw error;
    return value;
  };

const own: Api = {
  put: (at, key) => at.ask("POST /api/write", { key, value: key }),
  get: async (at, key, isLocal) =>
    (await at.ask(`GET /api/${isLocal ? "read" : "consistent_read"}/${key}`)).value,
  async list(at, prefix) {
    const line = `GET /api/kv?prefix=${prefix}&consistency=local`;
    const lines = await text(await at.open(line, undefined, "application/x-ndjson"));
    const all = lines
      .split("\n")
      .slice(0, -1)
      .map((each) => JSON.parse(each));
    if (all.at(-1)?.error) throw new Error(all.at(-1).error.detail);
    return all.map(({ key, value }) => [key, value]);
  },
  grant: async (at) => (await at.ask("POST /api/leases", { ttl_ms: TTL_SECONDS * 1_000 })).id,
  renew: (at, id) =>
    at.ask(`POST /api/leases/${id}/keep-alive`, {}).then(Boolean, otherwise(404, false)),
  tryLock: (at, lease, name) =>
    at
      .ask(`POST /api/locks/${name}`, { lease })
      .then(({ token }) => Boolean(token), otherwise(409, false)),
  async *watch(at, after) {
    for await (const line of at.lines(`GET /api/watch?prefix=${PREFIX}&revision=${after + 1}`)) {
      if (/^event: (compacted|error)/.test(line)) throw new Error(line);
      if (!line.startsWith("data: ")) continue;
      const { events = [], revision } = JSON.parse(line.slice(6));
      for (const { key } of events) yield [key, revision];
    }
  },
};

const etcd: Api = {
  put: (at, key) => at.ask("POST /v3/kv/put", { key: btoa(key), value: btoa(key) }),
  async get(at, key, serializable) {
    const { kvs } = await at.ask("POST /v3/kv/range", { key: btoa(key), serializable });
    return kvs && atob(kvs[0].value);
  },
  async list(at, prefix) {
    const range = { key: btoa(prefix), range_end: btoa(`${prefix}~`), serializable: true };
    const { kvs = [] } = await at.ask("POST /v3/kv/range", range);
    return kvs.map(({ key = "", value = "" }) => [atob(key), atob(value)]);
  },
  grant: async (at) => (await at.ask("POST /v3/lease/grant", { TTL: TTL_SECONDS })).ID,
  renew: async (at, ID) => (await at.ask("POST /v3/lease/keepalive", { ID })).result.TTL > 0,
  async tryLock(at, lease, name) {
    const key = btoa(name);
    const { responses, succeeded } = await at.ask("POST /v3/kv/txn", {
      compare: [{ key, target: "CREATE", create_revision: 0 }],
      success: [{ request_put: { key, lease } }],
      failure: [{ request_range: { key } }],
    });
    return succeeded === true || responses[0].response_range.kvs[0].lease === lease;
  },
  async *watch(at, after) {
    const range = { key: btoa(PREFIX), range_end: btoa(`${PREFIX}~`), start_revision: after + 1 };
    for await (const line of at.lines("POST /v3/watch", { create_request: range })) {
      const { result } = JSON.parse(line);
      if (result === undefined || result.canceled) throw new Error(line);
      for (const { kv } of result.events ?? []) yield [atob(kv.key), Number(kv.mod_revision)];
    }
  },
};

const consul: Api = {
  put: (at, key) => at.ask(`PUT /v1/kv/${key}`, key),
  get: (at, key, isLocal) =>
    at
      .ask(`GET /v1/kv/${key}?${isLocal ? "stale" : "consistent"}`)
      .then(([{ Value }]) => atob(Value), otherwise(404, undefined)),
  async list(at, prefix) {
    const all = await at.ask(`GET /v1/kv/${prefix}?recurse&stale`).catch(otherwise(404, []));
    return all.map(({ Key = "", Value = "" }) => [Key, atob(Value)]);
  },
  grant: async (at) =>
    (await at.ask("PUT /v1/session/create", { TTL: `${TTL_SECONDS}s`, Checks: [] })).ID,
  renew: (at, id) => at.ask(`PUT /v1/session/renew/${id}`, {}).then(Boolean, otherwise(404, false)),
  tryLock: (at, id, name) => at.ask(`PUT /v1/kv/${name}?acquire=${id}`, ""),
  async *watch(at, after) {
    // Like Consul's own watches, this one pauses. A list for every write would take all processor time.
    for (let index = after; ; await sleep(250)) {
      const answer = await at.open(`GET /v1/kv/${PREFIX}?recurse&stale&index=${index}`);
      const all: { Key: string; ModifyIndex: number }[] = JSON.parse(await text(answer));
      for (const { Key, ModifyIndex } of all.sort((a, b) => a.ModifyIndex - b.ModifyIndex))
        if (ModifyIndex > index) yield [Key, ModifyIndex];
      index = Math.max(index, Number(answer.headers["x-consul-index"]));
    }
  },
};

export const APIS: Readonly<Record<"consul" | "etcd" | "own", Api>> = { own, etcd, consul };
