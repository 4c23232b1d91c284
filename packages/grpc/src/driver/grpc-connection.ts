/** Puts a session on a socket: reads in turns, writes once for each turn, pings, and closes. */

import type { Duplex } from "node:stream";
import { peerTimeout, processScheduler } from "@caucus/base";
import { KeepAlive, type KeepAliveOptions } from "../core/keep-alive.ts";
import { Session, type SessionOptions } from "../core/session.ts";
import type { CallStream } from "../core/stream.ts";
import { type Pacer, pacerOf } from "./pacer.ts";

export interface GrpcConnectionOptions extends SessionOptions {
  /** Default: no pings. */
  readonly keepAlive?: KeepAliveOptions | undefined;
  /** Default: that of the class `frames`. */
  readonly pacer?: Pacer | undefined;
  /** A peer that needs longer than this to take one write is cut off. Default 60,000. */
  readonly stallMs?: number | undefined;
  /** About how much data one write has, and so one turn of the event loop. Default 256 KiB. */
  readonly writeBytes?: number | undefined;
  /** For a client: so many new calls are written before their turn ends. Default: no limit. */
  readonly writeCalls?: number | undefined;
  /** Called once, after all streams are closed. */
  readonly closed?: (() => void) | undefined;
}

/** One write has about this much data, so that no ping or small answer waits behind more. */
const WRITE_BYTES: number = 256 * 1_024;
const STALL_MS = 60_000;
/** After its last frame, a connection is kept for this long: closing it at once could lose that frame. */
const LINGER_MS = 1_000;

export class GrpcConnection {
  readonly #socket: Duplex;
  readonly #options: GrpcConnectionOptions;
  readonly #pacer: Pacer;
  readonly #session: Session;
  readonly #keepAlive: KeepAlive | undefined;
  /** What has been read from the socket and not processed. The socket is paused meanwhile. */
  #unread: Uint8Array | undefined;
  #waitsFor: "turn" | "peer" | undefined;
  #unwrittenCalls = 0;
  #isAwake = false;
  #isWriting = false;
  /** Whether the socket has taken the last write at once. TLS never does. */
  #isPrompt = false;
  #isEnding = false;
  #cancelLook: (() => void) | undefined;
  /** Destroys the socket after a stalled write, or after the last frame. */
  #endTimer: NodeJS.Timeout | undefined;

