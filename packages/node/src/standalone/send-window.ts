import type { OpenCall } from "./open-calls.ts";

/** Half of what the stream to the leader takes. The largest command must fit. */
const SENT_MAX = 2_048;
const SENT_BYTES_MAX: number = 16 * 1_024 * 1_024;
const OPEN_BYTES_MAX: number = 256 * 1_024 * 1_024;

/** Lets a burst of proposals wait in the order of their calls, so that the leader need not refuse them. */
export class SendWindow {
  readonly #openMax: number;
  readonly #queue = new Map<OpenCall, { readonly bytes: number; start(): void }>();
  readonly #sent = new Set<OpenCall>();
  #openBytes = 0;
  #sentBytes = 0;
  #isAdmitQueued = false;

  constructor(openMax: number) {
    this.#openMax = openMax;
  }

  async run<Value>(call: OpenCall, bytes: number, send: () => Promise<Value>): Promise<Value> {
    if (
      this.#queue.size + this.#sent.size >= this.#openMax ||
      this.#openBytes + bytes > OPEN_BYTES_MAX
    )
      throw call.fail(
        "overloaded",
        `at most ${this.#openMax} proposals with ${OPEN_BYTES_MAX} bytes can wait`,
      );
    this.#openBytes += bytes;
    try {
      await call.step<void>((start) => {
        this.#queue.set(call, { bytes, start });
        this.#admitSoon();
      });
      return await send();
    } finally {
      this.#openBytes -= bytes;
      this.#queue.delete(call);
      if (this.#sent.delete(call)) this.#sentBytes -= bytes;
      this.#admitSoon();
    }
  }

  /** Once for a whole batch, because each iteration of a Map first skips its deleted entries. */
  #admitSoon(): void {
    if (!this.#isAdmitQueued) queueMicrotask(() => this.#admit());
    this.#isAdmitQueued = true;
  }

  #admit(): void {
    this.#isAdmitQueued = false;
    for (const [call, { bytes, start }] of this.#queue) {
      if (this.#sent.size >= SENT_MAX || this.#sentBytes + bytes > SENT_BYTES_MAX) return;
      this.#queue.delete(call);
      this.#sent.add(call);
      this.#sentBytes += bytes;
      start();
    }
  }
}
