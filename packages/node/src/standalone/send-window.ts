import { Semaphore } from "@caucus/base";
import type { OpenCall } from "./open-calls.ts";

/** Half of what the stream to the leader takes. The largest command must fit. */
const SENT_MAX = 2_048;
const SENT_BYTES_MAX: number = 16 * 1_024 * 1_024;
const OPEN_BYTES_MAX: number = 256 * 1_024 * 1_024;

/** Lets a burst of proposals wait in the order of their calls, so that the leader need not refuse them. */
export class SendWindow {
  readonly #openMax: number;
  readonly #sent = new Semaphore<OpenCall>(SENT_BYTES_MAX);
  #open = 0;
  #openBytes = 0;

  constructor(openMax: number) {
    this.#openMax = openMax;
  }

  async run<Value>(call: OpenCall, bytes: number, send: () => Promise<Value>): Promise<Value> {
    if (this.#open >= this.#openMax || this.#openBytes + bytes > OPEN_BYTES_MAX)
      throw call.fail(
        "overloaded",
        `at most ${this.#openMax} proposals with ${OPEN_BYTES_MAX} bytes can wait`,
      );
    this.#open++;
    this.#openBytes += bytes;
    try {
      // The least weight limits their number too.
      const weight = Math.max(bytes, SENT_BYTES_MAX / SENT_MAX);
      await call.step<void>((start) => this.#sent.acquire(call, start, weight) && start());
      return await send();
    } finally {
      this.#open--;
      this.#openBytes -= bytes;
      this.#sent.release(call);
    }
  }
}
