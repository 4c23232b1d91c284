/**
 * The server side of one Peer.Messages stream. Checks the handshake, then passes frames to Raft.
 *
 *   hello → (receipt) → noted → (welcome) → frames
 *
 * If the cluster and keys of a frame do not match this node and the handshake, the rest of the
 * frame is not read. No frame counts before the receipt is on both disks (docs/design/membership.md).
 */

import { CaucusError, DecodeError, RELEASE } from "@caucus/base";
import { decodeMessages, type FrameHeader, isIdentity, type MemberKey } from "@caucus/raft";
import type { Identity } from "../calls/node-calls.ts";
import { checkMember, OLD_COPY, PEER_PROTOCOL } from "../grpc/protocol.ts";
import type { ServerCall } from "../grpc/server-call.ts";
import type {
  HelloMessage,
  NotedMessage,
  PeerAnswerMessage,
  PeerMessage,
  RefusalReason,
} from "../messages/proto-types.ts";
import { DiskInquiry } from "../receipts/disk-inquiry.ts";
import { checkReceipts, toReceiptTableMessage } from "../receipts/receipt-wire.ts";
import { COMPANY_MS, mayBelong, mayHoldReceipt } from "./holder-witness.ts";
import type { ServerContext } from "./server-context.ts";

interface HandshakeRefusal {
  readonly reason: RefusalReason;
  readonly message: string;
}

/** For a node that belongs to a cluster, but does not run Raft at the moment. */
const NOT_RUNNING: HandshakeRefusal = {
  reason: "NO_CLUSTER",
  message: "this node is starting or stopping",
};

/** A caller whose hello was accepted. */
interface Caller {
  /** Every frame of the stream must have this header. */
  readonly header: FrameHeader;
  readonly disk: DiskInquiry;
  readonly startCounter: number;
  readonly rpcAddress: string;
}

export class IncomingStream {
  readonly #call: ServerCall<PeerMessage, PeerAnswerMessage>;
  readonly #context: ServerContext;
  /**
   * All streams whose handshake is complete, by the key of the caller. Frames on
   * other streams are ignored.
   */
  readonly #welcomed: Map<MemberKey, IncomingStream>;
  #caller: Caller | undefined;
  #isOver = false;
  /**
   * During the handshake, limits the time for the next step. Afterwards, triggers the next receipt.
   */
  #timer: NodeJS.Timeout | undefined;

  constructor(
    call: ServerCall<PeerMessage, PeerAnswerMessage>,
    context: ServerContext,
    welcomed: Map<MemberKey, IncomingStream>,
  ) {
    this.#call = call;
    this.#context = context;
    this.#welcomed = welcomed;
  }

  begin(): void {
    this.#timer = setTimeout(() => this.end(), this.#context.config.handshakeTimeoutMs);
    this.#call.listen({ message: (message) => this.#take(message), ended: () => this.end() });
  }

  end(): void {
    this.#isOver = true;
    clearTimeout(this.#timer);
    if (this.#isWelcome()) this.#welcomed.delete(this.#key());
    this.#call.end();
  }

  #key(): MemberKey {
    return this.#caller?.header.from ?? "";
  }

  #isWelcome(): boolean {
    return this.#welcomed.get(this.#key()) === this;
  }

