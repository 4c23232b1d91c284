import type { Writable } from "node:stream";
import type { SocketAnswer } from "@caucus/api";
import { SMALL_MESSAGE_BYTES } from "@caucus/server";
import type { WebSocket } from "../../websockets/accept-websockets.ts";

/** While more than this waits, each watch adds at most one message, within the budget for events. */
const BUSY_BYTES = 64 * 1_024;

/** While more than this waits, the client is not listened to. */
const WAITING_BYTES_MAX = 256 * 1_024;

type Connection = Pick<Writable, "cork" | "uncork" | "writableCorked">;

/**
 * H55: sends messages to one client, and counts the small ones that its connection has not taken yet.
 * The server limits the others.
 */
export class Outbox {
  readonly #socket: Pick<WebSocket, "send">;
  readonly #connection: Connection;
  #waitingBytes = 0;
  #relieve: (() => void) | undefined;

  constructor(socket: Pick<WebSocket, "send">, connection: Connection) {
    this.#socket = socket;
    this.#connection = connection;
  }

  get isBusy(): boolean {
    return this.#waitingBytes > BUSY_BYTES;
  }

  answer(answer: SocketAnswer): void {
    this.#sendSmall(Buffer.from(JSON.stringify(answer)), () => {});
  }

  /**
   * Sends one JSON object with the fields of `head` and of `data`. `taken` is called when the
   * connection has taken it, or has closed, but never within this call.
   */
  tell(head: object, data: Buffer, taken: () => void): void {
    const begin = beginOf(head);
    const rest = data.subarray(1);
    if (data.length <= SMALL_MESSAGE_BYTES) {
      this.#sendSmall(Buffer.concat([begin, rest]), taken);
      return;
    }
    // As a fragment of its own, large data is not copied: other connections may send it too.
    this.#socket.send(begin, { binary: false, fin: false });
    this.#socket.send(rest, { fin: true }, taken);
  }

  /** Like `tell` for each of several small ones. `taken` is called after the last. */
  tellEach(head: object, all: readonly Buffer[], taken: (() => void) | undefined): void {
    const begin = beginOf(head);
    let bytes = 0;
    for (const [at, data] of all.entries()) {
      const text = Buffer.allocUnsafe(begin.length + data.length - 1);
      // The comma after the head takes the place of the data's opening brace.
      text.set(data, begin.length - 1);
      text.set(begin);
      bytes += text.length;
      if (at === all.length - 1) this.#sendSmall(text, taken, bytes);
      else this.#send(text, undefined);
    }
  }

  /** Resolves at once, or when the client has read enough. */
  async relieved(): Promise<void> {
    if (this.#waitingBytes <= WAITING_BYTES_MAX) return;
    await new Promise<void>((resolve) => {
      this.#relieve = resolve;
    });
  }

  #sendSmall(text: Buffer, taken: (() => void) | undefined, bytes: number = text.length): void {
    this.#waitingBytes += bytes;
    this.#send(text, () => {
      this.#waitingBytes -= bytes;
      if (this.#waitingBytes <= WAITING_BYTES_MAX) this.#relieve?.();
      taken?.();
    });
  }

  /** What is sent in one tick takes one system call. */
  #send(text: Buffer, taken: (() => void) | undefined): void {
    const connection = this.#connection;
    if (connection.writableCorked === 0) {
      connection.cork();
      process.nextTick(() => connection.uncork());
    }
    this.#socket.send(text, { binary: false }, taken);
  }
}

function beginOf(head: object): Buffer {
  return Buffer.from(`${JSON.stringify(head).slice(0, -1)},`);
}
