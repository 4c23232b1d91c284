import assert from "node:assert/strict";
import {
  base64,
  type Driver,
  type Endpoint,
  type Entry,
  fromBase64,
  type Instance,
  type Later,
  type Listed,
  type Page,
  type Pair,
  type Transaction,
  TTL_SECONDS,
} from "./driver.ts";
import { HttpPool, type Reply } from "./http-pool.ts";

interface KeyValue {
  readonly Key: string;
  readonly Value: string | null;
  readonly ModifyIndex: number;
  readonly Session?: string;
}

interface Health {
  readonly Service: { Service: string; ID: string; Address: string; Port: number };
}

/** Consul's HTTP API, with its default consistency. A session stands for a lease. */
export class ConsulDriver implements Partial<Driver> {
  readonly #http: HttpPool;

  constructor(endpoint: Endpoint) {
    this.#http = new HttpPool(endpoint.httpPort, endpoint);
  }

  async put({ key, value }: Pair): Promise<void> {
    assert.ok((await this.write(`kv/${key}`, value)).json(), "a put was refused");
  }

  async get(key: string): Promise<Entry | undefined> {
    return recordsIn(await this.read(`kv/${key}`)).map(entryOf)[0];
  }

  async swap({ key, value }: Pair, revision: number): Promise<boolean> {
    return (await this.write(`kv/${key}?cas=${revision}`, value)).json();
  }

  remove(key: string): Promise<unknown> {
    return this.#http.call("DELETE", `/v1/kv/${key}`);
  }

  removeAll(prefix: string): Promise<unknown> {
    return this.remove(`${prefix}?recurse`);
  }

  async list({ folder, isNamesOnly }: Page): Promise<Later<Pair[]>> {
    if (!isNamesOnly) return this.export(folder);
    const names = await this.#names(`${folder}?keys`);
    return () => names().map((key) => ({ key, value: "" }));
  }

  async export(prefix: string): Promise<Later<Pair[]>> {
    const reply = await this.read(`kv/${prefix}?recurse`);
    return () => recordsIn(reply).map(entryOf);
  }

  folders(prefix: string): Promise<Later<string[]>> {
    return this.#names(`${prefix}?keys&separator=/`);
  }

  /** The API has no count, so a client lists the names. */
  async count(prefix: string): Promise<Later<number>> {
    const names = await this.#names(`${prefix}?keys`);
    return () => names().length;
  }

  async transact({ reads = [], puts = [], lease }: Transaction): Promise<Later<Pair[]>> {
    const Verb = lease === undefined ? "set" : "lock";
    const reply = await this.write("txn", [
      ...reads.map(({ folder }) => ({ KV: { Verb: "get-tree", Key: folder } })),
      ...puts.map(({ key, value }) => ({
        KV: { Verb, Key: key, Value: base64(value), Session: lease },
      })),
    ]);
    return () => {
      const { Results } = reply.json<{ Results: { KV: KeyValue }[] }>();
      return Results.slice(0, Results.length - puts.length).map(({ KV }) => entryOf(KV));
    };
  }

  async nextValue(key: string, revision: number): Promise<string | undefined> {
    return (await this.get(`${key}?index=${revision}`))?.value;
  }

  async grant(): Promise<string> {
    const session = { TTL: `${TTL_SECONDS}s`, Behavior: "delete", LockDelay: "0s" };
    return (await this.write("session/create", session)).json<{ ID: string }>().ID;
  }

  renew(lease: string): Promise<unknown> {
    return this.write(`session/renew/${lease}`);
  }

  revoke(lease: string): Promise<unknown> {
    return this.write(`session/destroy/${lease}`);
  }

  /** As Consul's Go client does it: wait until the key is free, and then try to acquire it. */
  async lock(name: string, lease: string, work: () => Promise<void>): Promise<void> {
    for (let index = 0; ; ) {
      const reply = await this.read(`kv/${name}?index=${index}`);
      const isFree = !recordsIn(reply)[0]?.Session;
      if (isFree && (await this.write(`kv/${name}?acquire=${lease}`)).json()) break;
      index = isFree ? 0 : reply.number("x-consul-index");
    }
    await work();
    assert.ok((await this.write(`kv/${name}?release=${lease}`)).json(), "a lock was not released");
  }

  async backup(): Promise<number> {
    const { chunks } = await this.#http.call("GET", "/v1/snapshot");
    return chunks.reduce((sum, { length }) => sum + length, 0);
  }

  register({ service, id, address, port }: Instance): Promise<unknown> {
    const Check = { TTL: `${TTL_SECONDS}s`, Status: "passing" };
    const instance = { Name: service, ID: id, Address: address, Port: port, Check };
    return this.write("agent/service/register", instance);
  }

  heartbeat({ id }: Instance): Promise<unknown> {
    return this.write(`agent/check/pass/service:${id}`);
  }

  deregister({ id }: Instance): Promise<unknown> {
    return this.write(`agent/service/deregister/${id}`);
  }

  healthy(service: string): Promise<Listed> {
    return this.nextHealthy(service, 0);
  }

  async nextHealthy(service: string, index: number): Promise<Listed> {
    const reply = await this.read(`health/service/${service}?passing&index=${index}`);
    const instances = (): Instance[] =>
      reply.json<Health[]>().map(({ Service: { Service, ID, Address, Port } }) => {
        return { service: Service, id: ID, address: Address, port: Port };
      });
    return { index: reply.number("x-consul-index"), instances };
  }

  async services(): Promise<Later<string[]>> {
    const reply = await this.read("catalog/services");
    return () => Object.keys(reply.json());
  }

  read(route: string): Promise<Reply> {
    return this.#http.call("GET", `/v1/${route}`, { allowed: 404 });
  }

  write(route: string, body?: string | object): Promise<Reply> {
    return this.#http.call("PUT", `/v1/${route}`, { body });
  }

  close(): void {
    this.#http.close();
  }

  async #names(query: string): Promise<Later<string[]>> {
    const reply = await this.read(`kv/${query}`);
    return () => (reply.status === 404 ? [] : reply.json());
  }
}

function recordsIn(reply: Reply): KeyValue[] {
  return reply.status === 404 ? [] : reply.json();
}

function entryOf({ Key, Value, ModifyIndex }: KeyValue): Entry {
  return { key: Key, value: fromBase64(Value), revision: ModifyIndex };
}
