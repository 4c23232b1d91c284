import type { Socket } from "node:net";
import type { Readable } from "node:stream";
import type { TimeSlices } from "@caucus/node";
import type { MemoryBudget } from "@caucus/server";
import { SMALL_BYTES } from "../calls/dispatcher.ts";
import { etcdError, Status } from "../calls/status.ts";
import type { ServiceParts } from "../services/service-parts.ts";

/** Requests of one transport that wait for memory. Each keeps what its client has sent unasked. */
const WAITING_MAX = 256;
/** A larger message is decoded in its turn: many that began together also end together. */
const AT_ONCE_BYTES_MAX: number = 128 * 1_024;

/** What the calls of one transport share. */
export interface RequestLimits {
  readonly budget: MemoryBudget;
  readonly slices: TimeSlices;
  readonly requestBytesMax: number;
  readonly patienceMs: number;
  waiting: number;
  /** Readers that have begun to wait for a request in this turn. Nearly all get it within the turn. */
  readonly expecting: RequestReader[];
}

export function requestLimits({ config, server }: ServiceParts): RequestLimits {
  const { patienceMs, requestBytesMax } = config;
  const { slices } = server.config;
  return {
    budget: server.budgets.requests,
    slices,
    requestBytesMax,
    patienceMs,
    waiting: 0,
    expecting: [],
  };
}

/** Finds the messages in the bytes of a call. */
export interface Framing {
  /** The size of the message that is arriving, as far as that is known. */
  readonly expectedBytes: number;
  /**
   * Takes bytes from the front of `chunk`, up to the end of a message at most. Returns how many.
   * @throws Status
   */
  push(chunk: Buffer): number;
  /** The message that the last `push` has completed, if any. */
  take(): Buffer | undefined;
}

/** Reads the messages of one call, only as they are asked for, and within the budget for requests. */
export class RequestReader {
  readonly #source: Readable;
  readonly #framing: Framing;
  readonly #socket: Socket;
  readonly #limits: RequestLimits;
  /** What has arrived and is not read yet. While there is more than one, the source is paused. */
  readonly #chunks: Buffer[] = [];
  #isPaused = false;
  #held = 0;
  #isClosed = false;
  #isOver = false;
  #isExpecting = false;
  #isLate = false;
  #timer: NodeJS.Timeout | undefined;
  #wake: (() => void) | undefined;

  constructor(source: Readable, framing: Framing, socket: Socket, limits: RequestLimits) {
    this.#source = source;
    this.#framing = framing;
    this.#socket = socket;
    this.#limits = limits;
    source.on("data", (chunk: Buffer) => this.#add(chunk));
    source.on("end", () => this.#end());
  }

  /**
   * The memory of a message counts until the next read, or until `close`.
   * @throws Status
   */
  async read(isDue = false): Promise<Buffer | undefined> {
    this.#hold(0);
    while (!this.#isClosed) {
      const chunk = this.#chunks.shift();
      if (chunk !== undefined) {
        const taken = this.#framing.push(chunk);
        const message = this.#framing.take();
        if (taken < chunk.length) this.#chunks.unshift(chunk.subarray(taken));
        const bytes = message?.length ?? this.#framing.expectedBytes;
        if (!this.#hold(bytes)) await this.#waitForRoom(bytes);
        if (message === undefined) continue;
        clearTimeout(this.#timer);
        this.#timer = undefined;
        const { slices } = this.#limits;
        if (bytes > AT_ONCE_BYTES_MAX) await slices.call("long", () => slices.owe(bytes));
        return message;
      }
      const isPartial = this.#framing.expectedBytes > 0;
      if (this.#isOver && !isPartial) return undefined;
      if (this.#isOver)
        throw new Status("invalidArgument", "caucus: the request ends within a message");
      if (this.#isLate) throw etcdError("request timed out");
      this.#isExpecting = isPartial || isDue;
      if (this.#isExpecting) this.#limitTimeSoon();
      this.#resume();
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
      this.#isExpecting = false;
      this.#wake = undefined;
    }
    return undefined;
  }

  /** Frees the memory, and drops whatever the client still sends. */
  close(): void {
    clearTimeout(this.#timer);
    this.#isClosed = true;
    this.#hold(0);
    this.#chunks.length = 0;
    this.#resume();
    this.#end();
  }

  #add(chunk: Buffer): void {
    if (this.#isClosed) return;
    if (this.#chunks.push(chunk) > 1) {
      this.#isPaused = true;
      this.#source.pause();
    }
    this.#wake?.();
  }

  #resume(): void {
    if (this.#isPaused) this.#source.resume();
    this.#isPaused = false;
  }

  /** Returns false if there is no room. */
  #hold(bytes: number): boolean {
    const { budget } = this.#limits;
    const wanted = bytes > SMALL_BYTES && !this.#isClosed ? bytes : 0;
    if (wanted < this.#held) budget.giveBack(this.#socket, this.#held - wanted);
    if (wanted > this.#held && budget.take(this.#socket, wanted - this.#held) !== undefined)
      return false;
    this.#held = wanted;
    return true;
  }

  /** Requests that hold a part already would wait for each other. */
  async #waitForRoom(bytes: number): Promise<void> {
    const limits = this.#limits;
    if (this.#held > 0 || limits.waiting >= WAITING_MAX) throw etcdError("too many requests");
    this.#limitTime();
    limits.waiting++;
    do {
      const woken = new AbortController();
      this.#wake = () => woken.abort();
      await limits.budget.waitForRoom(this.#socket, bytes, woken.signal);
    } while (!(this.#isLate || this.#hold(bytes)));
    limits.waiting--;
    if (this.#isLate) throw etcdError("too many requests");
  }

  /** Starts the timer only for a reader that still waits at the end of this turn. */
  #limitTimeSoon(): void {
    const { expecting } = this.#limits;
    if (this.#timer !== undefined || expecting.push(this) > 1) return;
    setImmediate(() => {
      for (const reader of expecting.splice(0)) if (reader.#isExpecting) reader.#limitTime();
    });
  }

  #limitTime(): void {
    this.#timer ??= setTimeout(() => {
      this.#isLate = true;
      this.#wake?.();
    }, this.#limits.patienceMs);
  }

  #end(): void {
    this.#isOver = true;
    this.#wake?.();
  }
}
