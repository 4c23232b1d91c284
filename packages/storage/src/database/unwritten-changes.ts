import {
  ChangeMap,
  type ChangeSet,
  type KeyRange,
  keepsTally,
  type StateChange,
  type StateRange,
  type StateRecord,
  scanThrough,
} from "@caucus/kv";
import type { StoredTally } from "./engine.ts";

/** Every read looks at every layer, so from this many on, small writes share one. */
const LAYERS_MAX = 4;

interface Layer {
  readonly changes: ChangeSet;
  /** How many of its writes the database lacks. */
  writes: number;
}

/** The changes that the database does not have yet, in layers that are each forgotten as a whole. */
export class UnwrittenChanges {
  /** What is not part of a write yet. It lies on top of the layers. */
  #gathered: ChangeMap = new ChangeMap();
  /** Oldest first. */
  readonly #layers: Layer[] = [];

  gather(change: StateChange, text: string): void {
    this.#gathered.set(change, text);
  }

  /** Makes one write of what was gathered, and returns the newest change of each key. */
  takeGathered(): readonly StateChange[] {
    const changes = this.#gathered.toArray();
    const top = this.#layers.at(-1);
    if (this.#layers.length >= LAYERS_MAX && top?.changes instanceof ChangeMap) {
      for (const change of changes) top.changes.set(change);
      top.writes++;
    } else this.add(this.#gathered);
    this.#gathered = new ChangeMap();
    return changes;
  }

  /** Adds a whole write, below what is being gathered. */
  add(changes: ChangeSet): void {
    this.#layers.push({ changes, writes: 1 });
  }

  /** Call this when the database has the oldest write. */
  written(): void {
    if (--(this.#layers[0] as Layer).writes === 0) this.#layers.shift();
  }

  get(key: Uint8Array, text: string): StateChange | undefined {
    let change = this.#gathered.get(key, text);
    for (let place = this.#layers.length - 1; change === undefined && place >= 0; place--) {
      change = (this.#layers[place] as Layer).changes.get(key, text);
    }
    return change;
  }

  touches(range: KeyRange): boolean {
    return this.#all().some((changes) => changes.between(range).next().done !== true);
  }

  /** Whether what the database has counted in the range holds with these changes too. */
  keeps(range: StateRange, stored: Required<StoredTally>): boolean {
    return this.#all().every((changes) => keepsTally(changes, range, stored, stored.has));
  }

  #all(): readonly ChangeSet[] {
    return [this.#gathered, ...this.#layers.map(({ changes }) => changes)];
  }

  scan(
    range: StateRange,
    scanDatabase: (range: StateRange) => readonly StateRecord[],
  ): readonly StateRecord[] {
    const through = (depth: number, part: StateRange): readonly StateRecord[] => {
      if (depth < 0) return scanDatabase(part);
      const changes = this.#layers[depth]?.changes ?? this.#gathered;
      return scanThrough(changes.between(part), (below) => through(depth - 1, below), part);
    };
    return through(this.#layers.length, range);
  }
}
