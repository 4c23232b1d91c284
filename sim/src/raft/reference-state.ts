/**
 * The state as it must be after each committed entry. It applies every entry once and alone, when
 * the first node has applied it, and remembers the keys of every revision. So it knows what every
 * node must answer about the past, without using what the nodes store of the past. It deletes every
 * range at once, also one that the nodes delete in slices.
 */
import {
  type Command,
  type ConsulSession,
  decodeCommand,
  type KeyRecord,
  leaseOfSession,
  listLeaseKeys,
  listRecords,
  type OpenDeletion,
  openEnvelope,
  readConsulSession,
  readCounters,
  readLease,
  STATE_LEVEL,
  type StateCounters,
} from "@caucus/kv";
import type { Entry, LogIndex } from "@caucus/raft";
import { keyText, StateImage } from "../kernel/state-image.ts";
import { SlicedState, type SlicedStep } from "./slices/sliced-state.ts";

/** The records of all keys at one revision. Keys are text that sorts like their bytes. */
export type KeyRecords = ReadonlyMap<string, KeyRecord>;

/** More keys than any simulation has. */
const KEYS_MAX = 1000;
/** How much of a value is shown. */
const SHOWN_BYTES = 30;
const NO_KEY = new Uint8Array(0);

export class ReferenceState {
  readonly #image = new StateImage();
  /** By index. */
  readonly #counters: StateCounters[] = [readCounters(this.#image)];
  #current: KeyRecords = new Map();
  readonly #records = new Map<number, KeyRecords>([[0, new Map()]]);
  readonly #madeAtMs = new Map<number, number>();
  readonly #commands = new Map<number, Command["kind"]>();
  readonly #sliced = new SlicedState(this.#image);
  /** By index. */
  readonly #deletions: (OpenDeletion | undefined)[] = [undefined];
  readonly #slicedRevisions = new Set<number>();
  readonly #observers: ((step: SlicedStep) => void)[] = [];

  /** Index of the last entry that was applied. */
  get index(): LogIndex {
    return this.#counters.length - 1;
  }

  /** `observer` sees each command from the first one on that allows slices. */
  observe(observer: (step: SlicedStep) => void): void {
    this.#observers.push(observer);
  }

  apply(entry: Entry): void {
    const before = this.countersAt(this.index);
    if (entry.kind !== "command") {
      this.#counters.push(before);
      this.#deletions.push(this.#deletions.at(-1));
      return;
    }
    const holders = holdersOf(this.#image, this.#current);
    const step = this.#sliced.apply(entry);
    this.#deletions.push(step?.after);
    if (step?.after !== undefined) this.#slicedRevisions.add(step.after.revision);
    if (step !== undefined) for (const observer of this.#observers) observer(step);
    const previous = this.#current;
    this.#current = this.#readRecords();
    const after = readCounters(this.#image);
    this.#counters.push(after);
    if (after.revision === before.revision) return;
    const { command } = decodeCommand(openEnvelope(entry.data).command);
    const ended =
      command.kind === "expire-leases"
        ? command.leases.map(({ lease }) => lease)
        : inOrderOfEnds(holders, command);
    const made =
      command.kind === "expire-leases" || after.revision > before.revision + 1
        ? afterEachLease(ended, previous, this.#current)
        : [this.#current];
    for (const [place, records] of made.entries()) {
      const revision = after.revision - made.length + 1 + place;
      this.#records.set(revision, records);
      this.#madeAtMs.set(revision, after.elapsedMs);
      this.#commands.set(revision, command.kind);
    }
  }

  /** The counters of the state after the entry at `index`. */
  countersAt(index: LogIndex): StateCounters {
    return this.#counters[index] as StateCounters;
  }

  /** The deletion that is open on a node after the entry at `index`. */
  deletionAt(index: LogIndex): OpenDeletion | undefined {
    return this.#deletions[index];
  }

  /** Whether the nodes delete the keys of this revision in slices. */
  isSliced(revision: number): boolean {
    return this.#slicedRevisions.has(revision);
  }

  /** The records at a revision; undefined if no entry has made it. */
  recordsAt(revision: number): KeyRecords | undefined {
    return this.#records.get(revision);
  }

  /** The replicated time at which a revision was made. */
  madeAtMs(revision: number): number {
    return this.#madeAtMs.get(revision) ?? 0;
  }

  /** The command that made a revision. */
  commandAt(revision: number): Command["kind"] | undefined {
    return this.#commands.get(revision);
  }

  /** Whether a lease exists now. */
  hasLease(lease: bigint): boolean {
    return readLease(this.#image, lease) !== undefined;
  }

  /** The keys that the index of a lease lists now. */
  keysOf(lease: bigint): readonly string[] {
    return listLeaseKeys(this.#image, lease, NO_KEY, KEYS_MAX).map((key) => keyText(key));
  }

  /** The records after the last entry. */
  get current(): KeyRecords {
    return this.#current;
  }

  #readRecords(): KeyRecords {
    const { entries } = listRecords(this.#image, { from: NO_KEY, to: undefined, limit: KEYS_MAX });
    return new Map(entries.map(({ key, record }) => [keyText(key), record]));
  }
}

function holdersOf(state: StateImage, records: KeyRecords): readonly ConsulSession[] {
  const ids = new Set([...records.values()].flatMap(({ consul }) => consul?.holder || []));
  return [...ids].sort().flatMap((id) => readConsulSession(state, id)?.consulSession ?? []);
}

/** The registry ends sessions by their ids, but a node that is removed loses its instances first. */
function inOrderOfEnds(sessions: readonly ConsulSession[], { kind }: Command): readonly bigint[] {
  const first = sessions.filter(
    ({ serviceChecks }) => kind === "remove-node" && serviceChecks.length > 0,
  );
  return [...new Set([...first, ...sessions])].map(({ id }) => leaseOfSession(id));
}

/** K114, K127: each lease or session that has ended with keys makes a revision of its own. */
function afterEachLease(
  leases: readonly bigint[],
  before: KeyRecords,
  after: KeyRecords,
): readonly KeyRecords[] {
  const made: KeyRecords[] = [];
  for (const lease of leases) {
    const records = new Map(made.at(-1) ?? before);
    const changed = [...records].filter(
      ([key, record]) =>
        (record.lease === lease || leaseOfSession(record.consul?.holder ?? "") === lease) &&
        after.get(key)?.modRevision !== record.modRevision,
    );
    for (const [key] of changed) {
      const released = after.get(key);
      if (released === undefined) records.delete(key);
      else records.set(key, released);
    }
    if (changed.length > 0) made.push(records);
  }
  return made;
}

/** The oldest revision that a state with these counters can be asked for. */
export function oldestRevision({ history, level, revision }: StateCounters): number {
  return level < STATE_LEVEL.history ? revision : Math.max(1, history.compactedRevision);
}

/** A text that differs for different records, given that no two values begin alike. */
export function recordText(record: KeyRecord | undefined): string {
  if (record === undefined) return "nothing";
  const { createRevision, lease, modRevision, value, version } = record;
  const start = keyText(value.subarray(0, SHOWN_BYTES));
  return `"${start}" (${value.length} bytes) of ${createRevision}/${modRevision}/${version}/${lease}`;
}
