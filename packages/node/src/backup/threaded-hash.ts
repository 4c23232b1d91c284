import { createHash } from "node:crypto";
import { once } from "node:events";
import { Worker } from "node:worker_threads";

/** Starting a thread costs about as much as hashing this many bytes. */
const HELD_BYTES_MAX: number = 8 * 1_024 * 1_024;

/** A text, so that bundles need no further file. Where Node.js has `transfer`, it frees a piece at once. */
const THREAD = `
const { parentPort } = require("node:worker_threads");
const hash = require("node:crypto").createHash("sha256");
parentPort.on("message", (piece) => {
  if (piece === null) return parentPort.postMessage(hash.digest("hex"));
  hash.update(piece);
  piece.buffer.transfer?.(0);
  parentPort.postMessage("");
});`;

/** SHA-256 beside the main thread. The thread pool of Node.js hashes only whole buffers, not a stream. */
export class ThreadedHash implements Disposable {
  /** The first pieces, for as long as they are too few for a thread. */
  readonly #held: Uint8Array[] = [];
  #bytes = 0;
  #thread: Worker | undefined;
  /** Whether the thread runs. Otherwise this thread hashes, so that a lack of threads or files fails no backup. */
  #started: Promise<boolean> | undefined;
  readonly #inPlace = createHash("sha256");
  /** One for each message that the thread has not answered, in order. */
  readonly #waiting: ((answer: string) => void)[] = [];
  #failure: Error | undefined;

  /**
   * Takes the whole buffer of `piece` away from the caller, who limits the memory by awaiting some of
   * these calls. Never rejects; `digest` does.
   */
  async update(piece: Uint8Array): Promise<void> {
    this.#held.push(piece);
    this.#bytes += piece.length;
    if (this.#bytes <= HELD_BYTES_MAX) return;
    this.#started ??= this.#start();
    if (await this.#started) await Promise.all(this.#held.splice(0).map((each) => this.#ask(each)));
    else for (const each of this.#held.splice(0)) this.#inPlace.update(each);
  }

  /** In hexadecimal. */
  async digest(): Promise<string> {
    if (!(await this.#started))
      return this.#held.reduce((hash, piece) => hash.update(piece), this.#inPlace).digest("hex");
    const digest = await this.#ask(null);
    if (this.#failure !== undefined) throw this.#failure;
    return digest;
  }

  [Symbol.dispose](): void {
    this.#fail(new Error("the hash was closed"));
    void this.#thread?.terminate();
  }

  async #start(): Promise<boolean> {
    // Nobody would end a thread that starts after the hash is closed.
    if (this.#failure !== undefined) return false;
    try {
      const thread = new Worker(THREAD, { eval: true, execArgv: [], env: {} });
      this.#thread = thread;
      const ended = new Promise((resolve) => thread.once("exit", resolve));
      await Promise.race([once(thread, "online"), ended]);
      thread
        .on("message", (answer: string) => this.#waiting.shift()?.(answer))
        .on("error", (error) => this.#fail(error));
      return true;
    } catch {
      return false;
    }
  }

  #ask(piece: Uint8Array | null): Promise<string> {
    return new Promise((resolve) => {
      this.#waiting.push(resolve);
      try {
        if (this.#failure !== undefined) throw this.#failure;
        this.#thread?.postMessage(piece, piece === null ? [] : [piece.buffer as ArrayBuffer]);
      } catch (thrown) {
        this.#fail(thrown as Error);
      }
    });
  }

  #fail(error: Error): void {
    this.#failure ??= error;
    for (const resolve of this.#waiting.splice(0)) resolve("");
  }
}
