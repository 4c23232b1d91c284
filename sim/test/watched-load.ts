import assert from "node:assert/strict";
import { eventually } from "@caucus/base/testing";
import { ask, type NodeProcess, type TxnAnswerBody } from "@caucus/cli/testing";
import type { Change, WrittenHistory } from "./written-history.ts";

const WRITERS = 16;
/** Keys are `0/0` to `9/99`. */
const GROUPS = 10;
const KEYS_PER_GROUP = 100;
/** Three such values do not fit into one message of a watch. */
const LARGE_VALUE_BYTES = 400_000;
const LARGE_EVERY = 5_000;

/**
 * Sends transactions until it is ended. Each one is repeated in a session until it is answered, so
 * the history learns of every revision, whatever happens to the nodes.
 */
export class WatchedLoad {
  acknowledged = 0;
  readonly #nodes: readonly NodeProcess[];
  readonly #history: WrittenHistory;
  readonly #done: Promise<unknown>;
  #begun = 0;
  #failure: unknown;
  #isOver = false;

  constructor(nodes: readonly NodeProcess[], history: WrittenHistory) {
    this.#nodes = nodes;
    this.#history = history;
    const writers = Array.from({ length: WRITERS }, (_, number) => this.#write(number));
    this.#done = Promise.all(writers).catch((error: unknown) => {
      this.#failure = error;
    });
  }

  /** Resolves once `count` more writes are acknowledged. */
  async progress(count: number): Promise<void> {
    const wanted = this.acknowledged + count;
    const isOver = (): boolean => this.acknowledged >= wanted || this.#failure !== undefined;
    await eventually(`${count} more writes`, isOver, 120_000);
    assert.ifError(this.#failure);
  }

  /** Resolves once every write that has begun is answered. */
  async end(): Promise<void> {
    this.#isOver = true;
    await this.#done;
    assert.ifError(this.#failure);
  }

  async #write(number: number): Promise<void> {
    let place = number;
    const send = (path: string, json: object): Promise<unknown> =>
      eventually(`an answer to ${path}`, async () => {
        const node = this.#nodes[place % this.#nodes.length] as NodeProcess;
        const answer = await ask(node, path, { json, limitMs: 4_000 }).catch(() => undefined);
        if (answer?.status !== 200) place++;
        assert.equal(answer?.status, 200, JSON.stringify(answer?.body));
        return answer.body;
      });
    const { session } = (await send("/api/sessions", {})) as { readonly session: number };
    for (let sequence = 1; !this.#isOver; sequence++) {
      const success = changesOf(++this.#begun);
      const path = `/api/txn?session=${session}&sequence=${sequence}`;
      const { results, revision } = (await send(path, { success })) as TxnAnswerBody;
      // A deletion of nothing makes no revision.
      if (results.every(({ count }) => count === 0)) continue;
      this.#history.acknowledge(revision, success);
      this.acknowledged++;
    }
  }
}

/** Each change of a transaction has a group of its own, because no key may be written twice. */
function changesOf(number: number): readonly Change[] {
  const group = (offset: number): string => `${(number + offset) % GROUPS}/`;
  const key = (offset: number): string =>
    group(offset) + (Math.floor(number / (GROUPS + offset)) % KEYS_PER_GROUP);
  const put = (offset: number, bytes = 0): Change => {
    return { op: "put", key: key(offset), value: `${number}.${offset}`.padEnd(bytes, "-") };
  };
  if (number % LARGE_EVERY === 0) return [0, 1, 2].map((offset) => put(offset, LARGE_VALUE_BYTES));
  if (number % 101 === 0) return [put(0), { op: "delete", prefix: `${group(1)}1` }];
  if (number % 7 === 0) return [{ op: "delete", key: key(3) }];
  if (number % 3 === 0) return [put(2), { op: "delete", key: key(1) }, put(0)];
  return [put(0)];
}
