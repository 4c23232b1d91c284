/**
 * Estimates the disk space that a deletion takes before it frees any. Entries are refused by these
 * numbers, so they can change only with the state level.
 */
import type { RefusedResult } from "../../model/result.ts";

/** So many keys can always be deleted: locks must be released on a full disk too. */
export const UNMETERED_KEYS = 8;

/** What an event, a tombstone or a row of the history takes besides its key and record. */
const ROW_BYTES = 8;
/** RocksDB stores a row twice for a while, and LMDB may fill only half of a page. */
const COPIES_FACTOR = 2;
/** Without values, the rows are sorted keys, which RocksDB's second copy compresses well. */
const EVENTS_FACTOR = 1.25;

/** Sessions store the refusal, and clients read its number, so the text must never change (K4). */
const NO_SPACE = "the disks have too little space for the history of this deletion";

export class SpaceMeter {
  /** If not, the entry must compact the history at its own revision. */
  readonly copiesValues: boolean;
  keys = 0;
  bytes = 0;
  readonly #bytesMax: number;
  #fittingKeys = 0;

  constructor(bytesMax: number, copiesValues: boolean) {
    this.#bytesMax = bytesMax;
    this.copiesValues = copiesValues;
  }

  get isExceeded(): boolean {
    return this.#fittingKeys < this.keys;
  }

  /** Its reason is one that members of all versions can decode. */
  get refusal(): RefusedResult {
    const message = `${NO_SPACE}: delete at most ${this.#fittingKeys} keys at once, and compact the history in between; nothing was deleted`;
    return { kind: "refused", reason: "quota", message };
  }

  /** Counts a key's event and tombstone, that of its attachment to a lease, and the copies of its record. */
  count(key: Uint8Array, isAttached: boolean, copiedBytes: number): void {
    const rows = 2 + Number(isAttached) + Math.sign(copiedBytes);
    const factor = this.copiesValues ? COPIES_FACTOR : EVENTS_FACTOR;
    this.bytes += Math.ceil(factor * (rows * (key.length + ROW_BYTES) + copiedBytes));
    this.keys++;
    if (this.bytes <= this.#bytesMax || this.keys <= UNMETERED_KEYS) this.#fittingKeys = this.keys;
  }
}

export function isSpaceRefusal({ message, reason }: RefusedResult): boolean {
  return reason === "quota" && message.startsWith(NO_SPACE);
}
