import { BoundedQueue } from "@caucus/base";
import { entriesBytes, type Message } from "@caucus/raft";

/** Assumed size of a message without entries. */
const MESSAGE_BYTES = 64;

function messageBytes(message: Message): number {
  return MESSAGE_BYTES + (message.kind === "append" ? entriesBytes(message.entries) : 0);
}

/**
 * Messages waiting to be sent to one peer, limited in number and bytes. They leave in frames. T27:
 * appends keep their order, but all other messages overtake them. Otherwise heartbeats, replies and
 * votes would be stuck behind megabytes of entries, and the leader would be deposed.
 */
export class FrameQueue {
  readonly #messagesMax: number;
  readonly #bytesMax: number;
  #appends: BoundedQueue<Message>;
  #others: BoundedQueue<Message>;
  /** Size of the queued appends. The other messages are tiny. */
  #bytes = 0;

  constructor(messagesMax: number, bytesMax: number) {
    this.#messagesMax = messagesMax;
    this.#bytesMax = bytesMax;
    this.#appends = new BoundedQueue(messagesMax);
    this.#others = new BoundedQueue(messagesMax);
  }

  get length(): number {
    return this.#appends.length + this.#others.length;
  }

  /**
   * Returns false, and drops the message, if a limit is reached. An empty queue
   * accepts a message of any size.
   */
  push(message: Message): boolean {
    if (message.kind !== "append") return this.#others.push(message);
    const bytes = messageBytes(message);
    if (this.#appends.length > 0 && this.#bytes + bytes > this.#bytesMax) return false;
    if (!this.#appends.push(message)) return false;
    this.#bytes += bytes;
    return true;
  }

  /**
   * Removes and returns messages until their size reaches `bytesMax`: at least
   * one, unless the queue is empty.
   */
  takeFrame(bytesMax: number): Message[] {
    const frame: Message[] = [];
    let bytes = 0;
    while (bytes < bytesMax) {
      const message = this.#others.shift() ?? this.#appends.shift();
      if (message === undefined) break;
      const ofMessage = messageBytes(message);
      bytes += ofMessage;
      if (message.kind === "append") this.#bytes -= ofMessage;
      frame.push(message);
    }
    return frame;
  }

  clear(): void {
    this.#appends = new BoundedQueue(this.#messagesMax);
    this.#others = new BoundedQueue(this.#messagesMax);
    this.#bytes = 0;
  }
}
