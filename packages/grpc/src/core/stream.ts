/** One call: its messages in both directions, its windows, and its end. */
import {
  DATA,
  END_STREAM,
  ERRORS,
  type FrameWriter,
  HEADERS,
  NOTHING,
  RST_STREAM,
  U31_MAX,
  u32Payload,
  WINDOW_UPDATE,
} from "../wire/frames.ts";
import type { Headers } from "../wire/hpack.ts";
import { RESPONSE_HEAD, SUCCESS } from "../wire/metadata.ts";
import { MessageReader, type MessageSink } from "./message-reader.ts";
import type { Outbox, Sender } from "./outbox.ts";
import { type SendHooks, SendQueue } from "./send-queue.ts";

export interface StreamListener extends MessageSink {
  /** For a client: the head of the answer, unless the answer consists of its trailers alone. */
  opened?(headers: Headers): void;
  /** The peer has sent everything, and the listener has had all whole messages. Only clients get trailers. */
  ended(trailers: Headers | undefined, isWithinMessage: boolean): void;
  /**
   * The last thing that the listener hears, and never within a call of its own. `code` is that of a
   * reset by either side, 0 for an orderly end, and undefined if the connection is gone.
   * `refusedStream` means that the server has not acted on the call.
   */
  closed(code: number | undefined): void;
}

/** What the user of a session does with a stream. Once it is over, nothing is sent, and nothing throws. */
export interface CallStream {
  /** Whether messages can still be sent. */
  readonly isOpen: boolean;
  /** The bytes of messages that the socket has not taken yet. */
  readonly unsentBytes: number;
  /** Call it once. Until then, the stream is paused. */
  listen(listener: StreamListener): void;
  /** The peer can then send one more window, which is buffered. Other streams go on. */
  pause(): void;
  /** The listener may be called within this call. */
  resume(): void;
  /** For a server: drops all that the client has sent and still sends, and gives it no further window. */
  stopReading(): void;
  /** For a server: sends the head of the answer now, by default that of gRPC. The first message does so too. */
  open(head?: Uint8Array): void;
  /** The pieces make one message. They are not copied, so they must not change. */
  send(message: readonly Uint8Array[], hooks?: SendHooks): void;
  /**
   * Begins a message of this length, whose parts the following calls of `send` give. If they have more, or
   * the stream is finished before they have all, it is reset.
   */
  announce(bytes: number): void;
  /**
   * Ends this side after all that was sent. A server gives its trailers, by default those of success, and
   * reads nothing further. Within an announced message, it resets the stream with `code`, by default `internal`.
   */
  finish(trailers?: Uint8Array, code?: number): void;
  /** Ends both sides at once, and drops what is unsent. Default: `cancel`. */
  reset(code?: number): void;
}

/** What the streams of one session share. */
export interface StreamHome {
  readonly isClient: boolean;
  readonly outbox: Outbox;
  readonly streams: Map<number, Stream>;
  /** The first window of each stream: for what this side sends, and for what it receives. */
  sendWindowBytes: number;
  readonly receiveWindowBytes: number;
  /** What the paused streams have buffered together. */
  backlogBytes: number;
  /** The same for all sessions of a port. */
  readonly shared: { bytes: number } | undefined;
}

export class Stream implements CallStream, Sender {
  readonly id: number;
  readonly reader: MessageReader = new MessageReader();
  /** Whether the peer's head has come. A server knows a stream only from then on. */
  hasPeerHead: boolean;
  hasPeerEnded = false;
  readonly #home: StreamHome;
  readonly #queue = new SendQueue();
  #listener: StreamListener | undefined;
  /** The window for sending, less the first one, which the peer can change for all streams at once. */
  #credit = 0;
  #receiveWindow: number;
  #backlogBytes = 0;
  #hasOwnHead: boolean;
  #peerTrailers: Headers | undefined;
  /** Set by `finish`. A client's is empty. */
  #trailers: Uint8Array | undefined;
  #isReading = true;
  #isClosed = false;
  #closeCode: number | undefined;

