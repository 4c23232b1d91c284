/**
 * Sealed gossip of one node, without I/O: turns messages into datagrams and back. A datagram is
 * believed if it is authentic, arrives for the first time, and repeats a recent stamp of this run of
 * this node. A sender that has no such stamp gets one in a greeting (docs/design/security.md).
 */
import { putNewest } from "@caucus/base";
import { isPlainMessage } from "../../wire/message-codec.ts";
import {
  ADDRESSEE_BYTES,
  decodeGreeting,
  decodeSealHeader,
  encodeGreeting,
  type SealHeader,
  type Stamp,
  shortCounter,
} from "../../wire/seal-codec.ts";
import { formatSocketAddress, type SocketAddress } from "../socket-address.ts";
import { type KeyMismatch, KeyMismatches } from "./key-mismatches.ts";
import { OwnSession } from "./own-session.ts";
import type { SealConfig, SealCrypto } from "./seal-options.ts";
import { SealPeer } from "./seal-peer.ts";
import { SenderSessions } from "./sender-sessions.ts";

/** Why a datagram was not believed. docs/wire/sealed-gossip.md explains each reason. */
export type SealRefusal =
  | "plain"
  | "malformed"
  | "unknown_key"
  | "replayed"
  | "bad_tag"
  | "no_room"
  | "stale_session";

/** Counters since the start of the node. */
export interface SealStats {
  readonly refused: Readonly<Record<SealRefusal, number>>;
  readonly greetingsSent: number;
  /** Sealed messages that were believed. */
  readonly messagesOpened: number;
  /** In mode `mixed`, the live nodes that are not known to seal at this moment. */
  readonly plainPeers: number;
}

export type OpenOutcome =
  /** Pass `sender` to {@link Seal.reply}. It is undefined if the message was plain. */
  | { readonly kind: "message"; readonly message: Uint8Array; readonly sender: Stamp | undefined }
  /** Send this back. */
  | { readonly kind: "greet"; readonly datagram: Uint8Array }
  /** The node at `address` has not read what it was sent, but will now: start a handshake. */
  | { readonly kind: "greeted"; readonly address: SocketAddress }
  /** Dropped, and worth a line in the log. */
  | { readonly kind: "mismatch"; readonly mismatch: KeyMismatch }
  | { readonly kind: "dropped" };

const DROPPED: OpenOutcome = { kind: "dropped" };
const NOBODY: Stamp = { session: new Uint8Array(ADDRESSEE_BYTES), seconds: 0 };
/** Padding, which makes a hello as long as the greeting that it asks for. */
const HELLO = encodeGreeting(0);
/** G30: the shortest time between two greetings to one address, in ms. */
const GREETING_INTERVAL_MS = 100;
/** Limit of each table of addresses. A cluster has fewer nodes. */
const ADDRESSES_MAX = 4_096;
/** For this many of the latest handshakes, a greeting is accepted. */
const ASKED_MAX = 256;

