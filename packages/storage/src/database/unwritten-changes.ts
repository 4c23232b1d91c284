/**
 * The changes that the database does not have yet, in the order of their keys. Keys are sorted when
 * the first scan needs them, into runs that are merged as in an LSM tree. So a scan costs little,
 * however many writes are waiting.
 */
import { assert, compareTexts, lowerBound } from "@caucus/base";
import type { StateChange } from "@caucus/kv";

/** A change that the database does not have yet. */
export interface Unwritten extends StateChange {
  /** Number of the write. A later write may have replaced this change. */
  readonly write: number;
}

/** The keys of consecutive writes, sorted. Those that were written since are skipped by a scan. */
interface Run {
  readonly texts: readonly string[];
  readonly lastWrite: number;
}

/** The keys of a run that a scan has not passed yet: [at, to). */
interface Cursor {
  readonly texts: readonly string[];
  readonly to: number;
  at: number;
}

export class UnwrittenChanges {
  /** The newest change of each key. */
  #newest: Map<string, Unwritten> = new Map();
  /** The keys of each write, as text. */
  readonly #writes: Map<number, string[]> = new Map();
  /** Oldest first. Apart from the parts of a large write, each is more than twice as long as the next. */
  readonly #runs: Run[] = [];
  /** The writes up to this one are in runs, or in the database. */
  #lastSorted = 0;
  #lastWrite = 0;

  /** `texts` are the keys of the changes. Returns the number of the write, for {@link written}. */
  add(texts: string[], changes: readonly StateChange[]): number {
    this.#lastWrite += 1;
    const write = this.#lastWrite;
    changes.forEach(({ key, value }, place) => {
      this.#newest.set(texts[place] as string, { key, value, write });
    });
    this.#writes.set(write, texts);
    return write;
  }

  /**
   * Adds a part of a write that is too large for one turn, and sorts it as a run of its own. Only for
   * the first write. Returns its number.
   */
  addPart(texts: readonly string[], changes: readonly StateChange[]): number {
    assert(this.#lastWrite <= 1, "only the first write can come in parts");
    const write = 1;
    this.#lastWrite = this.#lastSorted = write;
    changes.forEach(({ key, value }, place) => {
      this.#newest.set(texts[place] as string, { key, value, write });
    });
    const all = this.#writes.get(write) ?? [];
    for (const text of texts) all.push(text);
    this.#writes.set(write, all);
    this.#runs.push({ texts: texts.slice().sort(compareTexts), lastWrite: write });
    return write;
  }

  /** Forgets a write, because the database has it now. Call this in the order of the writes. */
  written(write: number): void {
    const texts = this.#writes.get(write) ?? [];
    this.#writes.delete(write);
    this.#lastSorted = Math.max(this.#lastSorted, write);
    while (this.#runs[0]?.lastWrite === write) this.#runs.shift();
    if (this.#writes.size === 0) {
      this.#newest = new Map();
      return;
    }
    for (const text of texts) {
      if (this.#newest.get(text)?.write === write) this.#newest.delete(text);
    }
  }

  get(key: string): Unwritten | undefined {
    return this.#newest.get(key);
  }

  /** Returns the changes of the keys in [from, to), in order, as the caller asks for them. */
  *between(from: string, to: string): Generator<readonly [string, Unwritten], undefined> {
    this.#sort();
    const cursors: Cursor[] = [];
    for (const { texts } of this.#runs) {
      // Most of the many runs of a large write lie elsewhere.
      if (texts.length === 0 || (texts[0] as string) >= to || (texts.at(-1) as string) < from)
        continue;
      const cursor = { texts, at: lowerBound(texts, from), to: lowerBound(texts, to) };
      if (cursor.at < cursor.to) cursors.push(cursor);
    }
    for (let text = takeLowest(cursors); text !== undefined; text = takeLowest(cursors)) {
      const unwritten = this.#newest.get(text);
      if (unwritten !== undefined) yield [text, unwritten];
    }
    return undefined;
  }

  #sort(): void {
    if (this.#lastSorted === this.#lastWrite) return;
    let texts: string[] = [];
    while (this.#lastSorted < this.#lastWrite) {
      for (const text of this.#writes.get(++this.#lastSorted) ?? []) texts.push(text);
    }
    for (let last = this.#runs.at(-1); last !== undefined; last = this.#runs.at(-1)) {
      if (last.texts.length > 2 * texts.length) break;
      texts = last.texts.concat(texts);
      this.#runs.pop();
    }
    this.#runs.push({ texts: texts.sort(compareTexts), lastWrite: this.#lastWrite });
  }
}

/** Returns the lowest key of all cursors, and moves each one that has it past it. */
function takeLowest(cursors: readonly Cursor[]): string | undefined {
  let lowest: string | undefined;
  for (const { at, texts, to } of cursors) {
    const text = at < to ? texts[at] : undefined;
    if (text !== undefined && (lowest === undefined || text < lowest)) lowest = text;
  }
  if (lowest === undefined) return undefined;
  for (const cursor of cursors) {
    while (cursor.at < cursor.to && cursor.texts[cursor.at] === lowest) cursor.at += 1;
  }
  return lowest;
}
