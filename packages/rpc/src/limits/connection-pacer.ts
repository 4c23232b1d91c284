/**
 * Limits how fast connections are read. Calls, headers, resets and pings cost a node far more than
 * their sender, and Node's HTTP/2 module processes everything that it reads. So each connection
 * gets a small allowance, which is enough for a member, and all connections share another one. A
 * connection that exceeds both is not refused, but read more slowly. Messages on a stream (Raft,
 * snapshots and forwarded writes) are free, and so are the calls of a member that TLS has proved.
 */
import type { Socket } from "node:net";
import { Duplex } from "node:stream";
import type { Logger } from "@caucus/base";
import { type Allowance, TokenBucket } from "@caucus/base";
import { identityOf } from "@caucus/security";
import { ArrivalBudget } from "./arrival-budget.ts";
import type { ArrivingMessages } from "./arriving-messages.ts";
import { FrameScanner } from "./frame-scanner.ts";
import { TurnBudget } from "./turn-budget.ts";

/** Calls that each connection may always make. A member makes few, and pings now and then. */
export const OWN_CALLS: Allowance = { perSecond: 1, burst: 5 };

/** Allowance for further calls, shared by all connections. */
export const SHARED_CALLS: Allowance = { perSecond: 100, burst: 20 };

/** Limit on frames that one connection may pass on per turn of the event loop. */
const FRAMES_PER_TURN_MAX = 256;

/** A call takes about as much time as receiving this many bytes. */
const BYTES_PER_CALL = 128 * 1024;

/** How often to check a slowed connection, in ms. */
const LOOK_MS = 100;

/** Minimum time between two log lines about slowed connections, in ms. */
const LOG_EVERY_MS = 10_000;

type Connection = Duplex & Partial<Pick<Socket, "remoteAddress">>;

export class ConnectionPacer {
  readonly #logger: Logger;
  readonly #shared: TokenBucket = new TokenBucket(SHARED_CALLS, now);
  readonly #turn: TurnBudget = new TurnBudget();
  readonly #arrivals: ArrivalBudget<Connection>;
  #slowed = 0;
  #nextLogMs: number = Number.NEGATIVE_INFINITY;

  /**
   * Whether a connection belongs to a member. Members' messages are read even when too many bytes
   * of incomplete messages are in memory.
   */
  readonly #isPeer: (connection: Duplex) => boolean;

  constructor(logger: Logger, isPeer: (connection: Duplex) => boolean) {
    this.#isPeer = isPeer;
    this.#logger = logger;
    this.#arrivals = new ArrivalBudget((connection) => {
      this.#note(
        connection,
        "closed a gRPC connection with an unfinished message, because there are too many of them",
      );
      connection.destroy();
    }, now);
  }

  /** Number of connections that were slowed down or cut. */
  get slowed(): number {
    return this.#slowed;
  }

  /** Returns the stream to serve in place of `socket`. Both end together. */
  pace(socket: Connection): Duplex {
    const own = new TokenBucket(OWN_CALLS, now);
    const isProved = identityOf(socket).kind === "member";
    let isSlowed = false;
    const spend = (cost: number): boolean => {
      if (isProved || own.spend(cost) || this.#shared.spend(cost)) return true;
      if (!isSlowed) {
        this.#note(socket, "slowing down a gRPC connection that sends too many calls");
      }
      isSlowed = true;
      return false;
    };
    socket.once("close", () => this.#arrivals.forget(socket));
    const arrived = (messages: ArrivingMessages): void => this.#arrivals.note(socket, messages);
    const admits = (): boolean => this.#isPeer(socket) || this.#arrivals.admits(socket);
    return new PacedConnection(socket, { spend, admits, arrived, turn: this.#turn }).stream;
  }

  #note(socket: Connection, message: string): void {
    this.#slowed++;
    if (now() < this.#nextLogMs) return;
    this.#nextLogMs = now() + LOG_EVERY_MS;
    this.#logger.warn(message, { address: socket.remoteAddress, slowed: this.#slowed });
  }
}

interface Limits {
  /** Whether a frame with this cost, in calls, may be passed on. */
  readonly spend: (cost: number) => boolean;
  /** Whether there is room for more message data from this connection. */
  readonly admits: () => boolean;
  readonly arrived: (messages: ArrivingMessages) => void;
  readonly turn: TurnBudget;
}

class PacedConnection {
  readonly stream: Duplex;
  readonly #socket: Duplex;
  readonly #limits: Limits;
  readonly #scanner = new FrameScanner();
  /** Set while bytes that were read are waiting to be passed on. */
  #timer: NodeJS.Timeout | NodeJS.Immediate | undefined;
  #framesLeft = 0;

  constructor(socket: Duplex, limits: Limits) {
    this.#socket = socket;
    this.#limits = limits;
    this.stream = new Duplex({
      read: () => this.#readOn(),
      write: (chunk, _encoding, done) => void socket.write(chunk, done),
      writev: (chunks, done) => {
        socket.cork();
        for (const [at, { chunk }] of chunks.entries()) {
          socket.write(chunk, at === chunks.length - 1 ? done : undefined);
        }
        socket.uncork();
      },
      final: (done) => void socket.end(done),
      destroy: (error, done) => {
        socket.destroy();
        done(error);
      },
    });
    socket.on("data", (bytes: Buffer) => this.#take(bytes));
    socket.on("end", () => this.stream.push(null));
    socket.on("close", () => this.stream.destroy());
  }

  #readOn(): void {
    if (this.#timer === undefined) this.#socket.resume();
  }

  #take(bytes: Buffer): void {
    this.#timer = undefined;
    if (this.stream.destroyed) return;
    const hasRoom = this.#limits.admits();
    if (!hasRoom || !this.#limits.turn.takes(bytes.length)) {
      this.#socket.pause();
      const again = (): void => this.#take(bytes);
      this.#timer = hasRoom ? setImmediate(again) : setTimeout(again, LOOK_MS);
      return;
    }
    this.#framesLeft = FRAMES_PER_TURN_MAX;
    const length = this.#scanner.scan(bytes, (cost) => this.#mayPass(cost));
    this.#limits.arrived(this.#scanner.messages);
    if (this.stream.destroyed || this.#socket.destroyed) return;
    const wantsMore = length === 0 || this.stream.push(bytes.subarray(0, length));
    if (this.#scanner.isWaiting) {
      this.#socket.pause();
      const goOn = (): void => this.#take(bytes.subarray(length));
      this.#timer = this.#framesLeft === 0 ? setImmediate(goOn) : setTimeout(goOn, LOOK_MS);
    } else if (wantsMore) this.#readOn();
    else this.#socket.pause();
  }

  #mayPass(cost: number): boolean {
    if (!this.#limits.turn.takes(cost * BYTES_PER_CALL)) this.#framesLeft = 0;
    if (this.#framesLeft === 0 || (cost > 0 && !this.#limits.spend(cost))) return false;
    this.#framesLeft--;
    return true;
  }
}

function now(): number {
  return performance.now();
}
