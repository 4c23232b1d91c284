import { latin1, partitionPoint } from "@caucus/base";
import { comparePlaces, type EventPlace, type FoundEvents, THRESHOLDS } from "@caucus/kv";
import { beginOf, type EventPosition, type WatchQuery } from "./watch-events.ts";

/** The watches that ask for the same, and where in the recent history their events are. */
export class Feed {
  readonly name: string;
  readonly query: WatchQuery;
  /** How many of its watches have a sink that is full. */
  stalled = 0;
  #watches = 0;
  /** In order. From revision `#since` on, no other part that the tail reader has read has an event of the feed. */
  readonly #places: EventPlace[] = [];
  #since: number;

  constructor(name: string, query: WatchQuery, since: number) {
    this.name = name;
    this.query = query;
    this.#since = since;
  }

  get watches(): number {
    return this.#watches;
  }

  count(change: 1 | -1): void {
    this.#watches += change;
    this.#trim();
  }

  /** Whether it knows where its events are from that place on. */
  covers({ revision }: EventPlace): boolean {
    return revision >= this.#since;
  }

  /** The parts of an open deletion come after those of later revisions. */
  note(place: EventPlace): void {
    const last = this.#places.at(-1);
    if (!this.covers(place)) return;
    if (last === undefined || comparePlaces(last, place) < 0) this.#places.push(place);
    else this.#places.splice(this.#indexOf(place), 0, place);
    this.#trim();
  }

  forgetBefore(revision: number): void {
    this.#since = revision;
    this.#places.splice(0, this.#indexOf(beginOf(revision)));
  }

  /** Passes over what is known to have no event of the feed, but not beyond revision `last`. */
  skip(from: EventPosition, last: number): EventPosition {
    if (from.revision > last || !this.covers(from)) return from;
    const found = this.#places[this.#indexOf(from)];
    if (found === undefined || found.revision > last) return beginOf(last + 1);
    if (comparePlaces(found, from) === 0) return from;
    return { revision: found.revision, part: found.part, place: 0 };
  }

  /** Like `EventIndex.find`, from a place that it covers. */
  find(from: EventPlace, last: number, limit: number): FoundEvents {
    const [first, end] = [this.#indexOf(from), this.#indexOf(beginOf(last + 1))];
    const places = this.#places.slice(first, Math.min(end, first + limit));
    const following = first + limit < end ? this.#places[first + limit] : undefined;
    return { places, next: following ?? beginOf(last + 1) };
  }

  #indexOf(place: EventPlace): number {
    return partitionPoint(this.#places, (each) => comparePlaces(each, place) < 0);
  }

  /** The limit follows the number of watches, so that all feeds together need no budget of their own. */
  #trim(): void {
    const { length } = this.#places;
    const { placesMax, placesPerWatch } = THRESHOLDS.watch;
    if (length > Math.min(placesMax, placesPerWatch * this.#watches))
      this.forgetBefore((this.#places[length >> 1] as EventPlace).revision + 1);
  }
}

export function nameOf({ deletes, previous, puts, range, records }: WatchQuery): string {
  const { from, to } = range;
  const flags = Number(puts) + 2 * Number(deletes) + 4 * Number(previous) + 8 * Number(records);
  return `${flags} ${from.length} ${latin1(from)}${to === undefined ? "" : ` ${latin1(to)}`}`;
}
