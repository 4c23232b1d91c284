import assert from "node:assert/strict";
import { times } from "../etcd-client/checked-calls.ts";
import type { Page, Pair } from "./drivers/driver.ts";
import type { Draw, Input } from "./input.ts";

export const KEYS_START = "bench-";
const TEXT_BYTES: number = 1_024 * 1_024;

interface Write {
  readonly began: number;
  ended: number;
}

/** Moments of {@link KeySet.now}, between which a read has taken effect. */
export type During = readonly [began: number, ended: number];

/**
 * The keys of one feature, in a folder for each page. It remembers every write, and so can tell whether
 * a read was right, also beside writers. A value begins with the moment of its write.
 */
export class KeySet {
  readonly prefix: string;
  readonly length: number;
  readonly pages: number;
  readonly #page: number;
  readonly #bytes: number;
  readonly #text: string;
  readonly #names: readonly string[];
  readonly #shuffled: readonly number[];
  readonly #writes: readonly Write[][];
  #clock = 0;
  #taken = 0;

  constructor(name: string, length: number, { bytes, page }: Input, draw: Draw) {
    this.#text = draw.bytes(0.75 * TEXT_BYTES + bytes).toString("base64url");
    this.prefix = `${KEYS_START}${draw.bytes(3).toString("hex")}-${name}/`;
    [this.length, this.pages] = [length, Math.ceil(length / page)];
    [this.#page, this.#bytes] = [page, bytes];
    const ranks = draw.fractions(length);
    this.#names = ranks.map((rank, at) => {
      const ending = this.#text.slice(at, at + 1 + Math.floor(24 * rank));
      return `${this.folder(Math.floor(at / page))}${`${at}`.padStart(7, "0")}-${ending}`;
    });
    const order = draw.fractions(length);
    this.#shuffled = times(length, (at) => at).sort((a, b) => (order[a] ?? 0) - (order[b] ?? 0));
    this.#writes = times(length, () => []);
  }

  now(): number {
    return ++this.#clock;
  }

  name(at: number): string {
    return this.#names[at] as string;
  }

  folder(page: number): string {
    return `${this.prefix}${`${page}`.padStart(6, "0")}/`;
  }

  page(number: number): Page {
    const after = this.#names[number * this.#page - 1] ?? this.prefix;
    return { prefix: this.prefix, after, limit: this.#page, folder: this.folder(number) };
  }

  /** The number of the next key in a drawn order, which starts over after the last. */
  next(): number {
    return this.#shuffled[this.#taken++ % this.length] as number;
  }

  nextPage(): number {
    return Math.floor(this.next() / this.#page);
  }

  /** Has `send` write new values to these keys. */
  async write<Result>(
    keys: readonly number[],
    send: (pairs: [Pair, ...Pair[]]) => Promise<Result>,
  ): Promise<Result> {
    const write = { began: this.now(), ended: Infinity };
    for (const at of keys) this.#writes[at]?.push(write);
    const result = await send(keys.map((at) => this.#pairOf(at, write)) as [Pair, ...Pair[]]);
    write.ended = this.now();
    return result;
  }

  /** Every value that the key was given from this moment on. */
  written(at: number, since: number): Pair[] {
    const writes = this.#writes[at]?.filter(({ began }) => began >= since) ?? [];
    return writes.map((write) => this.#pairOf(at, write));
  }

  checkPage(found: readonly Pair[], page: number, during: During | "names"): void {
    const first = page * this.#page;
    this.check(found, during, first, Math.min(this.#page, this.length - first));
  }

  /** These must be the keys from `first` on, each with a value that it had at some moment `during`. */
  check(
    found: readonly (Pair | undefined)[],
    during: During | "names",
    first = 0,
    length: number = this.length,
  ): void {
    assert.equal(found.length, length, `an answer has ${found.length} keys, not ${length}`);
    for (const [place, pair] of found.entries()) {
      const at = first + place;
      if (pair?.key !== this.name(at)) assert.fail(`got ${pair?.key}, not ${this.name(at)}`);
      if (during !== "names" && !this.#hadValue(at, pair.value, during))
        assert.fail(`${pair.key} has a wrong value, which begins ${pair.value.slice(0, 20)}`);
    }
  }

  #hadValue(at: number, value: string, [began, ended]: During): boolean {
    const [writes = [], moment] = [this.#writes[at], Number.parseInt(value, 10)];
    const write = writes.find((each) => each.began === moment);
    if (write === undefined || write.began > ended) return false;
    const isReplaced = writes.some((later) => later.began > write.ended && later.ended < began);
    return !isReplaced && value === this.#pairOf(at, write).value;
  }

  #pairOf(at: number, { began }: Write): Pair {
    const [head, start] = [`${began}-`, (7_919 * began + 104_729 * at) % TEXT_BYTES];
    const rest = this.#text.slice(start, start + Math.max(0, this.#bytes - head.length));
    return { key: this.name(at), value: head + rest };
  }
}
