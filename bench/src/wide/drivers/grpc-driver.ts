import assert from "node:assert/strict";
import { randomInt } from "node:crypto";
import { type CallStream, GrpcConnection, requestHead, statusIn, unaryCall } from "@caucus/grpc";
import { BulkReader } from "../../etcd-client/bulk-reader.ts";
import { rangeOf } from "../../etcd-client/checked-calls.ts";
import { message } from "../../etcd-client/etcd-calls.ts";
import { Fields, revisionOf } from "../../etcd-client/fields.ts";
import { KEYS_START } from "../key-set.ts";
import {
  type Driver,
  type Endpoint,
  type Entry,
  endOf,
  type Later,
  type Page,
  type Pair,
  type Transaction,
  TTL_SECONDS,
  type Watches,
} from "./driver.ts";
import { dial } from "./http-pool.ts";

/**
 * Fresh memory for long pages would cost this process about as much as etcd needs to send them, and
 * pull the ratio towards 1. So they wait for their check in memory that every step uses again.
 */
const BULK = { keysMin: 500, answerBytes: 1_000_000, keptBytesMax: 64_000_000 };
let kept: Buffer | undefined;
let keptBytes = 0;

/** etcd's gRPC API. The numbers are those of the fields in its protocol. */
export class GrpcDriver implements Partial<Driver> {
  readonly #endpoint: Endpoint;
  readonly #connection: GrpcConnection;
  readonly #heads = new Map<string, Uint8Array>();
  #bulk: BulkReader | undefined;
  #renewals: CallStream | undefined;
  #renewal: { resolve(answer: Uint8Array): void; reject(error: Error): void } | undefined;

  constructor(endpoint: Endpoint) {
    this.#endpoint = endpoint;
    kept ??= Buffer.alloc(BULK.keptBytesMax, 1);
    this.#connection = new GrpcConnection(dial(endpoint.etcdPort, endpoint, "h2"), {});
  }

  put({ key, value }: Pair): Promise<unknown> {
    return this.#call("KV/Put", message(key, value));
  }

  async get(key: string): Promise<Entry | undefined> {
    return entriesIn(await this.#call("KV/Range", message(key)))[0];
  }

  async swap(pair: Pair, revision: number): Promise<boolean> {
    const isUnchanged = message(0, 2, pair.key, undefined, undefined, revision);
    const request = message(isUnchanged, message(undefined, message(pair.key, pair.value)));
    return (await this.#ask("KV/Txn", request)).number(2) === 1;
  }

  remove(key: string): Promise<unknown> {
    return this.#call("KV/DeleteRange", message(key));
  }

  removeAll(prefix: string): Promise<unknown> {
    return this.#call("KV/DeleteRange", message(...rangeOf(prefix)));
  }

  async list(page: Page): Promise<Later<Pair[]>> {
    const isBulk = page.limit >= BULK.keysMin && this.#endpoint.ca === undefined;
    const request = rangeRequest(page);
    const answer = await (isBulk ? this.#readBulk(request) : this.#call("KV/Range", request));
    return () => entriesIn(answer);
  }

  async export(prefix: string): Promise<Later<Pair[]>> {
    const answer = await this.#call("KV/Range", message(...rangeOf(prefix)));
    return () => entriesIn(answer);
  }

  async count(prefix: string, revision = 0): Promise<Later<number>> {
    const request = message(...rangeOf(prefix), 0, revision, 0, 0, 0, 0, 1);
    const answer = await this.#ask("KV/Range", request);
    return () => answer.number(4);
  }

  async transact({ reads = [], puts = [], lease = "0" }: Transaction): Promise<Later<Pair[]>> {
    const operations = [
      ...reads.map((page) => message(rangeRequest(page))),
      ...puts.map(({ key, value }) => message(undefined, message(key, value, Number(lease)))),
    ];
    const request = Buffer.concat(operations.map((each) => message(undefined, each)));
    const answer = await this.#call("KV/Txn", request);
    return () => repeated(answer, 3).flatMap((result) => repeated(result, 1).flatMap(entriesIn));
  }

  /** As in etcd's client, the watches of one connection share a stream. */
  watch(watches: Watches): Promise<Later<Entry[][]>> {
    const { names, revision = 0, hasPrevious = false } = watches;
    const answers = names.map((): Uint8Array[] => []);
    const decode = (): Entry[][] =>
      answers.map((all) => all.flatMap((bytes) => repeated(bytes, 11).map(eventIn)));
    const answer = new Fields();
    let [created, events] = [0, 0];
    const each = (field: number): void => {
      if (field === 11) events++;
    };
    return new Promise((resolve, reject) => {
      const fail = (error: Error): void => {
        reject(error);
        watches.failed(error);
      };
      const stream = this.#open("Watch/Watch", fail, (bytes) => {
        events = 0;
        answer.read(bytes, each);
        if (answer.number(4) === 1) fail(new Error(`a watch was canceled: ${textOf(answer, 6)}`));
        if (events > 0) answers[answer.number(2) - 1]?.push(bytes);
        watches.arrived(events);
        created += answer.number(3);
        if (created === names.length) resolve(decode);
      });
      for (const [at, name] of names.entries()) {
        const options = [revision, 0, undefined, Number(hasPrevious), at + 1];
        stream.send([message(message(...rangeOf(name), ...options))]);
      }
    });
  }

  async grant(): Promise<string> {
    const id = randomInt(1, 2 ** 31);
    await this.#call("Lease/LeaseGrant", message(TTL_SECONDS, id));
    return `${id}`;
  }

  async renew(lease: string): Promise<void> {
    const answer = await new Promise<Uint8Array>((resolve, reject) => {
      this.#renewal = { resolve, reject };
      this.#renewals ??= this.#open(
        "Lease/LeaseKeepAlive",
        (error) => this.#renewal?.reject(error),
        (bytes) => this.#renewal?.resolve(bytes),
      );
      this.#renewals.send([message(Number(lease))]);
    });
    assert.equal(new Fields().read(answer).number(3), TTL_SECONDS, "a lease was not renewed");
  }

