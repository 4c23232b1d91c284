/**
 * The server side of Peer.Snapshot. Reads each part only once the receiver has
 * taken the previous one.
 */
import { CaucusError, DecodeError } from "@caucus/base";
import { decodeSnapshotHeader, type SnapshotHeader, type SnapshotReceiver } from "@caucus/raft";
import type { ServerCall } from "../grpc/server-call.ts";
import type { SnapshotAnswerMessage, SnapshotPartMessage } from "../messages/proto-types.ts";
import type { ServedPeer, ServerContext } from "./server-context.ts";

type SnapshotStream = ServerCall<SnapshotPartMessage, SnapshotAnswerMessage>;

/** A long transfer is logged at this interval. */
const PROGRESS_SECONDS = 5;

interface Incoming {
  readonly header: SnapshotHeader;
  readonly handler: ServedPeer;
  readonly receiver: SnapshotReceiver;
}

export function receiveSnapshot(context: ServerContext, call: SnapshotStream): void {
  const reception = new SnapshotReception(context, call);
  call.listen({
    message: (part) => reception.take(part),
    ended: () => reception.fail(new DecodeError("the snapshot is incomplete")),
  });
}

class SnapshotReception {
  readonly #context: ServerContext;
  readonly #call: SnapshotStream;
  #incoming: Incoming | undefined;
  #stall: NodeJS.Timeout | undefined;
  /** The last part has arrived. Whatever happens on the stream after that does not matter. */
  #isFinishing: boolean = false;
  #hasAnswered: boolean = false;
  readonly #beganMs: number = performance.now();
  #bytes = 0;
  #shownSeconds = 0;

  constructor(context: ServerContext, call: SnapshotStream) {
    this.#context = context;
    this.#call = call;
    this.#watch();
  }

  take(part: SnapshotPartMessage): void {
    if (this.#hasAnswered || this.#isFinishing) return;
    this.#watch();
    try {
      if (this.#incoming === undefined) this.#begin(part.header);
      else if (part.chunk) this.#write(this.#incoming.receiver, part.chunk);
      else if (part.end) this.#finish(this.#incoming);
      else throw new DecodeError("a part of the snapshot is neither a chunk nor the end");
    } catch (thrown) {
      this.#count(thrown);
      this.fail(thrown);
    }
  }

  /** Makes the receiver discard the snapshot, and reports the error to the sender. */
  fail(thrown: unknown): void {
    if (this.#isFinishing || this.#hasAnswered) return;
    this.#incoming?.receiver.abort();
    this.#answer(thrown instanceof Error ? thrown : new Error(String(thrown)));
  }

  /** R31: counts only errors that the sender has caused. */
  #count(thrown: unknown): void {
    if (!(thrown instanceof DecodeError)) return;
    const why = `an invalid snapshot: ${thrown.message}`;
    this.#context.peerHandler()?.refused?.(this.#incoming?.header.from, why);
  }

  #begin(bytes: Uint8Array | undefined): void {
    if (bytes === undefined) throw new DecodeError("the snapshot has no header");
    const header = decodeSnapshotHeader(bytes);
    const refusal = this.#context.guard.refusal(this.#call, "the snapshot", header.from);
    if (refusal !== undefined) throw refusal;
    const { member, members, cluster } = this.#context.identify();
    if (header.cluster !== cluster || header.to !== member.key) {
      const message = `this node is member ${member.key} of cluster ${cluster ?? "none"}`;
      this.#answer({ delivered: false, message });
      return;
    }
    const handler = this.#context.peerHandler();
    // T25: even a header can raise the term. A leader that this node does not know has made a handshake.
    const { registry } = this.#context;
    const isKnown =
      (registry.configuredAddressOf(header.from) ?? registry.addressOf(header.from)) !== undefined;
    if (!isKnown && members.length > 0) {
      const message = `key ${header.from} does not belong to a member of this cluster`;
      handler?.refused?.(header.from, message);
      this.#answer({ delivered: false, message });
      return;
    }
    const receiver = handler?.receiveSnapshot(header);
    if (handler === undefined || receiver === undefined) {
      this.#answer({ delivered: false, message: "this node does not need a snapshot now" });
      return;
    }
    this.#incoming = { header, handler, receiver };
  }

  #write(receiver: SnapshotReceiver, chunk: Uint8Array): void {
    this.#showProgress(chunk.length);
    let taken = false;
    receiver.write(chunk, (error) => {
      taken = true;
      if (error !== undefined) {
        this.#context.logger.warn("can't store the leader's snapshot", { why: error.message });
        return this.fail(error);
      }
      this.#watch();
      this.#call.resume();
    });
    if (!taken) this.#call.pause();
  }

  #showProgress(bytes: number): void {
    this.#bytes += bytes;
    const seconds = Math.floor((performance.now() - this.#beganMs) / 1_000);
    if (seconds < this.#shownSeconds + PROGRESS_SECONDS) return;
    this.#shownSeconds = seconds;
    const megabytes = Math.round(this.#bytes / 1e6);
    this.#context.logger.info("receiving a snapshot", { megabytes, seconds });
  }

  #finish({ header, handler, receiver }: Incoming): void {
    receiver.finish((result) => {
      if (this.#hasAnswered) {
        if (!(result instanceof Error)) result.discard();
        return;
      }
      if (result instanceof Error) {
        this.#count(result);
        return this.#answer(result);
      }
      handler.snapshotReceived(header, result);
      this.#answer({ delivered: true, message: "" });
    });
    this.#isFinishing = true;
  }

  #answer(answer: SnapshotAnswerMessage | Error): void {
    if (this.#hasAnswered) return;
    this.#hasAnswered = true;
    clearTimeout(this.#stall);
    if (!(answer instanceof Error)) this.#call.write(answer);
    this.#call.end(answer instanceof Error ? CaucusError.from(answer) : undefined);
  }

  #watch(): void {
    clearTimeout(this.#stall);
    if (this.#hasAnswered) return;
    const { snapshotStallMs } = this.#context.config;
    const late = new Error(`no part of the snapshot arrived for ${snapshotStallMs} ms`);
    this.#stall = setTimeout(() => this.fail(late), snapshotStallMs);
  }
}