  constructor(id: number, home: StreamHome) {
    this.id = id;
    this.#home = home;
    this.#receiveWindow = home.receiveWindowBytes;
    this.hasPeerHead = !home.isClient;
    this.#hasOwnHead = home.isClient;
    home.streams.set(id, this);
  }

  get isOpen(): boolean {
    return !this.#isClosed && this.#trailers === undefined;
  }

  get unsentBytes(): number {
    return this.#queue.bytes;
  }

  listen(listener: StreamListener): void {
    this.#listener = listener;
    if (this.#isClosed) this.#tellClosed();
    if (this.#isReading) this.reader.listen(listener);
    this.resume();
  }

  pause(): void {
    this.reader.pause();
  }

  resume(): void {
    this.reader.resume();
    this.#afterReading();
  }

  open(head: Uint8Array = RESPONSE_HEAD): void {
    if (this.#hasOwnHead || !this.isOpen) return;
    this.#hasOwnHead = true;
    this.#home.outbox.queue(HEADERS, 0, this.id, head);
  }

  send(message: readonly Uint8Array[], hooks?: SendHooks): void {
    const { outbox } = this.#home;
    if (this.isOpen) {
      this.open();
      this.#queue.add(message, hooks, this.reader.isPlain);
      if (this.#queue.missingBytes < 0) this.reset(ERRORS.internal);
      else this.schedule();
    } else if (hooks?.taken !== undefined) {
      outbox.due.push(() => hooks.taken?.(false));
      outbox.wake();
    }
  }

  announce(bytes: number): void {
    if (!this.isOpen) return;
    this.open();
    this.#queue.announce(bytes);
    this.schedule();
  }

  finish(trailers: Uint8Array = SUCCESS, code: number = ERRORS.internal): void {
    if (this.#queue.missingBytes > 0) this.reset(code);
    if (!this.isOpen) return;
    const { isClient } = this.#home;
    const isWhole = isClient || this.#hasOwnHead;
    this.#trailers = isWhole ? trailers : Uint8Array.from([...RESPONSE_HEAD, ...trailers]);
    if (!isClient) this.stopReading();
    if (this.#queue.bytes === 0) this.#queueEnd();
  }

  /** For a server: the block is the whole answer, with a status of HTTP. */
  refuse(block: Uint8Array): void {
    this.#hasOwnHead = true;
    this.finish(block);
  }

  reset(code: number = ERRORS.cancel): void {
    if (this.#isClosed) return;
    this.#home.outbox.queue(RST_STREAM, 0, this.id, u32Payload(code));
    this.close(code);
  }

  /** A server that has begun to answer has acted on the call, whatever it says afterwards. */
  closeByPeer(code: number): void {
    const isAnswered = this.#home.isClient && (this.hasPeerHead || this.hasPeerEnded);
    this.close(code === ERRORS.refusedStream && isAnswered ? ERRORS.protocol : code);
  }

  /** Ends the stream without a frame. */
  close(code: number | undefined): void {
    if (this.#isClosed) return;
    const { outbox, streams } = this.#home;
    this.#isClosed = true;
    this.#closeCode = code;
    this.stopReading();
    streams.delete(this.id);
    outbox.removeSender(this);
    this.#queue.drop(outbox.due);
    this.#tellClosed();
  }

  /** `frameBytes` also counts the padding. */
  receiveData(bytes: Uint8Array, start: number, end: number, frameBytes: number): void {
    this.#receiveWindow -= frameBytes;
    if (this.hasPeerEnded) this.reset(ERRORS.streamClosed);
    else if (!this.hasPeerHead) this.reset(ERRORS.protocol);
    else if (this.#receiveWindow < 0) this.reset(ERRORS.flowControl);
    else if (this.#isReading) this.reader.push(bytes, start, end);
  }

  receiveHead(headers: Headers): void {
    this.hasPeerHead = true;
    this.#listener?.opened?.(headers);
  }

  /** Call after each frame of data or headers. */
  received(isLast: boolean, trailers?: Headers): void {
    this.hasPeerEnded ||= isLast;
    this.#peerTrailers = trailers;
    this.#afterReading();
  }

  widen(bytes: number): void {
    this.#credit += bytes;
    if (bytes === 0) this.reset(ERRORS.protocol);
    else if (this.sendWindow > U31_MAX) this.reset(ERRORS.flowControl);
    else this.schedule();
  }

  get sendWindow(): number {
    return this.#home.sendWindowBytes + this.#credit;
  }

  schedule(): void {
    if (this.#queue.bytes > 0 && this.sendWindow > 0) this.#home.outbox.addSender(this);
  }

  writeData(writer: FrameWriter, bytesMax: number): number {
    const { isClient, outbox } = this.#home;
    const length = Math.min(this.#queue.bytes, bytesMax, this.sendWindow);
    if (length <= 0) return 0;
    const isLast = length === this.#queue.bytes && this.#trailers !== undefined;
    writer.head(DATA, isLast && isClient ? END_STREAM : 0, this.id, length);
    this.#queue.write(writer, length, outbox.due);
    this.#credit -= length;
    if (isLast && !isClient) this.#queueEnd();
    else this.schedule();
    return length;
  }

  #queueEnd(): void {
    const { isClient, outbox } = this.#home;
    if (isClient) outbox.queue(DATA, END_STREAM, this.id, NOTHING);
    else {
      const isPlain = this.reader.isPlain && this.#hasOwnHead;
      const last = isPlain ? NOTHING : (this.#trailers as Uint8Array);
      // A client that is still sending is told to stop (RFC 9113 §8.1).
      outbox.queue(isPlain ? DATA : HEADERS, END_STREAM, this.id, last, () =>
        this.hasPeerEnded ? this.close(ERRORS.none) : this.reset(ERRORS.none),
      );
    }
  }

  #afterReading(): void {
    const { reader } = this;
    if (!this.#isReading) return;
    this.#countBacklog();
    if (!this.hasPeerEnded) this.#openWindow();
    else if (reader.isDrained) this.#end();
  }

  /** Memory is the only reason to withhold a window: what is buffered counts, and what is reserved is added. */
  #openWindow(): void {
    const { outbox, receiveWindowBytes } = this.#home;
    const { backlogBytes, missingBytes } = this.reader;
    const wanted = Math.min(U31_MAX, receiveWindowBytes + missingBytes - backlogBytes);
    const bytes = wanted - this.#receiveWindow;
    const isNeeded = this.#receiveWindow + backlogBytes < missingBytes;
    if (bytes <= 0 || (2 * bytes < receiveWindowBytes && !isNeeded)) return;
    this.#receiveWindow = wanted;
    outbox.queue(WINDOW_UPDATE, 0, this.id, u32Payload(bytes));
  }

  #end(): void {
    const { isWithinMessage } = this.reader;
    const hasSentAll = this.#trailers !== undefined && this.#queue.bytes === 0;
    this.stopReading();
    this.#listener?.ended(this.#peerTrailers, isWithinMessage);
    // The server's trailers end the whole call.
    if (this.#home.isClient && hasSentAll) this.close(ERRORS.none);
    else if (this.#home.isClient) this.reset(ERRORS.none);
  }

  stopReading(): void {
    this.#isReading = false;
    this.reader.stop();
    this.#countBacklog();
  }

  #countBacklog(): void {
    const bytes = this.reader.backlogBytes - this.#backlogBytes;
    this.#home.backlogBytes += bytes;
    if (this.#home.shared !== undefined) this.#home.shared.bytes += bytes;
    this.#backlogBytes = this.reader.backlogBytes;
  }

  #tellClosed(): void {
    const { outbox } = this.#home;
    const listener = this.#listener;
    if (listener !== undefined) outbox.due.push(() => listener.closed(this.#closeCode));
    outbox.wake();
  }
}
