/**
 * The message streams between one process and its peers, one in each direction. Each begins with
 * the handshake of the gRPC transport: hello, receipt, noted, welcome. Packets may be lost, which
 * breaks a stream.
 */
import { encodeMessages, type FrameHeader, type MemberKey, type Message } from "@caucus/raft";
import { needsAnnouncements } from "@caucus/raft/internal";
import {
  COMPANY_MS,
  DiskInquiry,
  type LocalPeer,
  mayBelong,
  mayHoldReceipt,
  type NodeCallHandler,
  type NodeCalls,
  type ReceiptBook,
} from "@caucus/rpc";
import type { World } from "../kernel/world.ts";
import type { Acquaintances } from "./acquaintances.ts";
import type { Caller } from "./checkers/nodes-checker.ts";

/** Time after which a handshake step counts as lost, in ms. */
const STEP_MS_MAX = 1_500;

/**
 * Interval between receipts on an open stream, in ms. The real interval, one minute, would be too
 * long here.
 */
const RECEIPT_EVERY_MS = 4_000;

/** Maximum number of messages queued during the handshake. Further messages are dropped. */
const WAITING_MAX = 256;

/** The parts of the world that streams use. */
interface StreamWorld extends World {
  readonly counters: { add(name: "frame for another"): void };
  readonly suite: World["suite"] & { readonly acquaintances: Acquaintances };
}

/** The parts of the RPC layer that its streams use. */
interface StreamOwner {
  readonly calls: NodeCalls;
  readonly handler: NodeCallHandler;
  readonly contacts:
    | Record<"configuredAddressOf" | "namedBy", (key: MemberKey) => string | undefined>
    | undefined;
}

/** A process at one end of a stream. */
export interface StreamEnd extends Caller {
  /** Undefined while the node belongs to no cluster. */
  readonly driver: object | undefined;
  readonly takesAnnouncements?: boolean;
  readonly rpc:
    | {
        readonly streams: VirtualStreams | undefined;
        receive(sender: StreamEnd, header: FrameHeader, bytes: Uint8Array, address: string): void;
      }
    | undefined;
  enter(event: () => void): void;
}

/** A stream to a process that this one has called. */
interface Outgoing {
  readonly callee: StreamEnd;
  readonly sinceMs: number;
  isOpen: boolean;
  waiting: Message[];
}

interface Question {
  readonly number: number;
}

/** A stream from a process that has called this one. */
interface Incoming {
  readonly caller: StreamEnd;
  readonly disk: DiskInquiry;
  askedMs: number;
  /** The latest question. Several may have the same number. */
  question?: Question;
}

export class VirtualStreams {
  readonly #world: StreamWorld;
  readonly #process: StreamEnd;
  readonly #self: LocalPeer;
  readonly #rpc: StreamOwner;
  readonly #receipts: ReceiptBook;
  /** When a member was last heard from. */
  #companyMs: number;
  readonly #outgoing = new Map<MemberKey, Outgoing>();
  readonly #accepted = new Map<StreamEnd, Incoming>();
  readonly #welcomed = new Map<MemberKey, Incoming>();

  constructor(
    world: StreamWorld,
    process: StreamEnd,
    self: LocalPeer,
    receipts: ReceiptBook,
    rpc: StreamOwner,
  ) {
    this.#world = world;
    this.#companyMs = world.scheduler.nowMs;
    this.#rpc = rpc;
    this.#process = process;
    this.#self = self;
    this.#receipts = receipts;
  }

  /** Starts the handshake with a member before there is anything to send. */
  connect(callee: StreamEnd, to: MemberKey): void {
    this.#streamTo(callee, to);
  }

  /** Whether both ends of the open stream to that member know announcements. */
  takesAnnouncements(to: MemberKey): boolean {
    const stream = this.#outgoing.get(to);
    const isKnown = this.#process.takesAnnouncements && stream?.callee.takesAnnouncements;
    return isKnown === true && stream?.isOpen === true;
  }

  send(callee: StreamEnd, to: MemberKey, all: readonly Message[]): void {
    const stream = this.#streamTo(callee, to);
    const messages = this.takesAnnouncements(to)
      ? all
      : all.filter((message) => !needsAnnouncements(message));
    if (stream.isOpen) this.#deliver(stream, to, messages);
    else if (stream.waiting.length < WAITING_MAX) stream.waiting.push(...messages);
  }

  /**
   * Whether messages from `caller` count here: it must be the last process welcomed under its key.
   */
  receives(caller: StreamEnd): boolean {
    const stream = this.#welcomed.get(caller.key);
    if (stream?.caller !== caller) {
      this.#to(caller, (streams) => streams.#outgoing.delete(this.#self.member.key));
      return false;
    }
    const { nowMs } = this.#world.scheduler;
    if (this.#rpc.contacts?.configuredAddressOf(caller.key) !== undefined) this.#companyMs = nowMs;
    const sinceMs = nowMs - stream.askedMs;
    if (sinceMs > RECEIPT_EVERY_MS || stream.disk.isInDoubt) {
      this.#ask(stream, sinceMs > RECEIPT_EVERY_MS);
    }
    return true;
  }

  #streamTo(callee: StreamEnd, to: MemberKey): Outgoing {
    const { nowMs } = this.#world.scheduler;
    const known = this.#outgoing.get(to);
    const isLost = known !== undefined && !known.isOpen && nowMs - known.sinceMs > STEP_MS_MAX;
    if (known?.callee === callee && !isLost) return known;
    const stream: Outgoing = { callee, sinceMs: nowMs, isOpen: false, waiting: [] };
    this.#outgoing.set(to, stream);
    const { cluster, startCounter } = this.#self;
    this.#to(callee, (streams) => streams.#hello(this.#process, to, cluster, startCounter));
    return stream;
  }

