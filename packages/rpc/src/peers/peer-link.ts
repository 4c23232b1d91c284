/**
 * Everything that this node sends to one peer: a bounded queue and one stream, which is reopened
 * with back-off whenever it breaks.
 *
 *   waiting --(back-off over, or the peer called us)--> connecting --(receipt, welcome)--> open
 *      ^------------------(error, refusal, timeout)----------+-----------------------------/
 *
 * In state `waiting`, messages are dropped, because Raft sends newer ones. In state `connecting`,
 * they are kept.
 */
import { CaucusError, type Logger, RELEASE, type Rng } from "@caucus/base";
import { encodeMessages, type FrameHeader, type MemberKey, type Message } from "@caucus/raft";
import type { ClientCall } from "../grpc/client-call.ts";
import { limitConnecting, probe } from "../grpc/connect-limit.ts";
import { Connection } from "../grpc/connection.ts";
import type { DialContext } from "../grpc/dial.ts";
import { isNobodyListening } from "../grpc/grpc-status.ts";
import { type LocalPeer, PEER_PROTOCOL } from "../grpc/protocol.ts";
import type {
  PeerAnswerMessage,
  PeerMessage,
  ReceiptMessage,
  RefusalMessage,
  WelcomeMessage,
} from "../messages/proto-types.ts";
import { frameHead, peerService } from "../messages/service-definitions.ts";
import type { PeerRegistry } from "../receipts/peer-registry.ts";
import { fromReceiptTableMessage } from "../receipts/receipt-wire.ts";
import { FrameQueue } from "./frame-queue.ts";

/** A peer that is away for less, in ms, is probably restarting, and is not worth a warning. */
const AWAY_QUIETLY_MS = 3_000;
const WARN_EVERY_MS = 300_000;

export type LinkState = "waiting" | "connecting" | "open";

/** Shared by all links of a transport. */
export interface LinkContext extends DialContext {
  readonly self: LocalPeer;
  readonly registry: PeerRegistry;
  readonly rng: Rng;
  readonly logger: Logger;
  readonly down: ((key: MemberKey) => void) | undefined;
}

/** Each attempt has its own connection, which is discarded if the attempt fails. */
interface LinkAttempt {
  readonly client: Connection;
  readonly call: ClientCall<PeerMessage, PeerAnswerMessage>;
  readonly address: string;
  readonly liftLimit: () => void;
  timer?: NodeJS.Timeout;
}

export class PeerLink {
  readonly key: MemberKey;
  readonly #context: LinkContext;
  readonly #frameHeader: FrameHeader;
  readonly #queue: FrameQueue;
  #addresses: readonly string[] = [];
  #addressTurn = 0;
  #state: LinkState = "waiting";
  #attempt: LinkAttempt | undefined;
  #retryTimer: NodeJS.Timeout | undefined;
  #failures = 0;
  #isFlushQueued: boolean = false;
  #refusal: string | undefined;
  #dropped = 0;
  #sentBytes = 0;
  /** When a stream was last open; initially, when the link was created. */
  #stoodMs = performance.now();
  /** When the log last said that the peer is away; undefined once it is back. */
  #warnedMs: number | undefined;
  #isClosed: boolean = false;

  constructor(key: MemberKey, context: LinkContext) {
    this.key = key;
    this.#context = context;
    const { self, config } = context;
    this.#frameHeader = { cluster: self.cluster, from: self.member.key, to: key };
    this.#queue = new FrameQueue(config.queueMessagesMax, config.queueBytesMax);
  }

  get state(): LinkState {
    return this.#state;
  }

  /** The address of the open stream; undefined if none is open. */
  get address(): string | undefined {
    return this.#state === "open" ? this.#attempt?.address : undefined;
  }

  /** Why the peer refused the last handshake; undefined once it has accepted one. */
  get refusal(): string | undefined {
    return this.#refusal;
  }

  /** Milliseconds since a stream was last open; 0 while one is. */
  get awayMs(): number {
    return this.#state === "open" ? 0 : performance.now() - this.#stoodMs;
  }

  /** Number of messages not sent because the queue was full or the peer was away. */
  get dropped(): number {
    return this.#dropped;
  }

  get sentBytes(): number {
    return this.#sentBytes;
  }