  /** The socket may be paused, or still be connecting. It belongs to the connection from now on. */
  constructor(socket: Duplex, options: GrpcConnectionOptions) {
    this.#socket = socket;
    this.#options = options;
    this.#pacer = options.pacer ?? pacerOf("frames");
    this.#session = new Session(options, () => this.#wake());
    this.#keepAlive = options.keepAlive && new KeepAlive(options.keepAlive, performance.now());
    // Otherwise the peer's end would close the socket while its last frames still wait for their turn.
    socket.allowHalfOpen = true;
    socket.on("data", (chunk: Uint8Array) => this.#read(chunk));
    socket.on("error", ({ message }) => this.destroy(message));
    socket.on("end", () => {
      if (this.#unread === undefined) this.destroy();
    });
    // Thousands of connections can close at once, so ending their streams takes its turn too.
    const close = (): void => this.#pacer.wait(() => this.#close());
    if (socket.destroyed) close();
    else socket.once("close", close).resume();
    this.#lookLater();
  }

  /** Whether it takes no new calls. */
  get isDraining(): boolean {
    return this.#session.isDraining || this.#socket.destroyed;
  }

  /** Whether a message waits for its window, or for the socket. */
  get hasUnsent(): boolean {
    return this.#session.hasUnsent;
  }

  get openCalls(): number {
    return this.#session.streamCount;
  }

  /** What has gone wrong with the connection, if that is known. */
  get failure(): string | undefined {
    return this.#session.failure;
  }

  /** For how long the peer has sent nothing. Always 0 without `keepAlive`. */
  get silentMs(): number {
    return this.#keepAlive === undefined ? 0 : performance.now() - this.#keepAlive.heardMs;
  }

  /** For a client: begins a call with a `requestHead`. Undefined if nothing can be sent. */
  open(head: Uint8Array): CallStream | undefined {
    if (this.#unwrittenCalls === this.#options.writeCalls) this.flush();
    this.#unwrittenCalls++;
    return this.#socket.destroyed ? undefined : this.#session.open(head);
  }

  /** Sends GOAWAY, and closes the socket once the open calls have ended. */
  drain(): void {
    this.#session.drain();
  }

  /**
   * Writes now what would wait for the end of this turn, for a user that has made its own batch. No
   * listener is called within this call.
   */
  flush(): void {
    const session = this.#session;
    if (this.#isWriting || !this.#socket.writable || !session.hasOutput) return;
    this.#write(session.takeOutput(this.#options.writeBytes ?? WRITE_BYTES));
  }

  /** Like `send()` and then `flush()`, but leaves nothing for the end of this turn if all has been written. */
  sendNow(send: () => void): void {
    const wasAwake = this.#isAwake;
    this.#isAwake = true;
    send();
    this.flush();
    this.#isAwake = wasAwake;
    if (!this.#session.isSettled || this.#waitsFor === "peer") this.#wake();
  }

  destroy(failure?: string): void {
    this.#session.failure ??= failure;
    this.#socket.destroy();
  }

  #read(chunk: Uint8Array): void {
    const session = this.#session;
    const allowance = session.isBacklogged ? 0 : this.#pacer.allowance();
    const work = allowance > 0 ? session.receive(chunk, allowance) : undefined;
    if (work !== undefined) this.#pacer.spent(work);
    this.#keepAlive?.heard(performance.now());
    if (work?.bytes === chunk.length) return;
    this.#unread = chunk.subarray(work?.bytes ?? 0);
    this.#socket.pause();
    this.#waitsFor = session.isBacklogged ? "peer" : "turn";
    if (this.#waitsFor === "turn") this.#pacer.wait(() => this.#readOn());
  }

  #readOn(): void {
    const unread = this.#unread;
    this.#unread = undefined;
    this.#waitsFor = undefined;
    if (unread === undefined) return;
    this.#read(unread);
    if (this.#unread !== undefined) return;
    if (this.#socket.readableEnded) this.destroy();
    else this.#socket.resume();
  }

  #wake(): void {
    if (this.#isAwake) return;
    this.#isAwake = true;
    processScheduler.at("flush", () => this.#flush());
  }

  #flush(): void {
    const session = this.#session;
    this.flush();
    this.#isAwake = false;
    session.tell();
    if (this.#waitsFor === "peer" && !session.isBacklogged) this.#readOn();
    if (session.isDone && !this.#isWriting) this.#end();
  }

  #write(pieces: readonly Uint8Array[]): void {
    const socket = this.#socket;
    const last = pieces.at(-1);
    if (last === undefined) return;
    this.#isWriting = true;
    this.#unwrittenCalls = 0;
    this.#keepAlive?.sent(performance.now());
    if (pieces.length === 1 && this.#isPrompt && !this.#session.hasOutput && !this.isDraining) {
      // A callback costs a tick, so it is only asked for if the write has to wait.
      socket.write(last);
      this.#isWriting = socket.writableLength > 0;
      if (this.#isWriting) socket.write(new Uint8Array(0), this.#written);
    } else if (pieces.length === 1) socket.write(last, this.#written);
    else {
      socket.cork();
      for (let at = 0; at < pieces.length - 1; at++) socket.write(pieces[at]);
      socket.write(last, this.#written);
      socket.uncork();
    }
    // Nearly every write is taken at once, and needs no timer.
    this.#isPrompt = socket.writableLength === 0;
    if (this.#isPrompt) return;
    const stalled = (): void => this.destroy("the peer reads nothing");
    this.#endTimer = setTimeout(stalled, this.#options.stallMs ?? STALL_MS).unref();
  }

  readonly #written = (): void => {
    this.#isWriting = false;
    clearTimeout(this.#endTimer);
    this.#endTimer = undefined;
    if (this.#session.hasOutput || this.#session.isDone) this.#wake();
  };

  #end(): void {
    if (this.#isEnding || this.#socket.destroyed) return;
    this.#isEnding = true;
    this.#socket.end();
    this.#endTimer = setTimeout(() => this.destroy(), LINGER_MS).unref();
  }

  #lookLater(): void {
    if (this.#keepAlive === undefined || this.#socket.destroyed) return;
    const nowMs = performance.now();
    const delayMs = Math.ceil(this.#keepAlive.nextLookMs(nowMs) - nowMs);
    this.#cancelLook = peerTimeout(Math.max(1, delayMs), () => this.#look());
  }

  #look(): void {
    const nowMs = performance.now();
    if (this.#waitsFor === "turn") this.#keepAlive?.heard(nowMs);
    const verdict = this.#keepAlive?.judge(nowMs, this.#session.isBetweenCalls);
    if (verdict === "dead") this.destroy("the peer is silent");
    if (verdict === "ping") this.#session.ping();
    this.#lookLater();
  }

  #close(): void {
    const session = this.#session;
    this.#cancelLook?.();
    clearTimeout(this.#endTimer);
    this.#unread = undefined;
    this.#pacer.spent({ calls: 0, items: 64 + 8 * session.streamCount, bytes: 0 });
    session.abort();
    session.tell();
    this.#options.closed?.();
  }
}