  #deliver({ callee }: Outgoing, to: MemberKey, messages: readonly Message[]): void {
    const { cluster, member } = this.#self;
    const header = { cluster, from: member.key, to };
    const bytes = encodeMessages(header, messages);
    this.#world.network.send(this.#process.label, callee.label, () => {
      callee.enter(() => callee.rpc?.receive(this.#process, header, bytes, member.rpcAddress));
    });
  }

  #hello(caller: StreamEnd, to: MemberKey, cluster: string, startCounter: number): void {
    if (this.#process.driver === undefined) return;
    if (to !== this.#self.member.key || cluster !== this.#self.cluster) {
      this.#world.counters.add("frame for another");
      return;
    }
    const { key } = caller;
    const { calls, contacts, handler } = this.#rpc;
    const disk = new DiskInquiry(this.#receipts, key, startCounter, (number) =>
      mayHoldReceipt(calls, contacts?.configuredAddressOf(key), key, to, number),
    );
    const stream: Incoming = { caller, disk, askedMs: 0 };
    this.#accepted.set(caller, stream);
    const isAlone = this.#world.scheduler.nowMs - this.#companyMs > COMPANY_MS;
    const isMember = contacts?.configuredAddressOf(key) !== undefined;
    const addressOf = (other: MemberKey): string | undefined => contacts?.namedBy(other);
    void mayBelong(calls, handler.identify(), key, { addressOf, isAlone, isMember }).then(
      (isAdmitted) => {
        this.#process.enter(() => {
          if (!isAdmitted) this.#close(stream);
          else if (this.#accepted.get(caller) === stream) {
            this.#ask(stream, this.#welcomed.has(key));
          }
        });
      },
    );
  }

  #ask(stream: Incoming, isAnew: boolean): void {
    const { network, scheduler } = this.#world;
    const fresh = stream.disk.ask(isAnew);
    if (fresh === undefined) {
      if (scheduler.nowMs - stream.askedMs <= RECEIPT_EVERY_MS + STEP_MS_MAX) return;
      // A lost question or reply breaks the stream. A real one outlasts a disk that hangs, so on a calm network,
      // where that is the usual cause, the question is repeated.
      if (!network.isCalm) {
        this.#close(stream);
        return;
      }
    }
    const question = fresh === undefined ? (stream.question as Question) : { number: fresh };
    stream.question = question;
    stream.askedMs = scheduler.nowMs;
    const { table } = this.#receipts;
    this.#to(stream.caller, (streams) => streams.#given(this.#process, stream, question, table));
  }

  /**
   * Handles a receipt. `stream` is the stream on which the giver sent it. The reply names that
   * stream, so that the giver does not mistake it for a reply on a later one.
   */
  #given(
    giver: StreamEnd,
    stream: Incoming,
    question: Question,
    known: ReceiptBook["table"],
  ): void {
    void this.#receipts.take(giver.key, question.number, known).then((before) => {
      if (before === undefined) return;
      this.#process.enter(() =>
        this.#to(giver, (streams) => streams.#noted(stream, question, before)),
      );
    });
  }

  #noted(stream: Incoming, question: Question, before: ReceiptBook["held"]): void {
    const { caller } = stream;
    // A question that was repeated has several replies, where a real stream has one.
    if (this.#accepted.get(caller) !== stream || stream.question !== question) return;
    void stream.disk.answered(question.number, before).then((answer) => {
      this.#process.enter(() => {
        if (answer === "old-copy") {
          this.#close(stream);
          this.#to(caller, (streams) => streams.#receipts.refused());
        } else if (answer === "impostor") {
          this.#close(stream);
        } else if (answer === "noted" && this.#welcomed.get(caller.key) !== stream) {
          this.#welcome(stream);
        }
      });
    });
  }

  /** Welcomes the caller, and lets all other connected peers know about its new start. */
  #welcome(stream: Incoming): void {
    const { caller } = stream;
    this.#welcomed.set(caller.key, stream);
    this.#world.suite.acquaintances.met(this.#process, caller);
    this.#to(caller, (streams) => streams.#opened(this.#process));
    for (const other of this.#welcomed.values()) if (other !== stream) this.#ask(other, false);
  }

  #opened(callee: StreamEnd): void {
    const stream = this.#outgoing.get(callee.key);
    if (stream?.callee !== callee || stream.isOpen) return;
    stream.isOpen = true;
    this.#deliver(stream, callee.key, stream.waiting);
    stream.waiting = [];
  }

  #close({ caller }: Incoming): void {
    this.#accepted.delete(caller);
    if (this.#welcomed.get(caller.key)?.caller === caller) this.#welcomed.delete(caller.key);
  }

  #to(other: StreamEnd, arrives: (streams: VirtualStreams) => void): void {
    this.#world.network.send(this.#process.label, other.label, () => {
      other.enter(() => {
        if (other.rpc?.streams !== undefined) arrives(other.rpc.streams);
      });
    });
  }
}
