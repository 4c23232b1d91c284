import type { MessageInitShape } from "@bufbuild/protobuf";
import { Semaphore } from "@caucus/base";
import { type RevisionMessage, standingOf, type WatchMessage } from "@caucus/node";
import { type MemoryBudget, Reservation, type WatchStream } from "@caucus/server";
import type { Encoded, Exchange } from "../../calls/exchange.ts";
import { type CallContext, encode } from "../../calls/method.ts";
import { WatchResponseSchema } from "../../generated/rpc_pb.ts";
import type { ServiceParts } from "../service-parts.ts";

/** The events of one revision are one message of about this size at most, unless the watch takes fragments. */
export const JOINED_BYTES_MAX: number = 24 * 1_024 * 1_024;

const CREATED: Uint8Array = encode(WatchResponseSchema, { created: true });
const FRAGMENT: Uint8Array = encode(WatchResponseSchema, { fragment: true });

export interface OpenWatch {
  readonly id: bigint;
  /** An answer with nothing but the id. */
  readonly encodedId: Uint8Array;
  readonly takesFragments: boolean;
  readonly wantsProgress: boolean;
  stream: WatchStream | undefined;
  /** All of its events up to this revision have been sent. */
  told: number;
  /** The last revision that its client has seen in an answer to this watch. */
  known: number;
}

/** A revision that the node delivers in parts. */
interface Parted {
  readonly watch: OpenWatch;
  /** The parts that are kept until the last one, and their size. */
  readonly joined: Buffer[];
  bytes: number;
  /** H267: it waits only before the first part, and then grows. One watch at a time does that. */
  readonly reservation: Reservation;
  isWaiting?: boolean;
  /** What must wait for the last part. */
  readonly after: (() => void)[];
}

/** Writes to one stream of watches. Nothing comes between two fragments: the client in Go would drop it. */
export class WatchWriter {
  readonly #parts: ServiceParts;
  readonly #exchange: Exchange;
  readonly #budget: MemoryBudget;
  readonly #parting = new Semaphore<OpenWatch>(1);
  readonly #joining: Semaphore<OpenWatch>;
  #parted: Parted | undefined;
  /** Messages with events that wait for the client, and what waits for them. */
  #unread = 0;
  #afterUnread: (() => void) | undefined;
  /** Resolves when the client has made room for all answers so far, events aside. */
  taken: Promise<void> = Promise.resolve();

  /** All streams share `joining`, so that only one revision at a time grows beyond the budget. */
  constructor(
    parts: ServiceParts,
    { caller, exchange }: CallContext,
    joining: Semaphore<OpenWatch>,
  ) {
    this.#budget = parts.server.budgets[standingOf(caller)].events;
    this.#parts = parts;
    this.#exchange = exchange;
    this.#joining = joining;
  }

  /** Whether a watch is in the middle of a revision. If so, `later` is called after it. */
  defers(later: () => void): boolean {
    return this.#parted?.after.push(later) !== undefined;
  }

  /** Whether the watch can't have this message now. If so, `resume` is called when it should try again. */
  mustWait(watch: OpenWatch, message: WatchMessage, resume: () => void): boolean {
    if (message.kind !== "events" || message.isLast)
      return this.#parted?.watch !== watch && this.defers(resume);
    if (!this.#parting.acquire(watch, resume)) return true;
    this.#parted ??= {
      watch,
      joined: [],
      bytes: 0,
      reservation: new Reservation(this.#budget, this.#exchange.socket),
      after: [],
    };
    if (watch.takesFragments) return false;
    // A client that does not read must not have the turn that all others wait for.
    if (this.#unread > 0) this.#afterUnread = resume;
    if (this.#unread > 0 || !this.#joining.acquire(watch, resume)) return true;
    return this.#lacksMemory(this.#parted, resume);
  }

  /** Whether the watch is joining a revision, whose memory it has. */
  isJoining(watch: OpenWatch): boolean {
    return this.#parted?.watch === watch && this.#parted.reservation.size > 0;
  }

  send(answer: MessageInitShape<typeof WatchResponseSchema>): void {
    this.#send([encode(WatchResponseSchema, answer)]);
  }

  sendCreated({ encodedId, known }: OpenWatch): void {
    this.#send([this.#parts.member.encodedHeader(known), encodedId, CREATED]);
  }

  /** Returns false, and sends nothing, in the middle of a revision: the mark would come too late. */
  sendMark({ encodedId }: OpenWatch, revision: number): boolean {
    if (this.#parted !== undefined) return false;
    this.#send([this.#parts.member.encodedHeader(revision), encodedId]);
    return true;
  }

  /** Returns false if the revision is too large for one message. */
  sendEvents(
    watch: OpenWatch,
    { isLast, revision }: Pick<RevisionMessage, "isLast" | "revision">,
    events: Buffer,
    taken: (() => void) | undefined,
  ): boolean {
    const parted = this.#parted;
    if (parted !== undefined && !isLast && !watch.takesFragments) {
      if (taken !== undefined) setImmediate(taken);
      return this.#keep(parted, events);
    }
    const head = [this.#parts.member.encodedHeader(revision), watch.encodedId];
    if (!isLast) head.push(FRAGMENT);
    const { bytes = 0, joined = [], reservation } = parted ?? {};
    const kept = bytes > 0 ? reservation : undefined;
    if (isLast && kept === undefined) reservation?.close();
    kept?.send((bytes + events.length) * this.#exchange.growth);
    const read = taken !== undefined || bytes > 0 ? this.#whenRead(kept, taken) : undefined;
    this.#exchange.send(WatchResponseSchema, [...head, ...joined, events], read);
    if (isLast) this.#goOn(watch);
    return true;
  }

  /** Call this when a watch ends, or waits for something else than this writer. */
  abandon(watch: OpenWatch): void {
    if (this.#parted?.watch === watch) this.#parted.reservation.close();
    this.#goOn(watch);
  }

  #send(answer: Encoded): void {
    this.taken = new Promise((resolve) => {
      const send = (): void => {
        const { isBusy } = this.#exchange;
        this.#exchange.send(WatchResponseSchema, answer, isBusy ? resolve : undefined);
        if (!isBusy) resolve();
      };
      if (!this.defers(send)) send();
    });
  }

  #keep(parted: Parted, events: Buffer): boolean {
    if (parted.bytes + events.length > JOINED_BYTES_MAX) return false;
    parted.joined.push(events);
    parted.bytes += events.length;
    parted.reservation.resize(Math.max(parted.reservation.size, parted.bytes));
    return true;
  }

  #whenRead(kept: Reservation | undefined, taken: (() => void) | undefined): () => void {
    this.#unread++;
    return () => {
      kept?.close();
      taken?.();
      if (--this.#unread > 0) return;
      this.#afterUnread?.();
      this.#afterUnread = undefined;
    };
  }

  #lacksMemory(parted: Parted, resume: () => void): boolean {
    if (parted.isWaiting === true) return true;
    // This size takes the pool of the largest messages, so it holds up no ordinary event.
    const held = parted.reservation.hold(this.#budget.max / 4 + 1);
    const goOn = (): void => {
      parted.isWaiting = false;
      resume();
    };
    held?.then(goOn, goOn);
    parted.isWaiting = held !== undefined;
    return parted.isWaiting;
  }

  #goOn(watch: OpenWatch): void {
    const parted = this.#parted;
    if (parted?.watch === watch) {
      this.#parted = undefined;
      for (const waiting of parted.after) waiting();
    }
    this.#joining.release(watch);
    this.#parting.release(watch);
  }
}