  /**
   * Sets the addresses to try in turn. An open stream stays open as long as its address is listed.
   */
  setAddresses(addresses: readonly string[]): void {
    if (addresses.join() !== this.#addresses.join()) this.#addressTurn = 0;
    this.#addresses = addresses;
    const current = this.#attempt?.address;
    if (current !== undefined && !addresses.includes(current)) this.#fail("moved", current);
    if (this.#attempt === undefined) this.connectNow();
  }

  send(message: Message): void {
    if (this.#state === "waiting" || !this.#queue.push(message)) {
      this.#dropped++;
      return;
    }
    if (this.#isFlushQueued || this.#state !== "open") return;
    // Everything queued in this turn of the event loop goes into one frame.
    this.#isFlushQueued = true;
    queueMicrotask(() => {
      this.#isFlushQueued = false;
      this.#flush();
    });
  }

  /** Call when the process at the other end of the stream is gone. */
  reconnect(): void {
    if (this.#state === "open") this.#drop();
    this.connectNow();
  }

  /** Call when the node's secrets have changed, so that both ends prove themselves again. */
  authenticateAgain(): void {
    this.#drop();
    this.connectNow();
  }

  /** Call when the peer is known to be up: skips the rest of the back-off. */
  connectNow(): void {
    if (this.#isClosed || this.#attempt !== undefined) return;
    clearTimeout(this.#retryTimer);
    const address = this.#addresses[this.#addressTurn % this.#addresses.length];
    if (address !== undefined) this.#connect(address);
  }

  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    clearTimeout(this.#retryTimer);
    this.#drop();
  }

  #connect(address: string): void {
    const { self } = this.#context;
    // N310: another member at this address gets only the hello, which tells it whom it has replaced.
    let mistake: string | undefined;
    const foundOther = ({ message }: CaucusError): void => {
      mistake = message;
    };
    const client = new Connection({ address, key: this.key, foundOther }, this.#context);
    const fail = (why: string): void => {
      if (this.#attempt !== attempt) return;
      this.#fail(why, address);
      this.#warnIfAway(why);
    };
    const liftLimit = limitConnecting(address, this.#context, (why) => {
      probe(address, this.#context);
      fail(why);
    });
    const call = client.call(peerService.Messages, {
      message: (answer) => {
        client.answered();
        if (mistake !== undefined) fail(mistake);
        else if (answer.receipt) void this.#given(attempt, answer.receipt);
        else if (answer.welcome) this.#welcomed(attempt, answer.welcome);
        else if (answer.refusal) this.#refused(attempt, answer.refusal);
      },
      ended: (error) => {
        if (error !== undefined && isNobodyListening(error)) this.#context.down?.(this.key);
        fail(mistake ?? error?.message ?? "the peer closed the stream");
      },
    });
    const attempt: LinkAttempt = { client, call, address, liftLimit };
    this.#attempt = attempt;
    this.#state = "connecting";
    call.write({
      hello: {
        protocol: PEER_PROTOCOL,
        cluster: self.cluster,
        member: self.member,
        expectedKey: this.key,
        startCounter: self.startCounter,
        release: RELEASE,
      },
    });
  }

  /** Writes a receipt from the peer to the local disk, then confirms it to the peer. */
  async #given(attempt: LinkAttempt, receipt: ReceiptMessage): Promise<void> {
    const { key, known, number, release } = receipt;
    const { config, registry } = this.#context;
    const { address, call } = attempt;
    const isFirst = this.#state === "connecting";
    const fail = (why: string): void => {
      if (this.#attempt === attempt) this.#fail(why, address);
    };
    if (key !== this.key) {
      this.#report(`the node at ${address} has key ${key}, not ${this.key}`);
      return fail("wrong key");
    }
    if (isFirst) {
      const tooOld = registry.releases.judge(`the peer at ${address}`, key, release);
      if (tooOld !== undefined) {
        this.#report(tooOld);
        return fail(tooOld);
      }
      attempt.liftLimit();
      clearTimeout(attempt.timer);
      attempt.timer = setTimeout(() => {
        fail("no welcome");
        this.#warnIfAway(`${address} did not finish the handshake in time; a disk may hang`);
      }, config.receiptTimeoutMs);
    }
    try {
      const table = fromReceiptTableMessage(known, "known");
      const receipts = await registry.receipts.take(key, number, table);
      if (receipts === undefined)
        return fail("this node runs on an old copy of its data directory");
      if (this.#attempt === attempt) call.write({ noted: { number, receipts } });
    } catch (thrown) {
      if (this.#attempt !== attempt) return;
      const { message } = CaucusError.from(thrown);
      this.#report(`the receipt from the peer at ${address} can't be stored: ${message}`);
      // An open stream can do without a new receipt.
      if (isFirst) fail(message);
    }
  }

  #welcomed(attempt: LinkAttempt, welcome: WelcomeMessage): void {
    const { registry, logger, config } = this.#context;
    const { address } = attempt;
    registry.recordHandshake(this.key, welcome.startCounter, address);
    attempt.liftLimit();
    clearTimeout(attempt.timer);
    attempt.timer = setTimeout(() => {
      this.#failures = 0;
    }, config.healthyMs);
    attempt.timer.unref();
    this.#refusal = undefined;
    this.#state = "open";
    const level = this.#warnedMs === undefined ? "debug" : "info";
    this.#warnedMs = undefined;
    logger[level]("connected to a peer", { peer: this.key, address });
    this.#flush();
  }

  #refused(attempt: LinkAttempt, refusal: RefusalMessage): void {
    const { registry, self } = this.#context;
    const { address } = attempt;
    const isPeer = refusal.key === this.key && refusal.cluster === self.cluster;
    if (refusal.reason === "OLD_COPY" && isPeer) registry.receipts.refused();
    if (refusal.reason === "WRONG_KEY" && refusal.key !== this.key) {
      this.#report(`the node at ${address} has key ${refusal.key}, not ${this.key}`);
    } else if (refusal.reason === "NO_CLUSTER") {
      // A peer without a cluster will soon join one, so this needs no warning.
      this.#report(`the peer at ${address} is not ready yet, and says: ${refusal.message}`, "info");
    } else this.#report(`the peer at ${address} refuses this node: ${refusal.message}`);
    this.#fail(refusal.message, address);
  }

  /** Logs a refusal only when it changes, not at each attempt. */
  #report(reason: string, level: "info" | "warn" = "warn"): void {
    if (this.#refusal === reason) return;
    this.#refusal = reason;
    this.#context.logger[level](reason, { peer: this.key });
  }

  /** T36: says why the peer is away, but not at each attempt. */
  #warnIfAway(why: string): void {
    const nowMs = performance.now();
    if (this.awayMs < AWAY_QUIETLY_MS) return;
    if (this.#warnedMs !== undefined && nowMs - this.#warnedMs < WARN_EVERY_MS) return;
    this.#warnedMs = nowMs;
    this.#context.logger.warn(`no connection to a peer: ${why}`, { peer: this.key });
  }

  #fail(why: string, address: string): void {
    const { config, rng, logger } = this.#context;
    this.#drop();
    if (this.#isClosed) return;
    if (this.#failures === 0)
      logger.debug("lost the connection to a peer", { peer: this.key, address, why });
    const ceiling = Math.min(config.reconnectMaxMs, config.reconnectMinMs * 2 ** this.#failures);
    this.#failures = Math.min(this.#failures + 1, 30);
    this.#addressTurn++;
    const delayMs = ceiling * (0.5 + rng.next() / 2);
    this.#retryTimer = setTimeout(() => this.connectNow(), delayMs);
  }

  #drop(): void {
    const attempt = this.#attempt;
    this.#attempt = undefined;
    if (this.#state === "open") this.#stoodMs = performance.now();
    this.#state = "waiting";
    this.#dropped += this.#queue.length;
    this.#queue.clear();
    if (attempt === undefined) return;
    attempt.liftLimit();
    clearTimeout(attempt.timer);
    attempt.call.cancel();
    attempt.client.close();
  }

  #flush(): void {
    const attempt = this.#attempt;
    const { unsentBytesMax, frameBytesMax } = this.#context.config;
    if (attempt === undefined || this.#state !== "open") return;
    const { call } = attempt;
    call.sendNow(() => {
      while (this.#queue.length > 0 && call.unsentBytes < unsentBytesMax) {
        const frame = encodeMessages(this.#frameHeader, this.#queue.takeFrame(frameBytesMax));
        this.#sentBytes += frame.length;
        // Only near the limit can further messages have to wait until this frame has left.
        const isNearLimit = 2 * (call.unsentBytes + frame.length) >= unsentBytesMax;
        call.writeEncoded([frameHead(frame), frame], isNearLimit ? () => this.#flush() : undefined);
      }
    });
  }
}
