/** H152: how a blocking query on keys learns whether its answer has changed since its index. */

import { LIST_LIMIT_MAX } from "@caucus/api";
import { latin1 } from "@caucus/base";
import type { KeyRange, KeyValues } from "@caucus/node";
import { waitForChange } from "@caucus/server";
import { KeyList } from "@caucus/server/internal";
import type { ConsulCall } from "../calls/routes.ts";
import { BEYOND_WAIT_MS, waitWithin } from "../calls/waiting.ts";

/** Beyond this many characters of ranges, the answers that were asked for longest ago are forgotten. */
const REMEMBERED_LENGTH_MAX = 2_000_000;

export class KeyWaits {
  readonly #stopping: AbortSignal;
  /** The number of keys in each answer, by its range and its index. */
  readonly #counts = new Map<string, number>();
  #length = 0;

  constructor(stopping: AbortSignal) {
    this.#stopping = stopping;
  }

  /** Notes that the range had `count` keys at the revision `index`. */
  answered(range: KeyRange, index: number, count: number): void {
    const name = nameOf(range, index);
    if (!this.#counts.delete(name)) this.#length += name.length;
    this.#counts.set(name, count);
    for (const oldest of this.#counts.keys()) {
      if (this.#length <= REMEMBERED_LENGTH_MAX) break;
      this.#counts.delete(oldest);
      this.#length -= oldest.length;
    }
  }

  /** Waits as the query asks. Resolves with false if no key of the range has changed after `index`. */
  async changes(call: ConsulCall, range: KeyRange, index: number): Promise<boolean> {
    const { keyValues } = call.request.caller;
    const { oldestRevision } = await keyValues.history({ consistency: "local" });
    const since = index < oldestRevision ? await this.#sameUntil(keyValues, range, index) : index;
    return since === undefined || (await this.changesAfter(call, range, since));
  }

  /** Like `changes`, for a revision that the history still has. */
  changesAfter(call: ConsulCall, range: KeyRange, revision: number): Promise<boolean> {
    const { query, reply, request } = call;
    return waitWithin(reply, this.#stopping, query.blocking().waitMs, (signal) =>
      waitForChange(request.caller.keyValues, range, { revision, signal, waitMs: BEYOND_WAIT_MS }),
    );
  }

  /**
   * For an index that is compacted. The range is unchanged if no key is newer than the index, and none
   * is missing. Returns the revision at which that holds; undefined if it does not, or is not known.
   */
  async #sameUntil(keys: KeyValues, range: KeyRange, index: number): Promise<number | undefined> {
    const count = this.#counts.get(nameOf(range, index));
    if (count === undefined) return undefined;
    this.answered(range, index, count);
    const list = new KeyList(keys, range, { consistency: "local", keysOnly: true });
    let found = 0;
    for await (const page of list.pages(await list.first(LIST_LIMIT_MAX))) {
      if (page.some(({ record }) => record.modRevision > index)) return undefined;
      found += page.length;
    }
    return found === count ? list.revision : undefined;
  }
}

function nameOf({ from, to }: KeyRange, index: number): string {
  return `${index} ${from.length} ${latin1(from)}${to === undefined ? "" : latin1(to)}`;
}
