/**
 * How members find out that one of them runs on an old copy of its disk (docs/design/membership.md).
 *
 * When one member (the holder) connects to another (the giver), the giver issues a receipt with a
 * new number. The holder's messages count only once the receipt is on both disks: first on the
 * holder's, then on the giver's. So if a disk lacks a receipt that it is known to have held, its
 * content is older than it was, no matter how often the node has been started since. Members share
 * what they know about all disks, and known numbers never decrease.
 */
import { putNewest } from "@caucus/base";
import type { MemberKey, Receipts, ReceiptTable } from "@caucus/raft";

/**
 * Every time a giver starts, it uses a new range of this many numbers. So a number whose receipt
 * was lost in a crash is never issued again.
 */
const NUMBERS_PER_START = 2 ** 24;

/** Limits on remembered holders, and on receipts per holder. The oldest are dropped first. */
export const HOLDERS_MAX = 128;
export const RECEIPTS_MAX = 256;

export interface ReceiptBookOptions {
  readonly self: MemberKey;
  /** Number of times that this node has been started on its data directory. */
  readonly startCounter: number;
  /** The table as stored on disk. */
  readonly table: ReceiptTable;
  /** Resolves once the table is on disk. */
  readonly save: (table: ReceiptTable) => Promise<void>;
  /** Called when another member knows a later state of the local disk. */
  readonly outdated: () => void;
}

export class ReceiptBook {
  readonly #options: ReceiptBookOptions;
  /** Includes what is still being written to disk. */
  #table: ReceiptTable;
  #saved: ReceiptTable;
  readonly #given = new Map<
    MemberKey,
    { readonly startCounter: number; readonly number: number }
  >();
  #lastGiven: number;
  #removed: ReadonlySet<MemberKey> = new Set();
  #writing: Promise<void> = Promise.resolve();
  #nextWrite: Promise<void> | undefined;

  constructor(options: ReceiptBookOptions) {
    this.#options = options;
    this.#table = options.table;
    this.#saved = options.table;
    this.#lastGiven = options.startCounter * NUMBERS_PER_START;
  }

  get self(): MemberKey {
    return this.#options.self;
  }

