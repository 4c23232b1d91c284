import { CaucusError, wholeResponseBytesMax, wholeResponseBytesNow } from "@caucus/base";
import type { RequestContext } from "../context/request-context.ts";
import { VIEW_BYTES } from "../memory/budgets.ts";
import type { Reservation } from "../memory/reservation.ts";

/** Of keys and values. A page has one record even if that is larger. */
export const PAGE_BYTES: number = 2 * 1_024 * 1_024;
/** In base64, such a page fits in the memory that comes with a view. */
export const PAGE_BYTES_MIN: number = 0.75 * VIEW_BYTES;
/** A page has what its client takes in this time. */
const PAGE_MS = 250;
/** Later pages of a list take `lateSlots`. */
const SHORT_LIST_BYTES: number = 5 * 1_024 * 1_024;
/** A response that stays whole has more than this only if no other one has. */
const SHARED_BYTES_MAX: number = 8 * 1_024 * 1_024;

const SHORTAGE = new CaucusError("overloaded", "the response has to wait for memory");

/** What a response holds until it is sent, in the order in which it may wait for them (H267). */
const USES = ["responses", "views", "records", "spare"] as const;
type Use = (typeof USES)[number];

/** The bytes of a response. */
export interface Pieces {
  readonly pieces: Uint8Array[];
  /** What follows the pieces, and is read only as the client takes it. */
  readonly rest?: AsyncIterator<Uint8Array> | undefined;
}

export interface Building {
  readonly by: ResponseMemory;
  readonly ended: Promise<void>;
}

export function bytesIn(pieces: readonly Uint8Array[]): number {
  return pieces.reduce((sum, { length }) => sum + length, 0);
}

function tooLarge(): CaucusError {
  const message = `a response that can't be streamed can have at most ${wholeResponseBytesMax()} bytes with this node's memory_mb; ask for less with a limit or a filter, leave out the sorting, or give the node more memory`;
  return new CaucusError("invalid_argument", message, { reason: "memory_limit" });
}

function tooLargeNow(bytesMax: number): CaucusError {
  const limit = `a response that can't be streamed can have at most ${bytesMax} bytes while this node is near its limit of memory_mb; ask for less, or give the node more memory`;
  return CaucusError.overloaded(limit, { reason: "memory_limit" });
}

/**
 * The memory in which one request builds and sends a long response. A build never waits for memory that
 * clients hold: it fails with a `shortage`, and runs again once that is reserved.
 */
export class ResponseMemory {
  readonly context: RequestContext;
  shortage: { readonly use: Use; readonly size: number } | undefined;
  /** Whether the response will serve other requests too, if it is gathered whole. */
  isShared = false;
  /** Whether the last page was larger than the least. Only then is the next one read ahead. */
  isFast = false;
  /** What the client has taken, and how long it took for that. */
  readonly taken = { bytes: 0, timeMs: 0 };
  readonly #of: Readonly<Record<Use | "slots" | "lateSlots", Reservation>>;
  /** To be called when the build is dropped, or the request ends. */
  readonly #releases: (() => void)[] = [];
  /** Of the pieces that are unsent, and of the page that is being read. */
  #bytes = 0;
  #wholeBytesMax: number = Number.POSITIVE_INFINITY;
  #pageBytes = 0;
  /** Whether it has taken the last quarter of the spare memory. */
  #hasLastSpare = false;
  #isStreamed = false;
  #lacksView = false;
  #isSending = false;

  constructor(context: RequestContext) {
    this.context = context;
    const reservations = ([...USES, "slots", "lateSlots"] as const).map((use) => [
      use,
      context.reservation(use),
    ]);
    this.#of = Object.fromEntries(reservations);
  }

  onRelease(release: () => void): void {
    if (this.context.isOpen) this.#releases.push(release);
    else release();
  }

  /** Whether the response may keep a view, and so be streamed. A build that began without one gets none. */
  tryView(): boolean {
    this.#lacksView ||= !this.#of.views.tryHold(1);
    return !this.#lacksView;
  }

  lackOfView(): CaucusError {
    this.shortage = { use: "views", size: 1 };
    return SHORTAGE;
  }

