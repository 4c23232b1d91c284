import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { eventually } from "@caucus/base/testing";
import { list, numbered, type Pair, put } from "../etcd-client/checked-calls.ts";
import { KvClient } from "../etcd-client/kv-client.ts";

const PAUSE_MS = 10;
const WRITE_TIMEOUT_MS = 300_000;

/** Puts one new key after another, and turns to the next member after an error. */
export class SteadyWriter implements Disposable {
  readonly #acknowledged: Pair[] = [];
  #lastMs: number = performance.now();
  #longestGapMs = 0;
  #isStopped = false;

  constructor(ports: readonly number[]) {
    void this.#write(ports);
  }

  nextWrite(): Promise<Pair> {
    const known = this.#acknowledged.length;
    return eventually(
      "a write succeeds",
      () => this.#acknowledged[known] ?? false,
      WRITE_TIMEOUT_MS,
    );
  }

  /** The longest time without an acknowledgement since the last call. */
  takeGapMs(): number {
    const ms = Math.max(this.#longestGapMs, performance.now() - this.#lastMs);
    this.#longestGapMs = 0;
    return ms;
  }

  async check(port: number): Promise<void> {
    using client = new KvClient(port);
    const expected = [...this.#acknowledged];
    // A put that has failed may be there too.
    const found = new Map((await list(client, "/steady/")).map((pair) => [pair.key, pair]));
    for (const pair of expected) assert.deepEqual(found.get(pair.key), pair);
  }

  [Symbol.dispose](): void {
    this.#isStopped = true;
  }

  async #write(ports: readonly number[]): Promise<void> {
    for (let [member, sent] = [0, 0]; !this.#isStopped; member++) {
      using client = new KvClient(ports[member % ports.length] as number);
      while (!this.#isStopped) {
        await sleep(PAUSE_MS);
        const key = numbered("/steady/", sent++);
        const pair = await put(client, key, key).catch(() => undefined);
        if (pair === undefined) break;
        this.#acknowledged.push(pair);
        this.#longestGapMs = this.takeGapMs();
        this.#lastMs = performance.now();
      }
    }
  }
}