  #take({ frame, hello, noted }: PeerMessage): void {
    if (this.#isOver) return;
    if (this.#caller === undefined) this.#handshake(hello);
    else if (noted) void this.#noted(this.#caller, noted);
    else if (this.#isWelcome()) this.#receive(this.#caller, frame);
  }

  #handshake(hello: HelloMessage | undefined): void {
    const { config, registry } = this.#context;
    const identity = this.#context.identify();
    const refused = this.#objectionTo(identity, hello);
    if (refused !== undefined || !hello?.member) {
      this.#refuse(refused ?? { reason: "OTHER", message: "the handshake is missing" });
      if (hello?.protocol === PEER_PROTOCOL) this.#reportMistake(identity, hello);
      return;
    }
    const { cluster, member, startCounter } = hello;
    const { key, rpcAddress } = member;
    const own = identity.member.key;
    const mayHold = (number: number): Promise<boolean> =>
      mayHoldReceipt(this.#context.calls, registry.configuredAddressOf(key), key, own, number);
    this.#caller = {
      header: { cluster, from: key, to: own },
      disk: new DiskInquiry(registry.receipts, key, startCounter, mayHold),
      startCounter,
      rpcAddress,
    };
    clearTimeout(this.#timer);
    this.#timer = setTimeout(() => this.end(), config.receiptTimeoutMs);
    void this.#admit(this.#caller, identity, member.label, hello.release);
  }

  #reportMistake(identity: Identity, { cluster, expectedKey, member }: HelloMessage): void {
    if (member && cluster !== identity.cluster && expectedKey !== identity.member.key)
      this.#context.mistakenFor(expectedKey, member);
  }

  async #admit(caller: Caller, identity: Identity, label: number, release: string): Promise<void> {
    const { calls, registry } = this.#context;
    const { from } = caller.header;
    const isMember = registry.configuredAddressOf(from) !== undefined;
    const isAlone = registry.isAloneFor(COMPANY_MS);
    const addressOf = (key: MemberKey): string | undefined => registry.addressOf(key);
    if (!(await mayBelong(calls, identity, from, { addressOf, isAlone, isMember }))) {
      this.#refuseStranger(from, `key ${from} does not belong to a member of this cluster`);
      return;
    }
    const tooOld = registry.releases.judge(`node ${label}`, from, release);
    if (tooOld !== undefined) this.#refuse({ reason: "PROTOCOL", message: tooOld });
    // If the member already has an open stream, the caller could be another process with a copied
    // disk. So issue a new receipt, whose number no other process can know.
    if (!this.#isOver) this.#giveReceipt(caller, this.#welcomed.has(from));
  }

  #refuseStranger(from: MemberKey, message: string): void {
    if (this.#isOver) return;
    this.#context.peerHandler()?.refused?.(from, message);
    this.#refuse({ reason: "OTHER", message });
  }

  #objectionTo(identity: Identity, hello: HelloMessage | undefined): HandshakeRefusal | undefined {
    const own = identity.member.key;
    if (hello?.protocol !== PEER_PROTOCOL) {
      const message = `this node uses version ${PEER_PROTOCOL} of the peer protocol, not ${hello?.protocol ?? 0}`;
      return {
        reason: "PROTOCOL",
        message: `${message}: run compatible versions of Caucus on both`,
      };
    }
    if (identity.cluster === undefined)
      return { reason: "NO_CLUSTER", message: "the peer belongs to no cluster yet" };
    if (this.#context.peerHandler() === undefined) return NOT_RUNNING;
    if (hello.cluster !== identity.cluster) {
      const message = `this node belongs to cluster ${identity.cluster}, not ${shown(hello.cluster)}`;
      return { reason: "WRONG_CLUSTER", message };
    }
    if (hello.expectedKey !== own) {
      const message = `this node has key ${own}, not ${shown(hello.expectedKey)}`;
      return { reason: "WRONG_KEY", message };
    }
    try {
      const { key } = checkMember(hello.member, "member");
      const refusal = this.#context.guard.refusal(this.#call, "the hello", key);
      if (refusal !== undefined) return { reason: "WRONG_KEY", message: refusal.message };
      if (key === own) {
        return { reason: "WRONG_KEY", message: `the caller has the same key as this node, ${own}` };
      }
    } catch (thrown) {
      return { reason: "OTHER", message: CaucusError.from(thrown).message };
    }
    return undefined;
  }

  #tell(): void {
    if (this.#caller !== undefined) this.#giveReceipt(this.#caller, false);
  }

  /** Sends a receipt. The caller confirms it with the receipts that its disk held before. */
  #giveReceipt({ disk, header }: Caller, isAnew: boolean): void {
    const number = disk.ask(isAnew);
    if (number === undefined) return;
    const known = toReceiptTableMessage(this.#context.registry.receipts.table);
    this.#call.write({ receipt: { key: header.to, number, known, release: RELEASE } });
  }

  async #noted(caller: Caller, { number, receipts }: NotedMessage): Promise<void> {
    try {
      const answer = await caller.disk.answered(number, checkReceipts(receipts, "receipts"));
      if (answer === "noted") {
        if (!this.#isOver && !this.#isWelcome()) this.#welcome(caller);
      } else if (answer === "old-copy") {
        const message = `member ${caller.header.from} ${OLD_COPY}`;
        this.#refuse({ reason: "OLD_COPY", message });
      } else if (answer === "impostor") {
        const { from } = caller.header;
        this.#refuseStranger(
          from,
          `the caller is not member ${from}, which answers at its own address and did not call`,
        );
      } else this.#refuse({ reason: "OTHER", message: `receipt ${number} was never issued` });
    } catch (thrown) {
      this.#refuse({ reason: "OTHER", message: CaucusError.from(thrown).message });
    }
  }

