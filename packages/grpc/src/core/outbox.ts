/** What a connection has to send, and in which order. */
import {
  CONTINUATION,
  END_HEADERS,
  FIRST_WINDOW_BYTES,
  FrameWriter,
  HEADERS,
  PAYLOAD_BYTES_MAX,
  PREFACE,
  WINDOW_UPDATE,
} from "../wire/frames.ts";
import { EMPTY_TABLE } from "../wire/hpack.ts";

/** While more frames than this wait that the peer has asked for, nothing further should be read. */
const REPLIES_MAX = 4_096;

/** A stream that has data to send, and window for it. */
export interface Sender {
  /** Writes one frame of at most `bytesMax` bytes of data. Returns how many it has written. */
  writeData(writer: FrameWriter, bytesMax: number): number;
}

interface QueuedFrame {
  readonly type: number;
  readonly flags: number;
  readonly id: number;
  readonly payload: Uint8Array;
  /** Called when the frame is written. It must only change the state of the core. */
  readonly written: (() => void) | undefined;
}

/** Frames without data go first, and then the streams take turns, one frame each. */
export class Outbox {
  /** How much data the peer takes on the whole connection. */
  window: number = FIRST_WINDOW_BYTES;
  /** Set whenever the peer may have lowered the size of its table of headers, and at the start. */
  mustEmptyTable = true;
  /** Calls of listeners, which wait until the output that they concern has been handed to the socket. */
  readonly due: (() => void)[] = [];
  readonly wake: () => void;
  #frames: QueuedFrame[] = [];
  readonly #senders = new Set<Sender>();
  #replies = 0;
  readonly #isClient: boolean;
  #needsPreface: boolean;

  /** `wake` is called whenever there may be something new to take. */
  constructor(isClient: boolean, wake: () => void) {
    this.#isClient = isClient;
    this.#needsPreface = isClient;
    this.wake = wake;
  }

  get hasOutput(): boolean {
    return this.#frames.length > 0 || (this.#senders.size > 0 && this.window > 0);
  }

  get isBacklogged(): boolean {
    return this.#replies > REPLIES_MAX;
  }

  queue(type: number, flags: number, id: number, payload: Uint8Array, written?: () => void): void {
    this.#frames.push({ type, flags, id, payload, written });
    // If a client stopped reading because of its own calls, both ends could wait for each other.
    const isOwnCall = this.#isClient && id !== 0 && type !== WINDOW_UPDATE;
    if (!isOwnCall) this.#replies++;
    this.wake();
  }

  addSender(sender: Sender): void {
    this.#senders.add(sender);
    this.wake();
  }

  removeSender(sender: Sender): void {
    this.#senders.delete(sender);
  }

  /** All frames without data, and then data until the output has about `bytesMax` bytes. */
  take(bytesMax: number): readonly Uint8Array[] {
    const writer = new FrameWriter();
    if (this.#needsPreface) writer.put(PREFACE);
    this.#needsPreface = false;
    this.#writeFrames(writer);
    // A sender that has more adds itself again, and so comes last.
    for (const sender of this.#senders) {
      if (this.window <= 0 || writer.bytes >= bytesMax) break;
      this.#senders.delete(sender);
      this.window -= sender.writeData(writer, Math.min(this.window, PAYLOAD_BYTES_MAX));
    }
    this.#writeFrames(writer);
    return writer.finish();
  }

  #writeFrames(writer: FrameWriter): void {
    if (this.#frames.length === 0) return;
    // This also reaches the frames that `written` adds.
    for (const { flags, id, payload, type, written } of this.#frames) {
      if (type === HEADERS) this.#writeHeaders(writer, flags, id, payload);
      else writer.frame(type, flags, id, payload);
      written?.();
    }
    this.#frames = [];
    this.#replies = 0;
  }

  #writeHeaders(writer: FrameWriter, flags: number, id: number, fields: Uint8Array): void {
    let block = this.mustEmptyTable ? Uint8Array.from([...EMPTY_TABLE, ...fields]) : fields;
    let type = HEADERS;
    this.mustEmptyTable = false;
    for (; block.length > PAYLOAD_BYTES_MAX; type = CONTINUATION) {
      writer.frame(type, type === HEADERS ? flags : 0, id, block.subarray(0, PAYLOAD_BYTES_MAX));
      block = block.subarray(PAYLOAD_BYTES_MAX);
    }
    writer.frame(type, (type === HEADERS ? flags : 0) | END_HEADERS, id, block);
  }
}
