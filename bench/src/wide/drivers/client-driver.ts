import { setMaxListeners } from "node:events";
import { type Client, createClient, nodeTransport } from "@caucus/client";
import { selectionOf, spanOf } from "./api-driver.ts";
import {
  type Driver,
  type Endpoint,
  type Entry,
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

/** The TypeScript client of this checkout. Its decoding is part of what is measured. */
export class ClientDriver implements Partial<Driver> {
  readonly #client: Client;
  readonly #closing = new AbortController();

  constructor({ httpPort, ca, token }: Endpoint) {
    this.#client = createClient({
      endpoints: [`${ca === undefined ? "http" : "https"}://${HOST}:${httpPort}`],
      timeoutMs: 60_000,
      ...(ca !== undefined && { transport: nodeTransport({ ca }) }),
      ...(token !== undefined && { token }),
    });
    setMaxListeners(0, this.#closing.signal);
  }

  put({ key, value }: Pair): Promise<unknown> {
    return this.#client.write(key, value);
  }

  async get(key: string): Promise<Entry | undefined> {
    const stored = await this.#client.get(key);
    return stored && { key, value: stored.value, revision: stored.modRevision };
  }

  async swap({ key, value }: Pair, modRevision: number): Promise<boolean> {
    const transaction = this.#client.transaction().if({ key, modRevision }).put(key, value);
    return (await transaction.commit()).succeeded;
  }

  remove(key: string): Promise<unknown> {
    return this.#client.delete(key);
  }

  removeAll(prefix: string): Promise<unknown> {
    return this.#client.transaction().delete({ prefix }).commit();
  }

  async list({ prefix, after, limit, revision, isNamesOnly }: Page): Promise<Later<Pair[]>> {
    const options = { after, limit, revision, keysOnly: isNamesOnly === true };
    const { entries } = await this.#client.list(prefix, options);
    return () => [...entries];
  }

  async count(prefix: string, revision?: number): Promise<Later<number>> {
    const { count } = await this.#client.list(prefix, { revision, countOnly: true });
    return () => Number(count);
  }

  async transact({ reads = [], puts = [], lease }: Transaction): Promise<Later<Pair[]>> {
    let draft = this.#client.transaction();
    for (const page of reads) draft = draft.get(spanOf(page), { limit: page.limit });
    for (const { key, value } of puts) draft = draft.put(key, value, lease ? { lease } : {});
    const { results } = await draft.commit();
    return () => results.flatMap(({ records }) => records);
  }

  async watch(watches: Watches): Promise<Later<Entry[][]>> {
    const { signal } = this.#closing;
    const options = { from: watches.revision, previous: watches.hasPrevious === true, signal };
    const all = await Promise.all(
      watches.names.map(async (name) => {
        const [watch, events] = [this.#client.watch(selectionOf(name), options), [] as Entry[]];
        const follow = async (): Promise<void> => {
          for await (const { key, value = "", revision, previous } of watch) {
            events.push({ key, value, revision, previous: previous?.value });
            watches.arrived(1);
          }
        };
        follow().catch(watches.failed);
        await watch.start;
        return events;
      }),
    );
    return () => all;
  }

  async grant(): Promise<string> {
    return (await this.#client.leases.grant(1_000 * TTL_SECONDS)).id;
  }

  renew(lease: string): Promise<unknown> {
    return this.#client.leases.keepAlive(lease);
  }

  revoke(lease: string): Promise<unknown> {
    return this.#client.leases.revoke(lease);
  }

  /** The client takes a lease of its own for each lock. */
  lock(name: string, _lease: string, work: () => Promise<void>): Promise<void> {
    return this.#client.lock(name, work, { signal: this.#closing.signal });
  }

  compact(revision: number): Promise<unknown> {
    return this.#client.compact(revision);
  }

  async backup(): Promise<number> {
    let bytes = 0;
    for await (const { length } of this.#client.backup()) bytes += length;
    return bytes;
  }

  register({ service, id, address, port }: Instance): Promise<unknown> {
    const checks = [{ ttlMs: 1_000 * TTL_SECONDS, status: "passing" as const }];
    return this.#client.services.register(service, { id, address, port, checks });
  }

  heartbeat({ service, id }: Instance): Promise<unknown> {
    return this.#client.services.heartbeat({ service, id });
  }

  deregister({ service, id }: Instance): Promise<unknown> {
    return this.#client.services.deregister({ service, id });
  }

  async healthy(service: string): Promise<Listed> {
    const { index, instances } = await this.#client.services.show(service, { available: true });
    return { index, instances: () => instances.map((each) => ({ ...each, port: each.port ?? 0 })) };
  }

  async services(): Promise<Later<string[]>> {
    const services = await this.#client.services.list();
    return () => services.map(({ name }) => name);
  }

  close(): void {
    this.#closing.abort();
  }
}