  revoke(lease: string): Promise<unknown> {
    return this.#call("Lease/LeaseRevoke", message(Number(lease)));
  }

  async lock(name: string, lease: string, work: () => Promise<void>): Promise<void> {
    const held = await this.#ask("Lock/Lock", message(name, Number(lease)));
    await work();
    await this.#call("Lock/Unlock", message(held.bytes(2)));
  }

  async revision(): Promise<number> {
    return revisionOf(await this.#ask("KV/Range", message(KEYS_START)));
  }

  compact(revision: number): Promise<unknown> {
    return this.#call("KV/Compact", message(revision));
  }

  async hash(): Promise<number> {
    return (await this.#ask("Maintenance/HashKV", message())).number(2);
  }

  backup(): Promise<number> {
    return new Promise((resolve, reject) => {
      const part = new Fields();
      let bytes = 0;
      const take = (answer: Uint8Array): void => {
        bytes += part.read(answer).number(3);
      };
      const stream = this.#open("Maintenance/Snapshot", reject, take, () => resolve(bytes));
      stream.send([message()]);
      stream.finish();
    });
  }

  close(): void {
    this.#connection.destroy();
    this.#bulk?.[Symbol.dispose]();
    keptBytes = 0;
  }

  async #readBulk(request: Uint8Array): Promise<Uint8Array> {
    this.#bulk ??= new BulkReader(this.#endpoint.etcdPort, BULK.answerBytes);
    let answer: Uint8Array = new Uint8Array();
    await this.#bulk.call("KV/Range", request, (bytes) => {
      const free = kept?.subarray(keptBytes, keptBytes + bytes.length);
      answer = free?.length === bytes.length ? free : new Uint8Array(bytes.length);
      answer.set(bytes);
      keptBytes += bytes.length;
      return true;
    });
    return answer;
  }

  #headOf(method: string): Uint8Array {
    const known = this.#heads.get(method);
    if (known !== undefined) return known;
    const { ca, token } = this.#endpoint;
    const path = `/${method.startsWith("Lock/") ? "v3lockpb" : "etcdserverpb"}.${method}`;
    const target = { authority: "bench", usesTls: ca !== undefined };
    const head = requestHead(target, path, token === undefined ? {} : { token });
    this.#heads.set(method, head);
    return head;
  }

  #call(method: string, request: Uint8Array): Promise<Uint8Array> {
    return unaryCall(this.#connection, this.#headOf(method), request, { answerBytesMax: Infinity });
  }

  async #ask(method: string, request: Uint8Array): Promise<Fields> {
    return new Fields().read(await this.#call(method, request));
  }

  #open(
    method: string,
    fail: (error: Error) => void,
    take: (bytes: Uint8Array) => void,
    succeed?: () => void,
  ): CallStream {
    const stream = this.#connection.open(this.#headOf(method)) ?? assert.fail("no connection");
    stream.listen({
      reserve: () => true,
      message: take,
      ended(trailers) {
        const status = statusIn(trailers);
        if (status?.code === 0 && succeed !== undefined) succeed();
        else fail(new Error(`${method} has ended: ${status?.message}`));
      },
      closed: () => fail(new Error(`${method} was closed`)),
    });
    return stream;
  }
}

function rangeRequest({ prefix, after, limit, revision, isNamesOnly = false }: Page): Uint8Array {
  return message(`${after}\0`, endOf(prefix), limit, revision, 0, 0, 0, Number(isNamesOnly));
}

function repeated(bytes: Uint8Array, wanted: number): Uint8Array[] {
  const [outer, found] = [new Fields(), [] as Uint8Array[]];
  outer.read(bytes, (field) => field === wanted && found.push(outer.bytes(field)));
  return found;
}

const [RECORD, EVENT] = [new Fields(), new Fields()];

function textOf(fields: Fields, field: number): string {
  const { buffer, byteOffset, length } = fields.bytes(field);
  return Buffer.from(buffer, byteOffset, length).toString("latin1");
}

function entryIn(bytes: Uint8Array, previous?: string): Entry {
  RECORD.read(bytes);
  return { key: textOf(RECORD, 1), value: textOf(RECORD, 5), revision: RECORD.number(3), previous };
}

function entriesIn(range: Uint8Array): Entry[] {
  return repeated(range, 2).map((bytes) => entryIn(bytes));
}

function eventIn(bytes: Uint8Array): Entry {
  EVENT.read(bytes);
  return entryIn(EVENT.bytes(2), EVENT.number(3) > 0 ? entryIn(EVENT.bytes(3)).value : undefined);
}
