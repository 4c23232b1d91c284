/** The keys of the bench `lists`, and what a store must answer about them. */
import { randomBytes } from "node:crypto";
import { assert } from "@caucus/base";
import type { BulkReader } from "../etcd-client/bulk-reader.ts";
import { message } from "../etcd-client/etcd-calls.ts";
import { Fields, revisionOf } from "../etcd-client/fields.ts";
import { type KvClient, transactionOf } from "../etcd-client/kv-client.ts";

export const PREFIX = "/registry/pods/";
export const PREFIX_END = "/registry/pods0";
export const NAMESPACES = 200;
const PUTS_PER_TRANSACTION = 100;
/** The contents of one value in this many are compared. */
const SAMPLE = 97;
const KEY_BYTES: number = keyOf(0).length;

export function keyOf(pod: number): string {
  const namespace = String(pod % NAMESPACES).padStart(3, "0");
  return `${PREFIX}ns-${namespace}/pod-${String(pod).padStart(7, "0")}`;
}

/** The same bytes for every system. Each key is written at most twice, as versions 1 and 2. */
export class Pods {
  readonly count: number;
  readonly keys: Buffer;
  readonly valueBytes: number;
  /** A third of each value. The rest is zeros. */
  readonly #random: Buffer;
  readonly #transactions: Buffer[][] = [];

  /** `count` is a multiple of `NAMESPACES`. */
  constructor(count: number, valueBytes = 1_000) {
    this.valueBytes = valueBytes;
    this.count = count;
    this.keys = Buffer.from(Array.from({ length: count }, (_, pod) => keyOf(pod)).join(""));
    this.#random = randomBytes(count * Math.floor(valueBytes / 3));
  }

  value(pod: number, version: number): Buffer {
    const bytes = this.#random.length / this.count;
    const start = ((pod + (version * this.count) / 2) % this.count) * bytes;
    return Buffer.concat([this.#random.subarray(start, start + bytes)], this.valueBytes);
  }

  transactions(version: number): readonly Buffer[] {
    this.#transactions[version] ??= Array.from(
      { length: this.count / PUTS_PER_TRANSACTION },
      (_, place) => {
        const pods = Array.from(
          { length: PUTS_PER_TRANSACTION },
          (_, at) => place * PUTS_PER_TRANSACTION + at,
        );
        return transactionOf(pods.map((pod) => message(keyOf(pod), this.value(pod, version))));
      },
    );
    return this.#transactions[version];
  }
}

/** The pods in one store. Every method checks the answers that it gets. */
export class StoredPods {
  readonly #pods: Pods;
  readonly #record = new Fields();
  /** For each version so far, the revision of its first transaction. */
  readonly #firstRevisions: number[] = [];

  constructor(pods: Pods) {
    this.#pods = pods;
  }

  /** Writes the next version of all keys, one transaction after the other. */
  async write(client: KvClient, transactions: readonly Buffer[]): Promise<void> {
    let first: number | undefined;
    for (const [place, transaction] of transactions.entries()) {
      const answer = await client.ask("Txn", transaction);
      first ??= revisionOf(answer);
      assert(answer.number(2) === 1, "a transaction has failed");
      assert(revisionOf(answer) === first + place, "a transaction has a wrong revision");
    }
    this.#firstRevisions.push(first ?? 0);
  }

  /** Reads pages as Kubernetes does. A limit of 0 asks for all keys at once. */
  async list(reader: BulkReader, limit: number, keysOnly = false): Promise<void> {
    const { count } = this.#pods;
    const [page, podAt] = [new Fields(), this.#podAt];
    let listed = 0;
    const take = (field: number): void => {
      if (field === 2) this.#check(page, 2, podAt(listed++), this.#firstRevisions.length, keysOnly);
    };
    for (let revision = 0; listed < count; ) {
      const [before, from] = [listed, listed === 0 ? PREFIX : `${keyOf(podAt(listed - 1))}\0`];
      const request = message(from, PREFIX_END, limit, revision, 0, 0, 0, Number(keysOnly));
      await reader.call("KV/Range", request, (bytes) => {
        page.read(bytes, take);
        revision ||= revisionOf(page);
        return true;
      });
      assert(listed === Math.min(count, before + (limit || count)), "a page has a wrong length");
      assert(page.number(3) === Number(listed < count), "a page is wrong about further keys");
      assert(page.number(4) === count - before, "a page has a wrong count");
    }
  }

  /** Reads the range of so many keys, from the one at position `first` on. */
  async listPart(reader: BulkReader, first: number, keys: number): Promise<void> {
    const [page, podAt] = [new Fields(), this.#podAt];
    const request = message(keyOf(podAt(first)), `${keyOf(podAt(first + keys - 1))}\0`);
    let next = first;
    const take = (field: number): void => {
      if (field === 2) this.#check(page, 2, podAt(next++), this.#firstRevisions.length);
    };
    await reader.call("KV/Range", request, (bytes) => Boolean(page.read(bytes, take)));
    assert(next === first + keys && page.number(4) === keys, "a list has a wrong length");
  }

  /** Watches from the first revision, until the events of all versions have come. */
  replay(reader: BulkReader): Promise<void> {
    const { count } = this.#pods;
    const [answer, event] = [new Fields(), new Fields()];
    const [first, second = 0] = this.#firstRevisions;
    let events = 0;
    const take = (field: number): void => {
      if (field !== 11) return;
      event.within(answer, 11);
      // The row of counts has written further keys between the two versions.
      if (events === count && this.#record.within(event, 2).number(3) < second) return;
      assert(event.number(1) === 0, "an event is not a put");
      this.#check(event, 2, events % count, events < count ? 1 : 2);
      if (events < count) assert(event.number(3) === 0, "a new key has a previous value");
      else this.#check(event, 3, events % count, 1);
      events++;
    };
    const create = message(PREFIX, PREFIX_END, first, undefined, undefined, 1);
    return reader.call("Watch/Watch", message(create), (bytes) => {
      assert(answer.read(bytes, take).number(4) === 0, "the watch was canceled");
      return events === this.#firstRevisions.length * count;
    });
  }

  /** The pod at a position in the order of the keys. */
  readonly #podAt = (position: number): number => {
    const perNamespace = this.#pods.count / NAMESPACES;
    return (position % perNamespace) * NAMESPACES + Math.floor(position / perNamespace);
  };

  #check(outer: Fields, field: number, pod: number, version: number, keysOnly = false): void {
    const valueBytes = keysOnly ? 0 : this.#pods.valueBytes;
    const record = this.#record.within(outer, field);
    const place = Math.floor(pod / PUTS_PER_TRANSACTION);
    assert(record.equals(1, this.#pods.keys, pod * KEY_BYTES, KEY_BYTES), "a key is out of place");
    assert(
      record.number(2) - place === this.#firstRevisions[0] &&
        record.number(3) - place === this.#firstRevisions[version - 1] &&
        record.number(4) === version,
      "a key has wrong revisions",
    );
    assert(
      pod % SAMPLE === 0
        ? record.equals(5, this.#pods.value(pod, version), 0, valueBytes)
        : record.number(5) === valueBytes,
      "a key has a wrong value",
    );
  }
}
