import assert from "node:assert/strict";
import { eventually } from "@caucus/base/testing";
import type { NodeProcess, WatchMessageBody } from "@caucus/cli/testing";
import { type SentEvent, SentEventReader } from "@caucus/http/testing";
import { type Told, WatchCheck, type WatchFilter } from "./watch-check.ts";
import type { WrittenHistory } from "./written-history.ts";

/** After this many revisions, the watch moves to another node, even if its node is well. */
const MOVE_EVERY = 1_000;

/** Only a revision of more bytes may come in parts. */
const MESSAGE_BYTES = 1_024 * 1_024;

export interface MovingWatchOptions {
  /** With only one node, the watch keeps its connection for as long as it can. */
  readonly nodes: readonly NodeProcess[];
  readonly filter: WatchFilter;
  /** The first revision to ask for. */
  readonly from: number;
}

/**
 * Watches at one node after another, and goes on where it stopped. If its past is compacted, it goes
 * on at the oldest revision. An event may come before the answer to its write, so what the watch is
 * told waits until the history knows of it.
 */
export class MovingWatch {
  readonly options: MovingWatchOptions;
  /** How many of its connections have told it anything, and how many revisions came in parts. */
  readonly counts = { connections: 0, split: 0 };
  readonly #history: WrittenHistory;
  readonly #check: WatchCheck;
  readonly #done: Promise<void>;
  readonly #ending = new AbortController();
  readonly #unchecked: Told[] = [];
  /** The messages of a revision that is not complete yet. */
  #parts: WatchMessageBody[] = [];
  #failure: unknown;
  #next: number;

  constructor(history: WrittenHistory, options: MovingWatchOptions) {
    this.options = options;
    this.#history = history;
    this.#check = new WatchCheck(history, options.filter, options.from);
    this.#next = options.from;
    this.#done = this.#run().catch((error: unknown) => {
      this.#failure = error;
    });
  }

  /** The revision at which the watch would go on. */
  get next(): number {
    return this.#next;
  }

  /** Checks what has come so far, and says how much that was. Throws if a promise was broken. */
  check(): WatchCheck["counts"] {
    assert.ifError(this.#failure);
    const end = this.#unchecked.findIndex(({ revision }) => revision > this.#history.known);
    for (const told of this.#unchecked.splice(0, end === -1 ? Infinity : end))
      this.#check.take(told);
    return this.#check.counts;
  }

  /** Waits until the watch has been told of `revision`, and checks everything up to there. */
  async reach(revision: number): Promise<WatchCheck["counts"]> {
    const isOver = (): boolean => this.#next > revision || this.#failure !== undefined;
    await eventually(`a watch reaches revision ${revision}`, isOver);
    const told = this.#next - 1;
    await eventually(`revision ${told} is acknowledged`, () => this.#history.known >= told);
    return this.check();
  }

  async end(): Promise<void> {
    this.#ending.abort();
    await this.#done;
  }

  async #run(): Promise<void> {
    const { nodes } = this.options;
    for (let attempt = 0; !this.#ending.signal.aborted; attempt++) {
      await this.#watch(nodes[attempt % nodes.length] as NodeProcess);
    }
  }

  async #watch({ apiAddress }: NodeProcess): Promise<void> {
    const { filter, from, nodes } = this.options;
    // Every other time, the watch comes back as browsers do: with its first URL and the last id.
    const isBrowser = this.counts.connections % 2 === 1;
    const query = new URLSearchParams({ ...filter, revision: `${isBrowser ? from : this.#next}` });
    const headers = isBrowser ? { "last-event-id": `${this.#next - 1}` } : {};
    const url = `http://${apiAddress}/api/watch?${query}`;
    const last = nodes.length > 1 ? this.#next + MOVE_EVERY : Infinity;
    const reader = new SentEventReader();
    let messages = 0;
    this.#parts = [];
    for await (const text of textsOf(url, { headers, signal: this.#ending.signal })) {
      for (const event of reader.read(text)) {
        if (messages++ === 0) this.counts.connections++;
        this.#take(event);
      }
      if (this.#next >= last) return;
    }
  }

  #take({ data, id, name }: SentEvent): void {
    if (name === "compacted") {
      const revision = data["oldest_revision"] as number;
      this.#unchecked.push({ kind: "compacted", revision });
      this.#next = revision;
    } else if (name === "mark") {
      this.#complete({ kind: "mark", revision: data["revision"] as number }, id);
    } else if (name === "") this.#takePart(data as WatchMessageBody, id);
  }

  #takePart(part: WatchMessageBody, id: string | undefined): void {
    const { more, revision } = part;
    const parts = this.#parts;
    parts.push(part);
    assert.equal(revision, parts[0]?.revision, "a revision was not completed");
    if (more) {
      assert.equal(id, undefined, `an early part of revision ${revision} has an id`);
      return;
    }
    if (parts.length > 1) {
      assert.ok(
        JSON.stringify(parts).length > MESSAGE_BYTES,
        `small revision ${revision} in parts`,
      );
      this.counts.split++;
    }
    this.#parts = [];
    this.#complete({ kind: "events", revision, events: parts.flatMap(({ events }) => events) }, id);
  }

  #complete(told: Told, id: string | undefined): void {
    assert.equal(id, `${told.revision}`);
    this.#unchecked.push(told);
    this.#next = Math.max(this.#next, told.revision + 1);
  }
}

/** What a server sends until the connection ends, for whatever reason. */
async function* textsOf(url: string, request: RequestInit): AsyncGenerator<string> {
  const decoder = new TextDecoder();
  try {
    const { body } = await fetch(url, request);
    for await (const bytes of body ?? []) yield decoder.decode(bytes, { stream: true });
  } catch {
    // The node was killed, or the watch has ended.
  }
}
