/** Caucus's own HTTP API, and its WebSocket. */
import { once } from "node:events";
import { WebSocket } from "ws";
import {
  type Driver,
  type Endpoint,
  type Entry,
  endOf,
  HOST,
  type Instance,
  type Later,
  type Listed,
  type Page,
  type Pair,
  type Transaction,
  TTL_SECONDS,
  type Watches,
} from "./driver.ts";
import { type Call, HttpPool, occurrences, type Reply } from "./http-pool.ts";

const PUT_EVENT = '"type":"put"';

interface Events {
  readonly id?: string;
  readonly revision: number;
  readonly events: readonly { key: string; record: Pair; previous: Pair | null }[];
}

export class ApiDriver implements Partial<Driver> {
  readonly #http: HttpPool;

  constructor(endpoint: Endpoint) {
    this.#http = new HttpPool(endpoint.httpPort, endpoint);
  }

  put({ key, value }: Pair): Promise<unknown> {
    return this.#call("PUT", `kv/${key}`, { body: value });
  }

  async get(key: string): Promise<Entry | undefined> {
    const reply = await this.#call("GET", `kv/${key}`, { allowed: 404 });
    if (reply.status === 404) return undefined;
    return { key, value: reply.text(), revision: reply.number("etag") };
  }

  async swap({ key, value }: Pair, revision: number): Promise<boolean> {
    const call = { body: value, headers: `if-match: "${revision}"\r\n`, allowed: 412 };
    return (await this.#call("PUT", `kv/${key}`, call)).status === 200;
  }

  remove(key: string): Promise<unknown> {
    return this.#call("DELETE", `kv/${key}`);
  }

  removeAll(prefix: string): Promise<unknown> {
    return this.#call("POST", "txn", { body: { success: [{ op: "delete", prefix }] } });
  }

  async list({ prefix, after, limit, revision, isNamesOnly }: Page): Promise<Later<Pair[]>> {
    const query = queryOf({ prefix, after, limit, revision, keys_only: isNamesOnly });
    const reply = await this.#call("GET", `kv?${query}`);
    return () => reply.json<{ entries: Pair[] }>().entries;
  }

  async export(prefix: string): Promise<Later<Pair[]>> {
    const headers = "accept: application/x-ndjson\r\n";
    const reply = await this.#call("GET", `kv?prefix=${prefix}`, { headers });
    return () => pairsIn(reply.text());
  }

  async count(prefix: string, revision?: number): Promise<Later<number>> {
    const reply = await this.#call("GET", `kv?${queryOf({ prefix, revision, count_only: true })}`);
    return () => reply.json<{ count: number }>().count;
  }

  async transact(transaction: Transaction): Promise<Later<Pair[]>> {
    const reply = await this.#call("POST", "txn", { body: bodyOf(transaction) });
    return () => recordsIn(reply.text());
  }

  async watch(watches: Watches): Promise<Later<Entry[][]>> {
    const streams = await Promise.all(
      watches.names.map((name) => {
        const path = `/api/watch?${queryOf(watchRequest(name, watches))}`;
        return this.#http.follow(["GET", path], PUT_EVENT, watches);
      }),
    );
    const parse = (line: string): Entry[] => eventsIn(JSON.parse(line.slice("data:".length)));
    return () => streams.map((lines) => lines().flatMap(parse));
  }

  async nextValue(key: string, revision: number): Promise<string | undefined> {
    return (await this.get(`${key}?wait=60s&after_revision=${revision}`))?.value;
  }

  async grant(): Promise<string> {
    const reply = await this.#call("POST", "leases", { body: { ttl_ms: 1_000 * TTL_SECONDS } });
    return reply.json<{ id: string }>().id;
  }

  renew(lease: string): Promise<unknown> {
    return this.#call("POST", `leases/${lease}/keep-alive`);
  }

  revoke(lease: string): Promise<unknown> {
    return this.#call("DELETE", `leases/${lease}`);
  }

  async lock(name: string, lease: string, work: () => Promise<void>): Promise<void> {
    const held = await this.#call("POST", `locks/${name}?wait=60s`, { body: { lease } });
    await work();
    const { token } = held.json<{ token: number }>();
    await this.#call("DELETE", `locks/${name}?lease=${lease}&token=${token}`);
  }

  compact(revision: number): Promise<unknown> {
    return this.#call("POST", "kv/compact", { body: { revision } });
  }

  async backup(): Promise<number> {
    return (await this.#call("GET", "backup")).chunks.reduce((sum, { length }) => sum + length, 0);
  }

  register({ service, id, address, port }: Instance): Promise<unknown> {
    const body = { address, port, checks: [{ ttl_ms: 1_000 * TTL_SECONDS, status: "passing" }] };
    return this.#call("PUT", `services/${service}/instances/${id}`, { body });
  }

  heartbeat({ service, id }: Instance): Promise<unknown> {
    return this.#call("POST", `services/${service}/instances/${id}/heartbeat`, { body: {} });
  }

  deregister({ service, id }: Instance): Promise<unknown> {
    return this.#call("DELETE", `services/${service}/instances/${id}`);
  }

  healthy(service: string): Promise<Listed> {
    return this.#instances(service, "");
  }

  nextHealthy(service: string, index: number): Promise<Listed> {
    return this.#instances(service, `&index=${index}&wait=60s`);
  }

  async services(): Promise<Later<string[]>> {
    const reply = await this.#call("GET", "services?limit=1000");
    return () => reply.json<{ services: { name: string }[] }>().services.map(({ name }) => name);
  }

  close(): void {
    this.#http.close();
  }

  async #instances(service: string, query: string): Promise<Listed> {
    const reply = await this.#call("GET", `services/${service}?available=true&limit=1000${query}`);
    const page = (): { index: number; instances: Instance[] } => reply.json();
    return {
      get index(): number {
        return page().index;
      },
      instances: () => page().instances,
    };
  }

  #call(method: string, route: string, call?: Call): Promise<Reply> {
    return this.#http.call(method, `/api/${route}`, call);
  }
}

