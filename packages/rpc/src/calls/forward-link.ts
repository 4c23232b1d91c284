/**
 * The client side of Cluster.Forward for one address. Writes are sent only once the stream is open,
 * each with its remaining time. A write that was never sent is certainly in no log. A write that
 * was sent but not answered is `unknown`.
 */
import { processScheduler } from "@caucus/base";
import type { ClientCall } from "../grpc/client-call.ts";
import { limitConnecting, probe } from "../grpc/connect-limit.ts";
import { Connection } from "../grpc/connection.ts";
import type { DialContext } from "../grpc/dial.ts";
import type {
  ForwardedRepliesMessage,
  ForwardedWriteMessage,
  ForwardedWritesMessage,
} from "../messages/proto-types.ts";
import { nodeCallService } from "../messages/service-definitions.ts";
import {
  type ForwardedReply,
  type ForwardedWrite,
  fromForwardedReplyMessage,
  toForwardedWriteMessage,
} from "./forwarded-write.ts";

/** How often to look for expired writes, in ms. There is no timer per write. */
const SWEEP_MS = 20;

interface Pending extends Omit<ForwardedWrite, "timeoutMs"> {
  readonly reply: (reply: ForwardedReply) => void;
  readonly deadlineMs: number;
  sent: boolean;
}

interface ForwardAttempt {
  readonly client: Connection;
  readonly call: ClientCall<ForwardedWritesMessage, ForwardedRepliesMessage>;
  readonly liftLimit: () => void;
  standing: boolean;
}

export class ForwardLink {
  readonly #address: string;
  readonly #context: DialContext;
  #pending: Map<number, Pending> = new Map();
  /** Numbers of the writes that have not been sent yet. Some of them may have expired. */
  #unsent: number[] = [];
  #attempt: ForwardAttempt | undefined;
  #isFlushQueued: boolean = false;
  #nextNumber = 1;
  #pendingBytes = 0;
  #retired: (() => void) | undefined;
  #sweepTimer: NodeJS.Timeout | undefined;

  constructor(address: string, context: DialContext) {
    this.#address = address;
    this.#context = context;
  }

  /** Number of unanswered writes. */
  get pending(): number {
    return this.#pending.size;
  }

