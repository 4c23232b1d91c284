/**
 * The changes that the database does not have yet, in the order of their keys. Each write sorts its
 * keys once, when the first scan needs them, so a scan costs little however much is waiting.
 */
import { compareTexts, lowerBound } from "@caucus/base";
import type { StateChange } from "@caucus/kv";

/** A change that the database does not have yet. */
export interface Unwritten extends StateChange {
  /** Number of the write. A later write may have replaced this change. */
  readonly write: number;
}

interface UnwrittenWrite {
  /** Keys as text. */
  readonly texts: string[];
  isSorted: boolean;
}

/** A part of the sorted keys of one write: [at, to). */
interface Run {
  readonly texts: readonly string[];
  readonly to: number;
  at: number;
}

export class UnwrittenChanges {
  /** The newest change of each key. */
  #newest: Map<string, Unwritten> = new Map();
  readonly #writes: Map<number, UnwrittenWrite> = new Map();
  #lastWrite = 0;

  /**
   * Takes over `texts`, the keys of the changes. Returns the number of the write, for
   * {@link written}.
   */
  add(texts: string[], changes: readonly StateChange[]): number {
    this.#lastWrite += 1;
    const write = this.#lastWrite;
    changes.forEach(({ key, value }, place) => {
      this.#newest.set(texts[place] as string, { key, value, write });
    });
    this.#writes.set(write, { texts, isSorted: false });
    return write;
  }

  /** Forgets a write, because the database has it now. */
  written(write: number): void {
    const texts = this.#writes.get(write)?.texts ?? [];
    this.#writes.delete(write);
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
    const runs: Run[] = [];
    for (const write of this.#writes.values()) {
      if (!write.isSorted) write.texts.sort(compareTexts);
      write.isSorted = true;
      const { texts } = write;
      const run = { texts, at: lowerBound(texts, from), to: lowerBound(texts, to) };
      if (run.at < run.to) runs.push(run);
    }
    for (let text = takeLowest(runs); text !== undefined; text = takeLowest(runs)) {
      const unwritten = this.#newest.get(text);
      if (unwritten !== undefined) yield [text, unwritten];
    }
    return undefined;
  }
}

/** Returns the lowest key of all runs, and moves each run that has it past it. */
function takeLowest(runs: readonly Run[]): string | undefined {
  let lowest: string | undefined;
  for (const { at, texts, to } of runs) {
    const text = at < to ? texts[at] : undefined;
    if (text !== undefined && (lowest === undefined || text < lowest)) lowest = text;
  }
  if (lowest === undefined) return undefined;
  for (const run of runs) {
    while (run.at < run.to && run.texts[run.at] === lowest) run.at += 1;
  }
  return lowest;
}