  /**
   * The receipts that each disk has held, as far as this member knows. For the local disk, contains
   * only receipts that are already saved.
   */
  get table(): ReceiptTable {
    return { ...this.#table, [this.#options.self]: this.held };
  }

  /** The receipts that the local disk holds. */
  get held(): Receipts {
    return this.#saved[this.#options.self] ?? {};
  }

  /** The receipts that the disk of `holder` is known to have held. */
  known(holder: MemberKey): Receipts {
    return this.#table[holder] ?? {};
  }

  /**
   * Returns the number of the receipt for this start of `holder`. With `anew`,
   * always issues a new number.
   */
  give(holder: MemberKey, startCounter: number, anew: boolean): number {
    const last = this.#given.get(holder);
    if (last?.startCounter === startCounter && !anew) return last.number;
    const number = ++this.#lastGiven;
    putNewest(this.#given, holder, { startCounter, number }, HOLDERS_MAX);
    return number;
  }

  /**
   * Stores a receipt and what its giver knows. Once that is on disk, resolves to the receipts that
   * the local disk held before the call. If the giver knows a later state of the local disk, stores
   * nothing and resolves to undefined.
   */
  async take(giver: MemberKey, number: number, known: ReceiptTable): Promise<Receipts | undefined> {
    if (!this.#isUpToDate(known)) return undefined;
    const before = this.held;
    const noted = this.#note(this.#options.self, { [giver]: number });
    await Promise.all([noted, this.#noteOthers(known)]);
    return before;
  }

  /** Whether `record` has anything to write. */
  isNews(holder: MemberKey, held: Receipts): boolean {
    const isGone = holder !== this.#options.self && this.#removed.has(holder);
    return !isGone && !contains(this.#saved[holder] ?? {}, this.#worthNoting(holder, held));
  }

  /**
   * Records receipts that the disk of `holder` holds. Resolves once the record is
   * on the local disk.
   */
  record(holder: MemberKey, held: Receipts): Promise<void> {
    return this.#note(holder, held);
  }

  /** Stores what another member knows about all disks. Resolves once that is on the local disk. */
  async learn(table: ReceiptTable): Promise<void> {
    if (this.#isUpToDate(table)) await this.#noteOthers(table);
  }

  /** Call when another member has refused this one as an old copy. */
  refused(): void {
    this.#options.outdated();
  }

  /**
   * Forgets members that were removed for good: the receipts that they hold, and
   * those that they issued.
   */
  forget(removed: readonly MemberKey[]): void {
    // An uncommitted removal may be undone, so comparing the number of keys is not enough.
    if (removed.join() === [...this.#removed].join()) return;
    this.#removed = new Set(removed);
    const { self } = this.#options;
    const kept = Object.entries(this.#table).filter(
      ([holder]) => holder === self || !this.#removed.has(holder),
    );
    this.#table = Object.fromEntries(
      kept.map(([holder, held]) => [holder, this.#worthNoting(holder, held)]),
    );
  }

  /**
   * Whether the local disk still holds every receipt that other members know it to have held. If
   * not, it is an old copy.
   */
  #isUpToDate(table: ReceiptTable): boolean {
    const { outdated, self } = this.#options;
    if (contains(this.held, table[self] ?? {})) return true;
    outdated();
    return false;
  }

  async #noteOthers({ [this.#options.self]: _, ...others }: ReceiptTable): Promise<void> {
    await Promise.all(Object.entries(others).map(([holder, held]) => this.#note(holder, held)));
  }

  /**
   * The local row keeps the receipts of removed members, because a member that was away may still
   * expect the local disk to hold them.
   */
  #worthNoting(holder: MemberKey, held: Receipts): Receipts {
    return holder === this.#options.self ? held : this.#living(held);
  }

  #living(held: Receipts): Receipts {
    return Object.fromEntries(Object.entries(held).filter(([giver]) => !this.#removed.has(giver)));
  }

  #note(holder: MemberKey, told: Receipts): Promise<void> {
    if (!this.isNews(holder, told)) return Promise.resolve();
    const isOwn = holder === this.#options.self;
    const held = this.#worthNoting(holder, told);
    const before = this.#table[holder] ?? {};
    const newer = Object.entries(held).filter(([giver, number]) => (before[giver] ?? 0) < number);
    const row = withNewest(before, newer, RECEIPTS_MAX);
    const { self } = this.#options;
    const own = isOwn ? row : (this.#table[self] ?? {});
    // `withNewest` drops the first rows if there are too many, so the local row goes last.
    const rows = [[holder, row] as const, [self, own] as const];
    this.#table = withNewest(this.#table, isOwn ? rows.slice(1) : rows, HOLDERS_MAX);
    return this.#write();
  }

  /**
   * Writes run one at a time. All changes made during a write are saved together by the next one.
   */
  #write(): Promise<void> {
    this.#nextWrite ??= this.#writing.then(async () => {
      this.#nextWrite = undefined;
      const table = this.#table;
      await this.#options.save(table);
      this.#saved = table;
    });
    this.#writing = this.#nextWrite.catch(() => {});
    return this.#nextWrite;
  }
}

/** Whether a disk that holds `held` can be the one that once held `wanted`. */
export function contains(held: Receipts, wanted: Receipts): boolean {
  return Object.entries(wanted).every(([giver, number]) => (held[giver] ?? 0) >= number);
}

/**
 * Puts `entries` at the end of the record. Drops the first entries if there are more than `max`.
 */
function withNewest<Value>(
  record: Readonly<Record<MemberKey, Value>>,
  entries: readonly (readonly [MemberKey, Value])[],
  max: number,
): Readonly<Record<MemberKey, Value>> {
  const added = new Set(entries.map(([key]) => key));
  const others = Object.entries(record).filter(([key]) => !added.has(key));
  return Object.fromEntries([...others, ...entries].slice(-max));
}
