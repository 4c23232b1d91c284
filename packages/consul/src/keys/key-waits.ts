/** H152: how a blocking query on keys learns whether its answer has changed since its index. */

import { latin1 } from "@caucus/base";
import type { RowPage } from "@caucus/node";
import { hasChanged, PagedList, waitForChange } from "@caucus/server";
import type { ConsulCall } from "../calls/routes.ts";
import { BEYOND_WAIT_MS, waitAsAsked } from "../calls/waiting.ts";
import { CONSUL_NAMES } from "./list-formats.ts";
import type { ReadableKeys } from "./readable-keys.ts";

/** Beyond this many characters of ranges, the answers that were asked for longest ago are forgotten. */
const REMEMBERED_LENGTH_MAX = 2_000_000;

/** What a read has found in its range. */
export interface Found {
  readonly revision: number;
  /** The number of keys, and the latest revision of any. Both are unknown before a list is streamed. */
  readonly count?: number;
  readonly newest?: number;
  /** Whether both leave out keys inside of folders. */
  readonly hasSkipped?: boolean;
}

export class KeyWaits {
  /** The number of keys in each answer, by its range and its index. */
  readonly #counts = new Map<string, number>();
  #length = 0;

  /**
   * The index of an answer. The store's revision also rises with other keys, which would look like a
   * change. So after a wait that saw none, an answer keeps the index of the query, if it is still the same.
   */
  async indexOf(
    call: ConsulCall,
    keys: ReadableKeys,
    found: Found,
    isQuiet: boolean,
  ): Promise<number> {
    const { newest = 0, revision: until } = found;
    const count = found.hasSkipped === true ? undefined : found.count;
    const { index: after } = call.query.blocking();
    const known =
      isQuiet && count !== undefined ? this.#counts.get(nameOf(keys, after)) : undefined;
    const isSame =
      known === undefined
        ? isQuiet && !(await hasChanged(keys, keys.range, { after, until }))
        : known === count && newest <= after;
    const index = isSame ? after : until;
    if (count !== undefined) this.answered(keys, index, count);
    return index;
  }

  /** Notes that the range had `count` keys at the revision `index`. */
  answered(keys: ReadableKeys, index: number, count: number): void {
    const name = nameOf(keys, index);
    if (!this.#counts.delete(name)) this.#length += name.length;
    this.#counts.set(name, count);
    for (const oldest of this.#counts.keys()) {
      if (this.#length <= REMEMBERED_LENGTH_MAX) break;
      this.#counts.delete(oldest);
      this.#length -= oldest.length;
    }
  }

  /** Waits as the query asks. Resolves with false if no key of the range has changed after `index`. */
  async changes(call: ConsulCall, keys: ReadableKeys, index: number): Promise<boolean> {
    const { keyValues } = call.request.caller;
    const { oldestRevision } = await keyValues.history({ consistency: "local" });
    const since = index < oldestRevision ? await this.#sameUntil(keys, index) : index;
    return since === undefined || (await this.changesAfter(call, keys, since));
  }

  /** Like `changes`, for a revision that the history still has. */
  changesAfter(call: ConsulCall, keys: ReadableKeys, revision: number): Promise<boolean> {
    const wait = (signal: AbortSignal): Promise<void> =>
      waitForChange(keys, keys.range, { revision, signal, waitMs: BEYOND_WAIT_MS });
    return waitAsAsked(call, wait, keys.filter !== "");
  }

  /**
   * For an index that is compacted. The range is unchanged if no key is newer than the index, and none
   * is missing. Returns the revision at which that holds; undefined if it does not, or is not known.
   */
  async #sameUntil(keys: ReadableKeys, index: number): Promise<number | undefined> {
    const count = this.#counts.get(nameOf(keys, index));
    if (count === undefined) return undefined;
    this.answered(keys, index, count);
    const list = new PagedList<RowPage>({
      keyValues: keys,
      range: keys.range,
      options: { consistency: "local", keysOnly: true },
      encoding: CONSUL_NAMES,
    });
    while (!list.isDone) if ((await list.page()).newest > index) return undefined;
    return list.keys === count ? list.revision : undefined;
  }
}

function nameOf({ filter, range: { from, to } }: ReadableKeys, index: number): string {
  return `${index} ${filter} ${from.length} ${latin1(from)}${to === undefined ? "" : latin1(to)}`;
}