  /**
   * For a response that stays whole, and has so many bytes by now. It reserves ahead in large steps, so
   * that few builds are dropped.
   * @throws a shortage, or CaucusError `invalid_argument` if it can never fit, or `overloaded` if not now
   */
  require(bytes: number): void {
    const { responses, spare } = this.#of;
    this.context.check();
    if (bytes > wholeResponseBytesMax()) throw tooLarge();
    // H261: asked only while it is small, or it would be refused for the memory that it has taken itself.
    if (this.#bytes <= SHARED_BYTES_MAX) this.#wholeBytesMax = wholeResponseBytesNow();
    if (bytes > this.#wholeBytesMax) throw tooLargeNow(this.#wholeBytesMax);
    this.#bytes = bytes;
    // Who has its pool alone may grow in it.
    if (responses.size >= responses.max) responses.resize(Math.max(bytes, responses.size));
    if (bytes <= this.context.entrance.uncountedBytes || this.#tryCover(bytes)) return;
    const ahead = Math.max(bytes, 8 * responses.size);
    responses.giveBack();
    this.#require("responses", ahead > SHARED_BYTES_MAX ? Math.max(bytes, responses.max) : ahead);
    spare.giveBack();
  }

  /**
   * H43: reads one page in a slot, which is given back before the page is sent. So those who wait for one
   * wait only for this node. `read` gets the size of the page, which is at least `bytesMin`. Encoded, it may
   * take `growth` times as much.
   */
  async readPage<Page>(
    bytesMin: number,
    growth: number,
    read: (bytesMax: number) => Promise<Page>,
  ): Promise<Page> {
    const { context, taken } = this;
    // A single record can't be made smaller. With `growth`, a few slow clients would keep all others waiting.
    const recordBytes = bytesMin > PAGE_BYTES_MIN ? bytesMin : 0;
    if (recordBytes > 0 && !this.#tryCover(this.#bytes + recordBytes)) {
      if (this.#isSending) await this.#of.records.hold(recordBytes, context.memoryWaitMs());
      else this.#require("records", recordBytes);
    }
    this.#pageBytes = recordBytes;
    const slot = this.#of[taken.bytes < SHORT_LIST_BYTES ? "slots" : "lateSlots"];
    await slot.hold(1, context.memoryWaitMs());
    try {
      context.check();
      const wanted = taken.timeMs > 0 ? (taken.bytes * PAGE_MS) / taken.timeMs : PAGE_BYTES;
      let bytes = Math.floor(Math.min(wanted, PAGE_BYTES));
      while (bytes > VIEW_BYTES && !this.#tryCover(this.#bytes + bytes * growth)) bytes >>= 1;
      this.isFast = bytes > VIEW_BYTES;
      this.#pageBytes = Math.max(bytesMin, this.isFast ? bytes * growth : PAGE_BYTES_MIN);
      return await read(Math.max(bytesMin, this.isFast ? bytes : PAGE_BYTES_MIN));
    } finally {
      slot.giveBack();
    }
  }

  /**
   * Takes pieces for as long as they fit in `bytesMax`, and in spare memory. The others are left to be
   * streamed. A response that is small by its bytes is always taken whole.
   * @throws a shortage
   */
  async gather(
    source: AsyncIterator<Uint8Array>,
    bytesMax: number = Number.POSITIVE_INFINITY,
  ): Promise<Pieces> {
    const pieces: Uint8Array[] = [];
    const mayGrow = (bytes: number): boolean =>
      bytes < bytesMax && this.tryView() && this.#tryCover(bytes + PAGE_BYTES_MIN);
    for (let bytes = 0; bytes < VIEW_BYTES || mayGrow(bytes); ) {
      const { done, value } = await source.next();
      if (done === true) return { pieces };
      pieces.push(value);
      bytes += value.length;
      this.#bytes = bytes;
    }
    this.#isStreamed = true;
    // What is kept for short responses must not be held at the pace of a long download, so it begins again.
    if (!this.#hasLastSpare && this.tryView()) return { pieces, rest: source };
    throw this.lackOfView();
  }

  /** Ends the build. From now on, a client that reads nothing loses the response to one that waits. */
  beginSending(bytes: number): void {
    if (USES.every((use) => this.#of[use].size === 0)) this.require(bytes);
    this.#isSending = true;
    this.count(bytes);
  }

  /** Charges what is unsent now, and frees the rest. `isReading`: a further page is being read. */
  count(unsentBytes: number, isReading = false): void {
    const { records, responses, spare, views } = this.#of;
    const isUnread = this.#isSending && unsentBytes > 0;
    if (!isReading) this.#pageBytes = 0;
    this.#bytes = unsentBytes;
    views.resize(views.size, isUnread);
    let left = Math.max(0, unsentBytes + this.#pageBytes - views.size * VIEW_BYTES);
    // An encoded record can be larger than what was reserved for it. The next ones then wait for longer.
    const [payer, other] = records.size > 0 ? [records, spare] : [spare, records];
    for (const held of [responses, other]) {
      held.resize(Math.min(held.size, left), isUnread);
      left -= held.size;
    }
    payer.resize(left, isUnread);
  }

  /** After a shortage: frees what the build has had, and waits for what it lacked, or until `wake`. */
  async waitOutShortage(): Promise<void> {
    const { size, use } = this.shortage as NonNullable<ResponseMemory["shortage"]>;
    this.release(USES.indexOf(use));
    await this.#of[use].hold(size, this.context.memoryWaitMs());
  }

  /** A request that waits for another's build holds nothing. */
  follow({ by, ended }: Building): Promise<void> {
    by.isShared = true;
    this.release();
    return ended;
  }

  wake(): void {
    if (!this.#isSending) for (const use of USES) this.#of[use].stopWaiting();
  }

  /** `heir` still sends the same response, and pays for it before its memory is offered to others. */
  passTo(heir: ResponseMemory): void {
    for (const use of USES) if (this.#of[use].size > 0) heir.#of[use].send(this.#of[use].size);
  }

  /** Frees all but the first `kept` of what it holds. */
  release(kept = 0): void {
    for (const release of this.#releases.splice(0)) release();
    for (const use of USES.slice(kept)) this.#of[use].giveBack();
    [this.shortage, this.#lacksView, this.#hasLastSpare] = [undefined, false, false];
    this.#bytes = this.#pageBytes = 0;
  }

  /**
   * Makes what is reserved reach `bytes` with spare memory. Slow clients may hold that for minutes, so long responses
   * get only its first half, and its last quarter is for short ones that a crowd shares.
   */
  #tryCover(bytes: number): boolean {
    const { records, responses, spare, views } = this.#of;
    const wanted = bytes - records.size - responses.size - views.size * VIEW_BYTES;
    if (wanted <= spare.size) return true;
    const part = wanted <= 2 * PAGE_BYTES ? 3 / 4 : 1 / 2;
    if (wanted <= spare.max / 4 && spare.tryGrow(wanted - spare.size, part)) return true;
    const isShort = this.isShared && !this.#isStreamed && bytes <= SHORT_LIST_BYTES;
    if (!isShort || !spare.tryGrow(wanted - spare.size)) return false;
    this.#hasLastSpare = true;
    return true;
  }

  #require(use: Use, size: number): void {
    if (this.#of[use].tryHold(size)) return;
    this.shortage = { use, size };
    throw SHORTAGE;
  }
}
