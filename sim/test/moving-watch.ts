import assert from "node:assert/strict";
import { type SentEvent, SentEventReader } from "@caucus/base";
import type { NodeProcess, ProcessCluster } from "@caucus/cli/testing";

/** After this many messages, the watch moves to another node, even if its node is well. */
const MOVE_EVERY = 1_000;

interface Message {
  readonly revision: number;
  /** Only messages with events have them. */
  readonly events?: readonly unknown[];
  readonly more?: boolean;
}

/**
 * Watches all keys at one node after another, while every revision has exactly one event. So each
 * revision must come once and in order, and no mark may come before the events up to it.
 */
export class MovingWatch {
  readonly #cluster: ProcessCluster;
  readonly #done: Promise<void>;
  readonly #ending = new AbortController();
  #failure: unknown;
  #moves = 0;
  #next: number;

  /** `from` is the first revision to expect. */
  constructor(cluster: ProcessCluster, from: number) {
    this.#cluster = cluster;
    this.#next = from;
    this.#done = this.#run().catch((error: unknown) => {
      this.#failure = error;
    });
  }

  /** The latest revision that has come. Throws if anything was missing, repeated or out of order. */
  get latest(): number {
    assert.ifError(this.#failure);
    return this.#next - 1;
  }

  /** How often the watch began anew. */
  get moves(): number {
    return this.#moves;
  }

  async end(): Promise<void> {
    this.#ending.abort();
    await this.#done;
  }

  async #run(): Promise<void> {
    while (!this.#ending.signal.aborted) {
      const { running } = this.#cluster;
      const node = running[this.#moves++ % running.length];
      if (node !== undefined) await this.#watch(node);
    }
  }

  async #watch({ apiAddress }: NodeProcess): Promise<void> {
    const url = `http://${apiAddress}/api/watch?revision=${this.#next}`;
    const moving = new AbortController();
    const signal = AbortSignal.any([this.#ending.signal, moving.signal]);
    const last = this.#next + MOVE_EVERY;
    const reader = new SentEventReader();
    const decoder = new TextDecoder();
    for await (const bytes of bytesOf(url, signal)) {
      const text = decoder.decode(bytes, { stream: true });
      for (const event of reader.read(text)) this.#take(event);
      if (this.#next >= last) moving.abort();
    }
  }

  #take({ data, name }: SentEvent): void {
    assert.notEqual(name, "compacted");
    const { events, more, revision } = data as unknown as Message;
    if (name === "mark") assert.ok(revision < this.#next, `mark ${revision} before ${this.#next}`);
    if (name !== "") return;
    assert.deepEqual([revision, events?.length, more], [this.#next, 1, false]);
    this.#next++;
  }
}

/** What a server sends until the connection ends, for whatever reason. */
async function* bytesOf(url: string, signal: AbortSignal): AsyncGenerator<Uint8Array> {
  try {
    const { body } = await fetch(url, { signal });
    for await (const bytes of body ?? []) yield bytes as Uint8Array;
  } catch {
    // The node was killed, or the watch moves on.
  }
}
