/**
 * N350: a read gets a reader that notices what it touches, as a command gets a copy. So no kind of read, present or
 * future, shows a key that counts as deleted, or a lease, lock or history that the open deletion has half changed.
 */
import type { OpenDeletion } from "../../model/deletion.ts";
import {
  historyRevision,
  leaseId,
  placeLock,
  queueLock,
  recordKind,
  versionBounds,
} from "../../model/key-layout.ts";
import { commonPart, type KeyRange } from "../../model/key-range.ts";
import type { StateRange, StateReader, StateRecord, Tally } from "../../model/state-store.ts";
import { claimRange } from "../locks/lock-queue.ts";
import { checkKeyRow, checkKeyRows } from "./deletion-guard.ts";
import { checkLeasePassed, checkPassed, DeletionInTheWay, openDeletion } from "./open-deletion.ts";

/** Each of its methods may throw {@link DeletionInTheWay}, also for a deletion that has begun since it was made. */
export class GuardedReader implements StateReader {
  readonly unguarded: StateReader;

  constructor(base: StateReader) {
    this.unguarded = base;
  }

  get(key: Uint8Array, text?: string): Uint8Array | undefined {
    if (recordKind(key) !== "meta") this.#checkRow(key, openDeletion(this.unguarded));
    return this.unguarded.get(key, text);
  }

  getMany(
    keys: readonly Uint8Array[],
    texts: readonly string[],
  ): readonly (Uint8Array | undefined)[] {
    const base = this.unguarded;
    const deletion = openDeletion(base);
    if (deletion !== undefined) for (const key of keys) this.#checkRow(key, deletion);
    return base.getMany?.(keys, texts) ?? keys.map((key, at) => base.get(key, texts[at]));
  }

  scan(range: StateRange): readonly StateRecord[] {
    const base = this.unguarded;
    const deletion = openDeletion(base);
    if (deletion === undefined) return base.scan(range);
    checkKeyRows(base, deletion, range);
    const { rest } = deletion;
    if (commonPart(versionBounds(rest.from, rest.to), range))
      throw new DeletionInTheWay(deletion, rest);
    const rows = base.scan(range);
    for (const { key } of rows) this.#checkRow(key, deletion);
    return rows;
  }

  tally(range: StateRange): Tally | undefined {
    return openDeletion(this.unguarded) ? undefined : this.unguarded.tally?.(range);
  }

  scanValues(range: KeyRange, bytesMax: number): readonly Uint8Array[] | undefined {
    return openDeletion(this.unguarded) ? undefined : this.unguarded.scanValues?.(range, bytesMax);
  }

  #checkRow(key: Uint8Array, deletion: OpenDeletion | undefined): void {
    if (deletion === undefined) return;
    const base = this.unguarded;
    const kind = recordKind(key);
    if (kind === "data") checkKeyRow(deletion, key);
    else if (kind === "lease") checkLeasePassed(base, leaseId(key));
    else if (kind === "queue") checkPassed(base, claimRange(queueLock(key)));
    else if (kind === "place") checkPassed(base, claimRange(placeLock(key)));
    else if (kind === "events" && historyRevision(key) === deletion.revision)
      throw new DeletionInTheWay(deletion, deletion.rest);
  }
}
