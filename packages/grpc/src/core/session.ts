/**
 * One end of an HTTP/2 connection that carries gRPC. It takes bytes, calls the listeners of its streams,
 * and gives the bytes to send. docs/spec/grpc.md has its invariants.
 */
import { type Frame, FrameReader } from "../wire/frame-reader.ts";
import * as H2 from "../wire/frames.ts";
import { ConnectionError, ERRORS, NOTHING, U31_MAX, u32At, u32Payload } from "../wire/frames.ts";
import type { Headers } from "../wire/hpack.ts";
import { isGrpcRequest, NOT_GRPC, STATUS_CODES, trailersOf } from "../wire/metadata.ts";
import { type HeaderBlock, HeaderBlocks, paddingOf } from "./header-blocks.ts";
import { Outbox } from "./outbox.ts";
import { ownSettings, readSettings, SESSION_LIMITS, type SessionLimits } from "./settings.ts";
import { type CallStream, Stream, type StreamHome } from "./stream.ts";

export interface SessionOptions extends Partial<SessionLimits> {
  /** Makes this end a server. Called for each call that arrives. */
  readonly accept?: ((stream: CallStream, headers: Headers) => void) | undefined;
  /** Takes the requests that are not gRPC. Their bodies have no prefixes, and end without trailers. Default: 415. */
  readonly acceptPlain?: ((stream: CallStream, headers: Headers) => void) | undefined;
  /** Counts what the paused streams of several sessions buffer. Beyond its limit, each session gets one window. */
  readonly sharedBacklog?: { bytes: number; readonly bytesMax: number } | undefined;
  /** Called when the peer's first frame has shown that it speaks HTTP/2. */
  readonly greeted?: (() => void) | undefined;
  /** For tests of running out of ids. Default 1. */
  readonly firstStreamId?: number | undefined;
}

/** What some input has cost. */
export interface Work {
  /** In calls. Messages and window updates are free, and ten pings, resets or other frames are one call. */
  calls: number;
  /** Frames and messages. */
  items: number;
  bytes: number;
}

/** Only streams are held back, so the window of the connection is opened again as soon as data arrives. */
const CONNECTION_WINDOW_BYTES: number = 16 * 1_024 * 1_024;
/** `receive` stops after this many frames and messages, whatever they cost. */
const ITEMS_MAX = 1_024;
const CONTROL_COST = 0.1;
/** Headers may expand a thousandfold, and settings concern every stream. */
const HEADER_BYTES_PER_CALL = 1_024;
const STREAMS_PER_CALL = 256;
const PING_BYTES = 8;

const TOO_MANY: Uint8Array = trailersOf({
  code: STATUS_CODES.unavailable,
  message: "this connection has too many open calls",
});
const TOO_LARGE: Uint8Array = trailersOf({
  code: STATUS_CODES.resourceExhausted,
  message: "the headers of this call are too large",
});

export class Session {
  /** Why the connection has failed, by a fault of the peer or by its word. */
  failure: string | undefined;
  readonly #options: SessionOptions;
  readonly #limits: SessionLimits;
  readonly #home: StreamHome;
  readonly #outbox: Outbox;
  readonly #frames: FrameReader;
  readonly #blocks = new HeaderBlocks();
  /** The highest id of a stream so far. Only clients begin streams. */
  #lastId: number;
  #peerStreamsMax: number = U31_MAX;
  #unconfirmedBytes = 0;
  #isGreeted = false;
  #isDraining = false;
  #hasSaidGoAway = false;
  /** The last stream that this server has acted on. */
  #acceptedId = 0;
  #isOver = false;

