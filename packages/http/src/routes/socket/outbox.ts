import type { SocketAnswer } from "@caucus/api";
import { SMALL_MESSAGE_BYTES } from "@caucus/server";
import type { WebSocket } from "../../websockets/accept-websockets.ts";

/** While more than this waits, each watch adds at most one small message. */
const BUSY_BYTES = 64 * 1_024;

/** While more than this waits, the client is not listened to. */
const WAITING_BYTES_MAX = 256 * 1_024;

/**
 * H55: sends messages to one client, and counts the small ones that its connection has not taken yet.
 * The server limits the others.
 */
export class Outbox {
  readonly #socket: Pick<WebSocket, "send">;
  #waitingBytes = 0;
  #relieve: (() => void) | undefined;

  constructor(socket: Pick<WebSocket, "send">) {
    this.#socket = socket;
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
    const begin = Buffer.from(`${JSON.stringify(head).slice(0, -1)},`);
    const rest = data.subarray(1);
    if (data.length <= SMALL_MESSAGE_BYTES) {
      this.#sendSmall(Buffer.concat([begin, rest]), taken);
      return;
    }
    // As a fragment of its own, large data is not copied: other connections may send it too.
    this.#socket.send(begin, { binary: false, fin: false });
    this.#socket.send(rest, { fin: true }, taken);
  }

  /** Resolves at once, or when the client has read enough. */
  async relieved(): Promise<void> {
    if (this.#waitingBytes <= WAITING_BYTES_MAX) return;
    await new Promise<void>((resolve) => {
      this.#relieve = resolve;
    });
  }

  #sendSmall(text: Buffer, taken: () => void): void {
    this.#waitingBytes += text.length;
    this.#socket.send(text, { binary: false }, () => {
      this.#waitingBytes -= text.length;
      if (this.#waitingBytes <= WAITING_BYTES_MAX) this.#relieve?.();
      taken();
    });
  }
}