  #welcome(caller: Caller): void {
    const { config, connections, identify, registry } = this.#context;
    connections.welcome(this.#call);
    clearTimeout(this.#timer);
    this.#timer = setInterval(() => this.#giveReceipt(caller, true), config.receiptEveryMs);
    this.#timer.unref();
    this.#welcomed.get(caller.header.from)?.end();
    this.#welcomed.set(caller.header.from, this);
    this.#call.write({
      welcome: { startCounter: identify().startCounter, takesAnnouncements: true },
    });
    // Record the caller's address only now. Otherwise, a node with an old copy of a disk would
    // receive messages meant for the original.
    const { header, rpcAddress, startCounter } = caller;
    const before = registry.startCounterOf(header.from);
    registry.recordHandshake(header.from, startCounter, rpcAddress);
    registry.called(header.from, before !== undefined && startCounter > before);
    // Send a receipt to every other connected member too, because it includes what is now
    // known about the caller's disk.
    for (const stream of this.#welcomed.values()) if (stream !== this) stream.#tell();
  }

  #refuse({ reason, message }: HandshakeRefusal): void {
    const { connections, identify, logger } = this.#context;
    const fields = { peer: connections.addressOf(this.#call), reason };
    if (reason === "OLD_COPY") logger.error(`peer refused: ${message}`, fields);
    else logger.debug(`peer refused: ${message}`, fields);
    const { member, cluster = "" } = identify();
    if (!this.#isOver) {
      this.#call.write({ refusal: { reason, message, key: member.key, cluster } });
    }
    this.end();
  }

  #receive(caller: Caller, bytes: Uint8Array | undefined): void {
    const { registry } = this.#context;
    const { disk, header } = caller;
    const handler = this.#context.peerHandler();
    if (handler === undefined) {
      this.#refuse(NOT_RUNNING);
      return;
    }
    if (disk.isInDoubt) this.#giveReceipt(caller, false);
    try {
      if (bytes === undefined) throw new DecodeError("the message has no frame");
      const frame = decodeMessages(bytes, header);
      registry.touch(header.from, bytes.length);
      if (frame.kind === "messages") {
        handler.receive(frame.messages);
        return;
      }
      const { cluster, to } = frame.header;
      const reason = cluster === header.cluster ? "WRONG_KEY" : "WRONG_CLUSTER";
      this.#refuse({ reason, message: `the frame is for member ${to} of cluster ${cluster}` });
    } catch (thrown) {
      if (!(thrown instanceof DecodeError)) throw thrown;
      handler.refused?.(header.from, `a frame can't be decoded: ${thrown.message}`);
      this.#refuse({ reason: "OTHER", message: thrown.message });
    }
  }
}

/** Text from another node, truncated to a length that fits a log line. */
function shown(text: string): string {
  return isIdentity(text) ? text : JSON.stringify(text.slice(0, 40));
}