  /** Calls `reply` once, unless the sender releases the write, but never before this method returns. */
  forward(
    { appended, data, isRenewal, principal, timeoutMs }: ForwardedWrite,
    reply: (reply: ForwardedReply) => void,
  ): void {
    const limit = this.#limitReached(data.length);
    if (limit !== undefined) {
      setImmediate(() => reply({ kind: "overloaded", limit }));
      return;
    }
    const number = this.#nextNumber++;
    const deadlineMs = performance.now() + timeoutMs;
    // The tables that an old Map outgrows keep finished requests alive until a full garbage collection.
    if (this.#pending.size === 0) this.#pending = new Map();
    this.#pending.set(number, {
      appended,
      data,
      isRenewal,
      principal,
      reply,
      deadlineMs,
      sent: false,
    });
    this.#pendingBytes += data.length;
    this.#unsent.push(number);
    this.#sweepTimer ??= setInterval(() => this.#sweep(), SWEEP_MS);
    if (this.#isFlushQueued) return;
    this.#isFlushQueued = true;
    // One frame for all requests of this turn. A microtask would run after each client's socket.
    processScheduler.at("log", () => {
      this.#isFlushQueued = false;
      if (this.#unsent.length === 0) return;
      if (this.#attempt === undefined) this.#connect();
      else this.#flush();
    });
  }

  /** Closes the stream. Answers all pending writes: `unknown` if they were sent, otherwise `refused`. */
  close(): void {
    const attempt = this.#attempt;
    this.#attempt = undefined;
    if (attempt !== undefined) {
      attempt.liftLimit();
      attempt.call.cancel();
      attempt.client.close();
    }
    this.#retired?.();
    this.#unsent = [];
    const pending = [...this.#pending.values()];
    this.#pending.clear();
    this.#pendingBytes = 0;
    this.#stopSweeping();
    for (const { sent, reply } of pending) {
      reply(
        sent
          ? { kind: "unknown", reason: "connection-lost" }
          : { kind: "refused", reason: "unreachable" },
      );
    }
  }

  /** Closes the stream once all pending writes are answered, and then calls `closed`. */
  retire(closed: () => void): void {
    this.#retired = closed;
    if (this.#pending.size === 0) this.close();
  }

  /** The limit that another write would exceed, if any. */
  #limitReached(bytes: number): string | undefined {
    const { forwardsMax, forwardBytesMax } = this.#context.config;
    if (this.#pending.size >= forwardsMax)
      return `${forwardsMax} forwarded writes are already waiting`;
    return this.#pendingBytes + bytes > forwardBytesMax
      ? `${forwardBytesMax} bytes of forwarded writes are already waiting`
      : undefined;
  }

  #connect(): void {
    const client = new Connection({ address: this.#address }, this.#context);
    const lost = (): void => {
      if (this.#attempt === attempt) this.close();
    };
    const liftLimit = limitConnecting(this.#address, this.#context, () => {
      probe(this.#address, this.#context);
      lost();
    });
    const call = client.call(nodeCallService.Forward, {
      opened: () => {
        liftLimit();
        client.answered();
        attempt.standing = true;
        this.#flush();
      },
      message: ({ appended, replies }) => {
        for (const { index, number, term } of appended)
          this.#pending.get(number)?.appended?.(index, term, () => this.#end(number));
        for (const reply of replies) this.#end(reply.number, fromForwardedReplyMessage(reply));
      },
      ended: lost,
    });
    const attempt: ForwardAttempt = { client, call, liftLimit, standing: false };
    this.#attempt = attempt;
  }

  /**
   * T28: passes to gRPC only the writes that can leave now. All others have
   * certainly not been sent.
   */
  #flush(): void {
    const attempt = this.#attempt;
    if (attempt === undefined || !attempt.standing) return;
    const { unsentBytesMax } = this.#context.config;
    const { call } = attempt;
    while (this.#unsent.length > 0 && call.unsentBytes < unsentBytesMax) {
      const writes = this.#takeFrame();
      if (writes.length > 0) call.write({ writes }, () => this.#flush());
    }
    call.flush();
  }

  #takeFrame(): ForwardedWriteMessage[] {
    const nowMs = performance.now();
    const writes: ForwardedWriteMessage[] = [];
    let bytes = 0;
    let taken = 0;
    while (taken < this.#unsent.length && bytes < this.#context.config.frameBytesMax) {
      const number = this.#unsent[taken++] as number;
      const pending = this.#pending.get(number);
      // Expired writes have been refused, or will be by the next sweep.
      if (pending === undefined || pending.deadlineMs <= nowMs) continue;
      const { appended, data, deadlineMs, isRenewal, principal } = pending;
      pending.sent = true;
      writes.push(
        toForwardedWriteMessage(number, {
          appended,
          data,
          isRenewal,
          principal,
          timeoutMs: deadlineMs - nowMs,
        }),
      );
      bytes += data.length + (principal?.length ?? 0);
    }
    this.#unsent = this.#unsent.slice(taken);
    return writes;
  }

  /** T41: without `reply`, the sender has released the write, and the leader's reply will be ignored. */
  #end(number: number, reply?: ForwardedReply): void {
    const pending = this.#pending.get(number);
    if (pending === undefined) return;
    this.#pending.delete(number);
    this.#pendingBytes -= pending.data.length;
    if (reply !== undefined) pending.reply(reply);
    if (this.#retired !== undefined && this.#pending.size === 0) this.close();
  }

  #sweep(): void {
    if (this.#pending.size === 0) this.#stopSweeping();
    const nowMs = performance.now();
    for (const [number, { deadlineMs, sent }] of this.#pending) {
      if (deadlineMs > nowMs) continue;
      this.#end(
        number,
        sent ? { kind: "unknown", reason: "no-answer" } : { kind: "refused", reason: "late" },
      );
    }
  }

  #stopSweeping(): void {
    clearInterval(this.#sweepTimer);
    this.#sweepTimer = undefined;
  }
}
