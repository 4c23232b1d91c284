/**
 * Limits how fast connections are read. Calls, headers, resets and pings cost a node far more than
 * their sender. So each connection gets a small allowance, which is enough for a member, and all
 * connections share another one. A connection that exceeds both is not refused, but read more slowly.
 * Messages on a stream (Raft, snapshots and forwarded writes) are free, and so are the calls of a member
 * that TLS has proved.
 */
import type { Socket } from "node:net";
import type { Duplex } from "node:stream";
import { type Allowance, type Logger, TokenBucket } from "@caucus/base";
import { type Pacer, pacerOf, type Work } from "@caucus/grpc";
import { identityOf } from "@caucus/security";
import type { MessageMemory } from "../grpc/server-call.ts";
import { ArrivalBudget, type Sender } from "./arrival-budget.ts";

/** Calls that each connection may always make. A member makes few, and pings now and then. */
export const OWN_CALLS: Allowance = { perSecond: 1, burst: 5 };

/** Allowance for further calls, shared by all connections. */
export const SHARED_CALLS: Allowance = { perSecond: 100, burst: 20 };

/** What a stranger may do before it pays. One call with its greeting needs no second turn. */
export const CALLS_AT_ONCE = 2;

/** The incomplete bytes that a stranger may always have. That is enough for a normal request. */
const OWN_BYTES: number = 256 * 1024;

/** How long a connection rests once both allowances are spent, in ms. */
const REST_MS = 100;

/** Minimum time between two log lines about slowed connections, in ms. */
const LOG_EVERY_MS = 10_000;

type Connection = Duplex & Partial<Pick<Socket, "remoteAddress">>;

/** What all connections of a server share. */
export class ConnectionPacer {
  readonly calls: TokenBucket = new TokenBucket(SHARED_CALLS, now);
  readonly turn: Pacer = pacerOf("members");
  readonly arrivals: ArrivalBudget = new ArrivalBudget(now);
  /** The incomplete bytes that a connection may always have if it is a member's; otherwise undefined. */
  readonly memberBytesOf: (connection: Duplex) => number | undefined;
  readonly #logger: Logger;
  #slowed = 0;
  #nextLogMs: number = Number.NEGATIVE_INFINITY;

  constructor(logger: Logger, memberBytesOf: (connection: Duplex) => number | undefined) {
    this.memberBytesOf = memberBytesOf;
    this.#logger = logger;
  }

  /** Number of connections that were slowed down or cut. */
  get slowed(): number {
    return this.#slowed;
  }

  note(socket: Connection, message: string): void {
    this.#slowed++;
    if (now() < this.#nextLogMs) return;
    this.#nextLogMs = now() + LOG_EVERY_MS;
    this.#logger.warn(message, { address: socket.remoteAddress, slowed: this.#slowed });
  }
}

export class PacedConnection implements Pacer, MessageMemory, Sender {
  readonly #socket: Connection;
  readonly #shared: ConnectionPacer;
  /** Undefined for a member that TLS has proved. */
  readonly #calls: TokenBucket | undefined;
  /**
   * The calls that wait for memory. Meanwhile the connection is not read: the window of a stream is wide
   * enough for a distant member, and so too wide to be buffered for each stranger.
   */
  readonly #waiting: Set<() => void> = new Set();
  #readOn: (() => void) | undefined;
  #isSlowed: boolean = false;

  constructor(socket: Connection, shared: ConnectionPacer) {
    this.#socket = socket;
    this.#shared = shared;
    const isProved = identityOf(socket).kind === "member";
    this.#calls = isProved ? undefined : new TokenBucket(OWN_CALLS, now);
    socket.once("close", () => shared.arrivals.forget(this));
  }

  get ownBytes(): number {
    return this.#shared.memberBytesOf(this.#socket) ?? OWN_BYTES;
  }

  allowance(): number {
    if (this.#waiting.size > 0 || !this.#spend(0)) return 0;
    const allowance = this.#shared.turn.allowance();
    return this.#calls === undefined ? allowance : Math.min(allowance, CALLS_AT_ONCE);
  }

  spent(work: Work): void {
    this.#shared.turn.spent(work);
    if (work.calls > 0) this.#spend(work.calls);
  }

  wait(resume: () => void): void {
    const { turn } = this.#shared;
    if (this.#socket.destroyed) turn.wait(resume);
    else if (this.#waiting.size > 0) this.#readOn = resume;
    else if (this.#spend(0)) turn.wait(resume);
    else {
      if (!this.#isSlowed) this.#note("slowing down a gRPC connection that sends too many calls");
      this.#isSlowed = true;
      setTimeout(resume, REST_MS).unref();
    }
  }

  reserve(bytes: number, retry: () => void): boolean {
    if (this.#shared.arrivals.reserve(this, bytes)) return true;
    this.#waiting.add(retry);
    return false;
  }

  release(bytes: number): void {
    this.#shared.arrivals.release(this, bytes);
  }

  retry(): void {
    const [waiting, readOn] = [[...this.#waiting], this.#readOn];
    this.#waiting.clear();
    this.#readOn = undefined;
    for (const retry of waiting) retry();
    if (readOn !== undefined) this.wait(readOn);
  }

  cut(): void {
    this.#note(
      "closed a gRPC connection with an unfinished message, because there are too many of them",
    );
    this.#socket.destroy();
  }

  /** Returns false if both allowances are spent. */
  #spend(calls: number): boolean {
    return this.#calls === undefined || this.#calls.spend(calls) || this.#shared.calls.spend(calls);
  }

  #note(message: string): void {
    this.#shared.note(this.#socket, message);
  }
}

function now(): number {
  return performance.now();
}