export class Seal {
  readonly mismatches: KeyMismatches = new KeyMismatches();
  readonly #config: SealConfig;
  readonly #own: OwnSession;
  readonly #senders: SenderSessions;
  readonly #peers = new Map<string, SealPeer>();
  /** By counter. A node with several addresses may greet from another one than was asked. */
  readonly #asked = new Map<number, SocketAddress>();
  readonly #greetedMs = new Map<string, number>();
  readonly #counts = { greetingsSent: 0, messagesOpened: 0 };
  readonly #refused: Record<SealRefusal, number> = {
    plain: 0,
    malformed: 0,
    unknown_key: 0,
    replayed: 0,
    bad_tag: 0,
    no_room: 0,
    stale_session: 0,
  };

  constructor(config: SealConfig, crypto: SealCrypto, nowMs: number) {
    this.#config = config;
    this.#own = new OwnSession(config, crypto, nowMs);
    this.#senders = new SenderSessions(config, crypto);
  }

  /** `live` are the addresses of the other live nodes. */
  stats(live: readonly SocketAddress[]): SealStats {
    const plain = live.filter((at) => this.#isPlain(this.#peers.get(formatSocketAddress(at))));
    return { ...this.#counts, refused: { ...this.#refused }, plainPeers: plain.length };
  }

  /**
   * The datagrams for a message that is not a reply. If the addressee would not believe it, a hello
   * takes its place.
   */
  initiate(message: Uint8Array, to: SocketAddress, nowMs: number): readonly Uint8Array[] {
    const peer = this.#peerAt(to);
    if (this.#isPlain(peer)) {
      return peer.askedPlain(nowMs)
        ? [message, this.#ask(message, to, undefined, nowMs)]
        : [message];
    }
    peer.askedSealed();
    return [this.#ask(message, to, peer.stampSince(nowMs - this.#config.ageMsMax / 2), nowMs)];
  }

  /** The datagram for a reply, which is sealed if the message that it answers was. */
  reply(message: Uint8Array, to: Stamp | undefined, nowMs: number): Uint8Array {
    return to === undefined ? message : this.#own.seal("message", message, to, nowMs);
  }

  /** G26: judges any bytes. `from` may be forged. */
  open(datagram: Uint8Array, from: SocketAddress, nowMs: number): OpenOutcome {
    if (isPlainMessage(datagram)) return this.#openPlain(datagram, from, nowMs);
    const header = decodeSealHeader(datagram);
    if (header === undefined) return this.#refuse("malformed");
    const { addressee, keyId, kind, sender } = header;
    if (this.#own.isOwn(sender)) return this.#refuse("replayed");
    const body = this.#senders.open(header, datagram, nowMs);
    if (body === "unknown_key") return this.#mismatch(body, { address: from, keyId }, nowMs);
    if (typeof body === "string") return this.#refuse(body);
    if (kind === "hello") return this.#greet(header, from, nowMs);
    if (!this.#own.isFresh(addressee, nowMs)) {
      this.#refuse("stale_session");
      return kind === "greeting" ? DROPPED : this.#greet(header, from, nowMs);
    }
    if (kind === "greeting") return this.#greeted(decodeGreeting(body), sender, nowMs);
    this.#peerAt(from).heardSealed(sender, nowMs);
    this.mismatches.mend(from);
    this.#counts.messagesOpened++;
    return { kind: "message", message: body, sender };
  }

  #openPlain(message: Uint8Array, from: SocketAddress, nowMs: number): OpenOutcome {
    if (this.#config.mode() === "required") {
      return this.#mismatch("plain", { address: from, keyId: undefined }, nowMs);
    }
    this.#peers.get(formatSocketAddress(from))?.heardPlain();
    return { kind: "message", message, sender: undefined };
  }

  /** Seals the message for the holder of `stamp`, or without one, a hello. */
  #ask(
    message: Uint8Array,
    to: SocketAddress,
    stamp: Stamp | undefined,
    nowMs: number,
  ): Uint8Array {
    const datagram =
      stamp === undefined
        ? this.#own.seal("hello", HELLO, NOBODY, nowMs)
        : this.#own.seal("message", message, stamp, nowMs);
    putNewest(this.#asked, shortCounter(this.#own.counter), to, ASKED_MAX);
    return datagram;
  }

  #greet({ counter, sender }: SealHeader, to: SocketAddress, nowMs: number): OpenOutcome {
    const name = formatSocketAddress(to);
    const lastMs = this.#greetedMs.get(name);
    if (lastMs !== undefined && nowMs - lastMs < GREETING_INTERVAL_MS) return DROPPED;
    putNewest(this.#greetedMs, name, nowMs, ADDRESSES_MAX);
    this.#counts.greetingsSent++;
    const datagram = this.#own.seal("greeting", encodeGreeting(counter), sender, nowMs);
    return { kind: "greet", datagram };
  }

  #greeted(answered: number, sender: Stamp, nowMs: number): OpenOutcome {
    const address = this.#asked.get(answered);
    if (address === undefined) return DROPPED;
    this.#asked.delete(answered);
    this.#peerAt(address).heardSealed(sender, nowMs);
    return { kind: "greeted", address };
  }

  #isPlain(peer: SealPeer | undefined): boolean {
    return this.#config.mode() === "mixed" && peer?.isSealing !== true;
  }

  #peerAt(address: SocketAddress): SealPeer {
    const name = formatSocketAddress(address);
    const known = this.#peers.get(name);
    if (known !== undefined) return known;
    const peer = new SealPeer();
    putNewest(this.#peers, name, peer, ADDRESSES_MAX);
    return peer;
  }

  #mismatch(reason: SealRefusal, mismatch: KeyMismatch, nowMs: number): OpenOutcome {
    this.#refuse(reason);
    return this.mismatches.saw(mismatch, nowMs) ? { kind: "mismatch", mismatch } : DROPPED;
  }

  #refuse(reason: SealRefusal): OpenOutcome {
    this.#refused[reason]++;
    return DROPPED;
  }
}
