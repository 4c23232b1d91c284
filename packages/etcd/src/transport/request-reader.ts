import type { Socket } from "node:net";
import type { Readable } from "node:stream";
import type { MemoryBudget } from "@caucus/server";
import { SMALL_BYTES } from "../calls/dispatcher.ts";
import { etcdError, Status } from "../calls/status.ts";

/** A client that has begun a message has this long to finish it. */
const ARRIVAL_MS_MAX = 30_000;

/** Finds the messages in the bytes of a call. */
export interface Framing {
  /** The size of the message that is arriving, as far as that is known. */
  readonly expectedBytes: number;
  /**
   * Takes bytes from the front of `chunk`, up to the end of a message at most.
   * @throws Status
   */
  push(chunk: Buffer): { readonly taken: number; readonly message: Buffer | undefined };
}

/** Reads the messages of one call, only as they are asked for, and within the budget for requests. */
export class RequestReader {
  readonly #source: Readable;
  readonly #framing: Framing;
  readonly #socket: Socket;
  readonly #budget: MemoryBudget;
  #rest: Buffer | undefined;
  #held = 0;
  #isOver = false;
  #isLate = false;
  #timer: NodeJS.Timeout | undefined;
  #wake: (() => void) | undefined;

  constructor(source: Readable, framing: Framing, socket: Socket, budget: MemoryBudget) {
    this.#source = source;
    this.#framing = framing;
    this.#socket = socket;
    this.#budget = budget;
    source.on("readable", () => this.#wake?.());
    source.on("end", () => this.#end());
  }

  /**
   * The memory of a message counts until the next read, or until `close`.
   * @throws Status
   */
  async read(): Promise<Buffer | undefined> {
    this.#hold(0);
    for (;;) {
      const chunk = this.#rest ?? (this.#source.read() as Buffer | null);
      if (chunk !== null) {
        const { message, taken } = this.#framing.push(chunk);
        this.#rest = taken < chunk.length ? chunk.subarray(taken) : undefined;
        this.#hold(message?.length ?? this.#framing.expectedBytes);
        if (message === undefined) continue;
        clearTimeout(this.#timer);
        this.#timer = undefined;
        return message;
      }
      const isPartial = this.#framing.expectedBytes > 0;
      if (this.#isOver && !isPartial) return undefined;
      if (this.#isOver)
        throw new Status("invalidArgument", "caucus: the request ends within a message");
      if (this.#isLate) throw etcdError("request timed out");
      if (isPartial) this.#timer ??= setTimeout(() => this.#giveUp(), ARRIVAL_MS_MAX);
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    }
  }

  /** Frees the memory, and drops whatever the client still sends. */
  close(): void {
    clearTimeout(this.#timer);
    this.#hold(0);
    this.#rest = undefined;
    this.#source.removeAllListeners("readable");
    this.#source.resume();
    this.#end();
  }

  #hold(bytes: number): void {
    const wanted = bytes > SMALL_BYTES && !this.#isOver ? bytes : 0;
    if (wanted < this.#held) this.#budget.giveBack(this.#socket, this.#held - wanted);
    if (wanted > this.#held && this.#budget.take(this.#socket, wanted - this.#held) !== undefined)
      throw etcdError("too many requests");
    this.#held = wanted;
  }

  #giveUp(): void {
    this.#isLate = true;
    this.#wake?.();
  }

  #end(): void {
    this.#isOver = true;
    this.#wake?.();
  }
}
