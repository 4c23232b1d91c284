/** K62: limits what one transaction costs, and remembers why it is refused. */

import { COMMAND_BYTES_MAX } from "../../model/command.ts";
import { compareBytes, type KeyRange, type KeySelection } from "../../model/key-range.ts";
import type { KeyRecord } from "../../model/record.ts";
import type { RefusedResult } from "../../model/result.ts";
import { STATE_LEVEL } from "../../model/state-level.ts";
import { type Reach, reachAt } from "../keys/reach.ts";

/** Maximum size of the records that one transaction may look at. */
const READ_BYTES_MAX: number = 256 * 1024 * 1024;
/** What a record counts in the size of the result, apart from its key and value. */
const RECORD_BYTES = 64;
/** Passing fewer deleted keys costs less than another scan. */
const SKIPPED_KEYS_MIN = 2;

/** Each method returns false if the transaction can't go on. */
export class TxnLimits {
  readonly #reach: Reach;
  readonly #keptBytesMax: number;
  #keys = 0;
  #keyBytes = 0;
  #readBytes = 0;
  #keptBytes = 0;
  #resultBytes = 0;
  readonly #deleted: { readonly range: KeyRange; readonly count: number }[] = [];
  /** Why the transaction can't be executed. Its results are meaningless then. */
  refusal: RefusedResult | undefined;

  constructor(level: number) {
    this.#reach = reachAt(level);
    this.#keptBytesMax = level < STATE_LEVEL.limitedReach ? Infinity : COMMAND_BYTES_MAX;
  }

  /** Only the first reason counts. Sessions store it, so the texts must never change (K4). */
  refuse(reason: RefusedResult["reason"], message: string): false {
    this.refusal ??= { kind: "refused", reason, message };
    return false;
  }

  /** Counts a key that the transaction looks at, and the size of what it reads of its record. */
  look(key: Uint8Array, bytes: number): boolean {
    this.#keyBytes += key.length;
    if (this.#keyBytes <= this.#reach.keyBytes)
      return this.#count(1, bytes > this.#reach.unheldRecordBytes ? bytes : 0);
    const message = `the keys in the ranges must have at most ${this.#reach.keyBytes} bytes together; nothing was executed`;
    return this.refuse("too-many-keys", message);
  }

  /** Counts keys of which the transaction needs only the number. */
  pass(keys: number): boolean {
    return this.#count(keys, 0);
  }

  #count(keys: number, bytes: number): boolean {
    this.#keys += keys;
    this.#readBytes += bytes;
    if (this.#keys > this.#reach.rangeKeys) {
      const message = `the ranges must hold at most ${this.#reach.rangeKeys} keys together; nothing was executed`;
      return this.refuse("too-many-keys", message);
    }
    if (this.#readBytes <= READ_BYTES_MAX) return true;
    const message = `the ranges must hold at most ${READ_BYTES_MAX} bytes together; nothing was executed`;
    return this.refuse("too-many-keys", message);
  }

  /** K112: counts a value that a put keeps. It is written again, though the command does not hold it. */
  keep(value: Uint8Array): boolean {
    this.#keptBytes += value.length;
    if (this.#keptBytes <= this.#keptBytesMax) return true;
    const message = `the values that puts keep must have at most ${this.#keptBytesMax} bytes together; nothing was executed`;
    return this.refuse("too-many-keys", message);
  }

  /** Counts a record of the result. */
  answer(key: Uint8Array, record: KeyRecord): boolean {
    return this.answerAll(1, key.length + record.value.length);
  }

  /** Counts records of the result, whose keys and values have `bytes` together. */
  answerAll(records: number, bytes: number): boolean {
    this.#resultBytes += RECORD_BYTES * records + bytes;
    if (this.#resultBytes <= COMMAND_BYTES_MAX) return true;
    const message = `the result must have at most ${COMMAND_BYTES_MAX} bytes; nothing was executed`;
    return this.refuse("too-many-keys", message);
  }

  /** Remembers that a range was deleted, because later ranges have to pass its keys. */
  addDeleted(range: KeyRange, count: number): void {
    this.#deleted.push({ range, count });
  }

  /** The parts of a range that were not deleted, in order. No put may be in the others. */
  undeleted(whole: KeyRange): readonly KeyRange[] {
    let parts: readonly KeyRange[] = [whole];
    for (const { count, range } of this.#deleted) {
      if (count < SKIPPED_KEYS_MIN) continue;
      parts = parts.flatMap((part) => (overlap(part, range) ? around(part, range) : [part]));
    }
    return parts;
  }

  /** Counts the deleted keys that a range has to pass. */
  passDeleted(keys: KeySelection): boolean {
    if ("key" in keys) return true;
    let passed = 0;
    for (const { count, range } of this.#deleted) if (overlap(range, keys)) passed += count;
    return this.#count(passed, 0);
  }
}

/** What a record counts in the size of a result, which may have COMMAND_BYTES_MAX. */
export function answerBytes(key: Uint8Array, record: KeyRecord): number {
  return RECORD_BYTES + key.length + record.value.length;
}

function around({ from, to }: KeyRange, hole: KeyRange): readonly KeyRange[] {
  const before = { from, to: hole.from };
  const parts = hole.to === undefined ? [before] : [before, { from: hole.to, to }];
  return parts.filter((part) => isBelow(part.from, part.to));
}

function overlap(a: KeyRange, b: KeyRange): boolean {
  return isBelow(a.from, b.to) && isBelow(b.from, a.to);
}

function isBelow(from: Uint8Array, to: Uint8Array | undefined): boolean {
  return to === undefined || compareBytes(from, to) < 0;
}