export class SocketDriver implements Partial<Driver> {
  readonly #socket: WebSocket;
  readonly #opened: Promise<unknown>;

  constructor({ httpPort }: Endpoint) {
    this.#socket = new WebSocket(`ws://${HOST}:${httpPort}/api/socket`).on("error", () => {});
    this.#opened = once(this.#socket, "open");
    // A driver may be closed before it has watched anything.
    this.#opened.catch(() => {});
  }

  async watch(watches: Watches): Promise<Later<Entry[][]>> {
    await this.#opened;
    const messages: string[] = [];
    const decode = (): Entry[][] => {
      const all = watches.names.map((): Entry[] => []);
      for (const message of messages.map((text) => JSON.parse(text) as Events))
        all[Number(message.id)]?.push(...eventsIn(message));
      return all;
    };
    let opened = 0;
    return new Promise((resolve) => {
      this.#socket.on("close", (code) => watches.failed(new Error(`a socket closed with ${code}`)));
      this.#socket.on("message", (bytes: Buffer) => {
        const text = bytes.toString("latin1");
        const events = occurrences(text, PUT_EVENT);
        if (events > 0) messages.push(text);
        else if (text.includes('"kind":"opened"')) opened++;
        else if (!text.includes('"kind":"mark"')) watches.failed(new Error(`a watch got ${text}`));
        watches.arrived(events);
        if (opened === watches.names.length) resolve(decode);
      });
      for (const [id, name] of watches.names.entries()) {
        const request = { kind: "watch", id: `${id}`, ...watchRequest(name, watches) };
        this.#socket.send(JSON.stringify(request));
      }
    });
  }

  close(): void {
    this.#socket.terminate();
  }
}

export function bodyOf({ reads = [], puts = [], lease }: Transaction): string {
  const success = [
    ...reads.map((page) => ({ op: "get", ...spanOf(page), limit: page.limit })),
    ...puts.map(({ key, value }) => ({ op: "put", key, value, lease })),
  ];
  return JSON.stringify({ success });
}

export function recordsIn(answer: string): Pair[] {
  const { results } = JSON.parse(answer) as { results: { records: Pair[] }[] };
  return results.flatMap(({ records }) => records);
}

export function pairsIn(ndjson: string): Pair[] {
  return ndjson.split("\n").flatMap((line) => (line === "" ? [] : [JSON.parse(line) as Pair]));
}

export function spanOf({ prefix, after }: Page): { from: string; to: string } {
  return { from: `${after}\0`, to: endOf(prefix) };
}

export function selectionOf(name: string): { key: string } | { prefix: string } {
  return name.endsWith("/") ? { prefix: name } : { key: name };
}

function watchRequest(name: string, { revision, hasPrevious }: Watches): object {
  return { ...selectionOf(name), revision, prev_kv: hasPrevious };
}

/** No key of the benchmark needs escaping. */
function queryOf(parameters: object): string {
  return Object.entries(parameters)
    .flatMap(([name, value]) => (value === undefined ? [] : [`${name}=${value}`]))
    .join("&");
}

function eventsIn({ revision, events }: Events): Entry[] {
  return events.map(({ key, record, previous }) => {
    return { key, value: record.value, revision, previous: previous?.value };
  });
}
