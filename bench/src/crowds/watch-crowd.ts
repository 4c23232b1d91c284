import assert from "node:assert/strict";
import { CallError, type CallStream, STATUS_CODES, statusIn } from "@caucus/grpc";
import {
  checkPairs,
  latestRevision,
  type Pair,
  pairIn,
  rangeOf,
  times,
} from "../etcd-client/checked-calls.ts";
import { message } from "../etcd-client/etcd-calls.ts";
import { Fields } from "../etcd-client/fields.ts";
import { KvClient } from "../etcd-client/kv-client.ts";

const WAIT_TIMEOUT_MS = 300_000;

/** Watches that keep their events. As in etcd's client, those of one connection share a stream. */
export class WatchCrowd implements Disposable {
  readonly #clients: readonly KvClient[];
  readonly #streams: readonly CallStream[];
  /** By the id of the watch, less one. */
  readonly #events: Pair[][] = [];
  #created = 0;
  #received = 0;
  #failure: Error | undefined;
  #changed: () => void = () => {};

  /** Without `keepsEvents`, they are only counted, which takes far less time. */
  constructor(port: number, connections: number, keepsEvents: boolean = true) {
    this.#clients = times(connections, () => new KvClient(port));
    this.#streams = this.#clients.map((client) => this.#open(client, keepsEvents));
  }

  /** Resolves when the server has confirmed a watch for each name. */
  watch(names: readonly string[], fromRevision = 0): Promise<void> {
    for (const name of names) {
      const id = this.#events.push([]);
      const create = message(...rangeOf(name), fromRevision, 0, undefined, 0, id);
      this.#streams[id % this.#streams.length]?.send([message(create)]);
    }
    return this.#until(() => this.#created === this.#events.length);
  }

  /** Resolves when all watches together have had so many events. */
  received(events: number): Promise<void> {
    return this.#until(() => this.#received >= events);
  }

  /** The clients read no more. */
  pause(): void {
    for (const stream of this.#streams) stream.pause();
  }

  async check(expectedOf: (watch: number) => readonly Pair[]): Promise<void> {
    // A round trip on each connection lets a surplus event arrive.
    await Promise.all(this.#clients.map(latestRevision));
    assert.ifError(this.#failure);
    for (const [watch, events] of this.#events.entries()) checkPairs(events, expectedOf(watch));
  }

  [Symbol.dispose](): void {
    for (const client of this.#clients) client[Symbol.dispose]();
  }

  #until(isDone: () => boolean): Promise<void> {
    const timer = setTimeout(() => this.#fail(new Error("a watch has timed out")), WAIT_TIMEOUT_MS);
    return new Promise<void>((resolve, reject) => {
      this.#changed = () => {
        if (this.#failure !== undefined) reject(this.#failure);
        else if (isDone()) resolve();
      };
      this.#changed();
    }).finally(() => clearTimeout(timer));
  }

  #fail(error: Error): void {
    this.#failure ??= error;
    this.#changed();
  }

  #open(client: KvClient, keepsEvents: boolean): CallStream {
    const stream = client.open("Watch") ?? assert.fail("the connection is closed");
    const [answer, event] = [new Fields(), new Fields()];
    stream.listen({
      reserve: () => true,
      message: (bytes) => {
        const pairs: Pair[] = [];
        answer.read(bytes, (field) => {
          if (field !== 11) return;
          this.#received++;
          if (keepsEvents) pairs.push(pairIn(event.within(answer, 11), 2));
        });
        if (answer.number(4) === 1) {
          const reason = Buffer.from(answer.bytes(6)).toString() || "a watch was canceled";
          this.#fail(new CallError({ code: STATUS_CODES.unavailable, message: reason }));
        }
        this.#events[answer.number(2) - 1]?.push(...pairs);
        this.#created += answer.number(3);
        this.#changed();
      },
      ended: (trailers) => {
        const status = statusIn(trailers);
        if (status !== undefined) this.#fail(new CallError(status));
      },
      closed: () => this.#fail(new Error("a stream of watches was closed")),
    });
    return stream;
  }
}
