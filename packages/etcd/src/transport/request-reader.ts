import type { Socket } from "node:net";
import type { Scheduler } from "@caucus/base";
import { type RequestContext, type Reservation, withoutReading } from "@caucus/server";
import { SMALL_BYTES } from "../calls/exchange.ts";
import { etcdError, Status } from "../calls/status.ts";
import type { ServiceParts } from "../services/service-parts.ts";

/** Requests of one transport that wait for memory. Each keeps what its client has sent unasked. */
const WAITING_MAX = 2_048;
/** H104: enough for a JWT. It counts in no budget, because strangers have few calls. */
const STRANGER_BYTES_MAX: number = 16 * 1_024;
/** A larger message is decoded in its turn: many that began together also end together. */
const AT_ONCE_BYTES_MAX: number = 128 * 1_024;

/** What the calls of one transport share. */
export interface RequestLimits {
  readonly slices: Scheduler;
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
    slices,
    requestBytesMax,
    patienceMs,
    waiting: 0,
    expecting: [],
  };
}

/** The messages of one call, as its transport receives them. */
export interface MessageSource {
  /** The size of the message that is arriving, as far as that is known; 0 between messages. */
  readonly expectedBytes: number;
  /** The most that this message can come to. It is reserved whole, or two could wait for each other. */
  readonly roomBytes: number;
  /** Whether the client has sent everything. */
  readonly isOver: boolean;
  /**
   * The next message, if all of it has come.
   * @throws Status
   */
  take(): Buffer | undefined;
  /**
   * Reads on, now that there is memory for `expectedBytes`. Returns false if nothing more has come.
   * @throws Status
   */
  advance(): boolean;
  /** Drops whatever the client still sends. */
  close(): void;
}

/** Reads the messages of one call, only as they are asked for, and within the budget for requests. */
export class RequestReader {
  /** Set before the first read. */
  context: RequestContext | undefined;
  readonly #source: MessageSource;
  #reserved: Reservation | undefined;
  readonly #limits: RequestLimits;
  readonly #ownSocket: Socket | undefined;
  #isClosed = false;
  #isExpecting = false;
  #isLate = false;
  #timer: NodeJS.Timeout | undefined;
  #wake: (() => void) | undefined;

  /** The source must call `wake` whenever something has come. `ownSocket` carries no other call. */
  constructor(source: MessageSource, limits: RequestLimits, ownSocket?: Socket) {
    this.#ownSocket = ownSocket;
    this.#source = source;
    this.#limits = limits;
  }

  get #isOfStranger(): boolean {
    return this.context?.standing === "stranger";
  }

  /** Only a call with a large message needs one. */
  get #room(): Reservation {
    this.#reserved ??= (this.context as RequestContext).body;
    if (this.#isClosed) this.#reserved.close();
    return this.#reserved;
  }

  /**
   * The memory of a message counts until the next read, or until `close`.
   * @throws Status
   */
  async read(isOnly = false): Promise<Buffer | undefined> {
    const source = this.#source;
    this.#reserved?.giveBack();
    while (!this.#isClosed) {
      const message = source.take();
      if (message !== undefined) {
        if (isOnly) source.close();
        if (message.length > SMALL_BYTES) await this.makeRoom(message.length);
        this.#stopTimer();
        return message;
      }
      const bytes = source.expectedBytes;
      if (!this.#hold(bytes, source.roomBytes)) await this.#waitForRoom(source.roomBytes);
      if (this.#isClosed || source.advance()) continue;
      if (source.isOver && bytes === 0) return undefined;
      if (source.isOver)
        throw new Status("invalidArgument", "caucus: the request ends within a message");
      if (this.#isLate) throw etcdError("request timed out");
      this.#isExpecting = bytes > 0 || isOnly;
      if (this.#isExpecting) this.#limitTimeSoon();
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
      this.#isExpecting = false;
      this.#wake = undefined;
    }
    return undefined;
  }

  /**
   * Resolves when a message of this size has its memory, and its turn to be decoded.
   * @throws Status
   */
  async makeRoom(bytes: number): Promise<void> {
    if (!this.#hold(bytes)) await this.#waitForRoom(bytes);
    this.#stopTimer();
    const { slices } = this.#limits;
    if (bytes > AT_ONCE_BYTES_MAX)
      await slices.callFor(this.context, "long", () => slices.owe(bytes));
  }

  /** Frees what was reserved beyond the size that the message has turned out to have. */
  settle(bytes: number): void {
    if (this.context !== undefined) this.context.receivedBytes += bytes;
    if (bytes > SMALL_BYTES && !this.#isOfStranger) this.#room.resize(bytes);
    else this.#reserved?.giveBack();
  }

  wake(): void {
    this.#wake?.();
  }

  /** Frees the memory, and drops whatever the client still sends. */
  close(): void {
    this.#stopTimer();
    this.#isClosed = true;
    this.#reserved?.close();
    this.#source.close();
    this.wake();
  }

  /** Returns false if there is no room. */
  #hold(bytes: number, roomBytes: number = bytes): boolean {
    if (!this.#isOfStranger) return bytes <= SMALL_BYTES || this.#room.tryHold(roomBytes);
    if (bytes <= STRANGER_BYTES_MAX) return true;
    const message = `caucus: a request without a credential must have at most ${STRANGER_BYTES_MAX} bytes`;
    throw new Status("resourceExhausted", message);
  }

  /** Waits until the deadline of the call. That time is not the client's delay, so its timer stops. */
  async #waitForRoom(bytes: number): Promise<void> {
    const limits = this.#limits;
    if (limits.waiting >= WAITING_MAX) throw etcdError("too many requests");
    this.#stopTimer();
    limits.waiting++;
    try {
      // A socket that is not read does not show that its client has gone.
      const waitMs = this.#ownSocket && this.context?.memoryWaitMs((2 * limits.patienceMs) / 3);
      const held = this.#room.hold(bytes, waitMs);
      await (held && this.#ownSocket ? withoutReading(this.#ownSocket, held) : held);
    } finally {
      limits.waiting--;
    }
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

  #stopTimer(): void {
    clearTimeout(this.#timer);
    this.#timer = undefined;
  }
}