  /** `wake` is called whenever `takeOutput` or `tell` may have something new to do. */
  constructor(options: SessionOptions, wake: () => void) {
    const isClient = options.accept === undefined;
    const outbox = new Outbox(isClient, wake);
    this.#options = options;
    this.#limits = { ...SESSION_LIMITS, ...options };
    this.#outbox = outbox;
    this.#frames = new FrameReader(!isClient);
    this.#lastId = (options.firstStreamId ?? 1) - 2;
    this.#home = {
      isClient,
      outbox,
      streams: new Map(),
      sendWindowBytes: H2.FIRST_WINDOW_BYTES,
      receiveWindowBytes: this.#limits.streamWindowBytes,
      backlogBytes: 0,
      shared: options.sharedBacklog,
    };
    outbox.queue(H2.SETTINGS, 0, 0, ownSettings(isClient, this.#limits));
    outbox.queue(H2.WINDOW_UPDATE, 0, 0, u32Payload(CONNECTION_WINDOW_BYTES));
  }

  get isBetweenCalls(): boolean {
    return this.#lastId > 0 && this.streamCount === 0;
  }

  /** Whether a message waits for its window, or for the socket. */
  get hasUnsent(): boolean {
    return this.#home.streams.values().some(({ unsentBytes }) => unsentBytes > 0);
  }

  get streamCount(): number {
    return this.#home.streams.size;
  }

  /** Whether it takes no new calls: either side has said so, the ids are used up, or it is over. */
  get isDraining(): boolean {
    return this.#isDraining;
  }

  /** Whether nothing more will be sent, so that the socket can be closed. */
  get isDone(): boolean {
    return this.#isDraining && this.streamCount === 0 && !this.#outbox.hasOutput;
  }

  get hasOutput(): boolean {
    return this.#outbox.hasOutput;
  }

  /** Whether there is nothing to send, to tell or to close. */
  get isSettled(): boolean {
    return !this.#isDraining && !this.#outbox.hasOutput && this.#outbox.due.length === 0;
  }

  /** Whether input should wait until output has been taken, because the peer asks faster than it reads. */
  get isBacklogged(): boolean {
    return this.#outbox.isBacklogged;
  }

  /** Begins a call with a `requestHead`. Undefined if it is draining, or at the server's limit of calls. */
  open(head: Uint8Array): CallStream | undefined {
    if (this.#isDraining || this.streamCount >= this.#peerStreamsMax) return undefined;
    this.#lastId += 2;
    const stream = new Stream(this.#lastId, this.#home);
    this.#outbox.queue(H2.HEADERS, 0, stream.id, head);
    if (this.#lastId + 2 > U31_MAX) this.drain();
    return stream;
  }

  /** Reads until the chunk ends or has cost `callsMax`. The bytes that `work` does not count must come again. */
  receive(chunk: Uint8Array, callsMax: number): Work {
    const work = { calls: 0, items: 0, bytes: chunk.length };
    const frames = this.#frames;
    frames.at = 0;
    try {
      while (!this.#isOver && work.calls < callsMax && work.items < ITEMS_MAX) {
        const frame = frames.next(chunk);
        if (frame === undefined) break;
        work.items++;
        this.#take(frame, work);
      }
      if (!this.#isOver) work.bytes = frames.at;
    } catch (thrown) {
      if (!(thrown instanceof ConnectionError)) throw thrown;
      this.#goAway(thrown.code, thrown.message);
      this.abort(thrown.message);
    }
    return work;
  }

  /** The pieces of one write. Call `tell` when the socket has them. */
  takeOutput(bytesMax: number): readonly Uint8Array[] {
    return this.#outbox.take(bytesMax);
  }

  /** Tells the listeners what has been sent, and which streams are closed. */
  tell(): void {
    for (const call of this.#outbox.due.splice(0)) call();
  }

  ping(): void {
    if (!this.#isOver) this.#outbox.queue(H2.PING, 0, 0, new Uint8Array(PING_BYTES));
  }

  /** Takes no new calls, and lets the open ones finish. A client may repeat those that come too late. */
  drain(): void {
    if (!this.#hasSaidGoAway && !this.#isOver) this.#goAway(ERRORS.none, "");
  }

  /** Closes all streams, because the connection is gone or broken. */
  abort(failure?: string): void {
    this.failure ??= failure;
    this.#isOver = true;
    this.#isDraining = true;
    for (const stream of this.#home.streams.values()) stream.close(undefined);
    this.#outbox.wake();
  }

  #goAway(code: number, reason: string): void {
    this.#isDraining = true;
    this.#hasSaidGoAway = true;
    this.#outbox.queue(H2.GOAWAY, 0, 0, H2.goAwayPayload(this.#acceptedId, code, reason));
  }

  #take(frame: Frame, work: Work): void {
    const { end, start, type } = frame;
    if (!this.#isGreeted && (type !== H2.SETTINGS || frame.flags & H2.ACK))
      throw new ConnectionError(ERRORS.protocol, "the first frame must be SETTINGS");
    if (type === H2.HEADERS || type === H2.CONTINUATION || this.#blocks.isWithinBlock) {
      work.calls += 1 + Math.floor((end - start) / HEADER_BYTES_PER_CALL);
      const block = this.#blocks.take(frame);
      if (block !== undefined) this.#takeHeaders(block);
    } else if (type === H2.DATA) this.#takeData(frame, work);
    else if (type === H2.WINDOW_UPDATE) this.#takeWindow(frame);
    else {
      work.calls += CONTROL_COST;
      this.#takeControl(frame, work);
    }
  }

  /** Undefined for a stream that is closed: its peer may not have known that yet. */
  #streamOf(id: number): Stream | undefined {
    if (id % 2 === 1 && id <= this.#lastId) return this.#home.streams.get(id);
    throw new ConnectionError(ERRORS.protocol, `stream ${id} has not been opened`);
  }

  #takeData(frame: Frame, work: Work): void {
    const stream = this.#streamOf(frame.id);
    const length = frame.end - frame.start;
    const start = frame.start + (frame.flags & H2.PADDED ? 1 : 0);
    const end = frame.end - paddingOf(frame);
    const isLast = (frame.flags & H2.END_STREAM) !== 0;
    if (start === end && !(isLast && stream)) work.calls += CONTROL_COST;
    this.#unconfirmedBytes += length;
    if (4 * this.#unconfirmedBytes >= CONNECTION_WINDOW_BYTES) {
      this.#outbox.queue(H2.WINDOW_UPDATE, 0, 0, u32Payload(this.#unconfirmedBytes));
      this.#unconfirmedBytes = 0;
    }
    if (stream === undefined) return;
    const { count } = stream.reader;
    stream.receiveData(frame.bytes, start, end, length);
    stream.received(isLast);
    work.items += stream.reader.count - count;
    const shared = this.#options.sharedBacklog;
    const isShort = shared !== undefined && shared.bytes > shared.bytesMax;
    const bytesMax = isShort ? this.#limits.streamWindowBytes : this.#limits.backlogBytesMax;
    if (this.#home.backlogBytes > bytesMax && stream.reader.backlogBytes > 0)
      stream.reset(ERRORS.enhanceYourCalm);
  }

  #takeHeaders({ endsStream, headers, id }: HeaderBlock): void {
    if (!this.#home.isClient && id % 2 === 1 && id > this.#lastId) {
      this.#lastId = id;
      // The client knows from GOAWAY that this call is not acted on.
      if (!this.#hasSaidGoAway) this.#accept(id, endsStream, headers);
      return;
    }
    const stream = this.#streamOf(id);
    if (stream === undefined) {
      // Trailers may have crossed a reset, but nothing would ever answer a request (RFC 9113 §5.1.1).
      if (id === this.#lastId || typeof headers === "string" || !headers.has(":path")) return;
      throw new ConnectionError(ERRORS.protocol, `stream ${id} can't begin after ${this.#lastId}`);
    }
    if (stream.hasPeerEnded) stream.reset(ERRORS.streamClosed);
    else if (typeof headers === "string") stream.reset(ERRORS.protocol);
    else if (endsStream) stream.received(true, this.#home.isClient ? headers : undefined);
    else if (stream.hasPeerHead) stream.reset(ERRORS.protocol);
    else if (!headers.get(":status")?.startsWith("1")) stream.receiveHead(headers);
  }

  #accept(id: number, endsStream: boolean, headers: HeaderBlock["headers"]): void {
    const isTooMany = this.streamCount >= this.#limits.streamsMax;
    const stream = new Stream(id, this.#home);
    this.#acceptedId = id;
    stream.hasPeerEnded = endsStream;
    if (headers === "too large") stream.finish(TOO_LARGE);
    else if (headers === "malformed" || !headers.has(":path")) stream.reset(ERRORS.protocol);
    else if (!isGrpcRequest(headers)) this.#acceptPlain(stream, headers, isTooMany);
    else if (isTooMany) stream.finish(TOO_MANY);
    else this.#options.accept?.(stream, headers);
  }

  #acceptPlain(stream: Stream, headers: Headers, isTooMany: boolean): void {
    const { acceptPlain } = this.#options;
    stream.reader.isPlain = acceptPlain !== undefined;
    if (acceptPlain === undefined) stream.refuse(NOT_GRPC);
    else if (isTooMany) stream.reset(ERRORS.refusedStream);
    else acceptPlain(stream, headers);
  }

  #takeWindow(frame: Frame): void {
    const bytes = u32At(payloadOf(frame, 4), 0) & U31_MAX;
    if (frame.id !== 0) {
      this.#streamOf(frame.id)?.widen(bytes);
      return;
    }
    this.#outbox.window += bytes;
    if (bytes === 0) throw new ConnectionError(ERRORS.protocol, "a window is widened by nothing");
    if (this.#outbox.window > U31_MAX) throw tooWide();
    if (this.#outbox.hasOutput) this.#outbox.wake();
  }

  #takeControl(frame: Frame, work: Work): void {
    const { flags, id, type } = frame;
    const isOfConnection = type === H2.SETTINGS || type === H2.PING || type === H2.GOAWAY;
    if (type === H2.PUSH_PROMISE || (isOfConnection ? id !== 0 : type === H2.PRIORITY && id === 0))
      throw new ConnectionError(ERRORS.protocol, `a frame of type ${type} is out of place`);
    if (type === H2.RST_STREAM) {
      const code = u32At(payloadOf(frame, 4), 0);
      const stream = this.#streamOf(id);
      // A reset after the trailers only tells a client to stop sending.
      if (!(this.#home.isClient && stream?.hasPeerEnded)) stream?.closeByPeer(code);
    } else if (type === H2.PING) {
      const payload = payloadOf(frame, PING_BYTES);
      if (!(flags & H2.ACK)) this.#outbox.queue(H2.PING, H2.ACK, 0, new Uint8Array(payload));
    } else if (type === H2.SETTINGS) {
      if (flags & H2.ACK) payloadOf(frame, 0);
      else this.#takeSettings(frame, work);
    } else if (type === H2.GOAWAY) this.#takeGoAway(frame, work);
    else if (type === H2.PRIORITY) payloadOf(frame, 5);
  }

  #takeSettings(frame: Frame, work: Work): void {
    const { hasTableSize, streamsMax, windowBytes } = readSettings(frame);
    this.#outbox.mustEmptyTable ||= hasTableSize;
    this.#peerStreamsMax = streamsMax ?? this.#peerStreamsMax;
    work.calls += Math.floor((frame.end - frame.start) / HEADER_BYTES_PER_CALL);
    if (windowBytes !== undefined) {
      this.#home.sendWindowBytes = windowBytes;
      work.calls += this.streamCount / STREAMS_PER_CALL;
      for (const stream of this.#home.streams.values()) {
        if (stream.sendWindow > U31_MAX) throw tooWide();
        stream.schedule();
      }
    }
    this.#outbox.queue(H2.SETTINGS, H2.ACK, 0, NOTHING);
    if (this.#isGreeted) return;
    this.#isGreeted = true;
    this.#options.greeted?.();
  }

  #takeGoAway({ bytes, end, start }: Frame, work: Work): void {
    if (end - start < 8) throw new ConnectionError(ERRORS.frameSize, "GOAWAY is too short");
    const lastId = u32At(bytes, start) & U31_MAX;
    const code = u32At(bytes, start + 4);
    if (code !== ERRORS.none)
      this.failure ??= `the peer has ended the connection with code ${code}`;
    this.drain();
    if (!this.#home.isClient) return;
    work.calls += this.streamCount / STREAMS_PER_CALL;
    for (const stream of this.#home.streams.values())
      if (stream.id > lastId) stream.closeByPeer(ERRORS.refusedStream);
  }
}

/** @throws ConnectionError unless the payload has exactly this length */
function payloadOf({ bytes, end, start, type }: Frame, length: number): Uint8Array {
  if (end - start === length) return bytes.subarray(start, end);
  throw new ConnectionError(ERRORS.frameSize, `a frame of type ${type} must have ${length} bytes`);
}

function tooWide(): ConnectionError {
  return new ConnectionError(ERRORS.flowControl, "a window is wider than 2^31 - 1 bytes");
}
