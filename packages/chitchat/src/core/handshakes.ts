/**
 * Decides how much each peer is told. A handshake consists of Syn, SynAck and Ack. An address that
 * has not proved that it receives this node's datagrams gets only short replies, and a probe: a Syn
 * that lists only this node. A reply to the probe proves the address, and a full handshake starts
 * at once.
 */
import type { AddressProofs } from "./address-proofs.ts";
import { chitchatIdKey } from "./chitchat-id.ts";
import type { ClusterState } from "./cluster-state.ts";
import type { Digest, GossipMessage, NodeDigest } from "./message.ts";
import type { NodeState } from "./node-state.ts";
import type { NodeFilter, OutgoingMessages } from "./outgoing-messages.ts";
import { isSameAddress, type SocketAddress } from "./socket-address.ts";

export type HandshakeAnswer =
  | {
      readonly kind: "reply";
      /**
       * What this replies to. The reply to a SynAck is an Ack, which ends the handshake. The reply
       * to an answered probe is a Syn, which starts a full handshake.
       */
      readonly to: "syn" | "syn-ack" | "answered probe";
      readonly datagram: Uint8Array;
      /** Send this probe after `datagram`, because the address has not proved itself yet. */
      readonly probe?: Uint8Array;
      /** Whether a SynAck showed that its sender has all keys of this node. */
      readonly isUpToDate?: boolean;
    }
  | { readonly kind: "no-reply" };

/** A digest of up to this size (about five nodes) can be sent to any address. */
const SHORT_DIGEST_BYTES = 256;

export class Handshakes {
  readonly #cluster: ClusterState;
  readonly #addresses: AddressProofs;
  readonly #messages: OutgoingMessages;
  /** Number of replies shortened because of the limits per address, since the start. */
  answersCut = 0;

  constructor(cluster: ClusterState, addresses: AddressProofs, messages: OutgoingMessages) {
    this.#cluster = cluster;
    this.#addresses = addresses;
    this.#messages = messages;
  }

  /**
   * Creates a Syn. An unproved address gets only a short one, because an attacker could invent
   * nodes at a victim's address.
   */
  syn(to: SocketAddress, nowMs: number): Uint8Array {
    const isShort = this.#cluster.digestBytes <= SHORT_DIGEST_BYTES;
    return this.#ask(to, !isShort && !this.#addresses.isProved(to, nowMs), nowMs);
  }

  /** `cameBytes` is the length of the Syn. */
  answerSyn(
    { digest, isProbe }: Pick<Extract<GossipMessage, { kind: "syn" }>, "digest" | "isProbe">,
    from: SocketAddress,
    cameBytes: number,
    nowMs: number,
  ): HandshakeAnswer {
    const room = this.#addresses.room(from, cameBytes, nowMs);
    const whole = isProbe ? undefined : this.#messages.synAck(digest, room, nowMs);
    if (whole !== undefined) {
      this.#addresses.spend(from, whole.length, nowMs);
      return { kind: "reply", to: "syn", datagram: whole };
    }
    const datagram = this.#messages.emptySynAck(nowMs, this.#namedBy(digest, from));
    if (datagram.length > room) return { kind: "no-reply" };
    const short = { kind: "reply", to: "syn", datagram } as const;
    if (isProbe) return short;
    this.answersCut++;
    if (this.#addresses.isProved(from, nowMs) || this.#addresses.isAsked(from)) return short;
    const probe = this.#ask(from, true, nowMs);
    return datagram.length + probe.length > room ? short : { ...short, probe };
  }

  /**
   * `apply` applies the delta of the SynAck, and `cameBytes` is the length of the SynAck. A delta
   * in the reply to a probe is ignored: the sender did not know what this node has, and may repeat
   * keys that were deleted long ago.
   */
  answerSynAck(
    digest: Digest,
    from: SocketAddress,
    cameBytes: number,
    nowMs: number,
    apply: () => void,
  ): HandshakeAnswer {
    const shown = digest.find(({ id }) => chitchatIdKey(id) === this.#cluster.selfKey);
    const question = this.#addresses.answered(from, shown?.heartbeat, nowMs);
    if (question !== undefined) this.#cluster.hearsay.confirm(digest, from);
    if (question?.isProbe) {
      return { kind: "reply", to: "answered probe", datagram: this.#ask(from, false, nowMs) };
    }
    apply();
    const room = this.#addresses.room(from, cameBytes, nowMs);
    const datagram = this.#messages.ack(digest, room, nowMs);
    this.#addresses.spend(from, datagram.length, nowMs);
    const isUpToDate = shown?.maxVersion === this.#cluster.self.maxVersion;
    return { kind: "reply", to: "syn-ack", datagram, isUpToDate };
  }

  /** Creates a probe that leaves the handshakes with its receiver alone. `sent` gets its heartbeat. */
  probe(nowMs: number, sent: (heartbeat: bigint) => void): Uint8Array {
    return this.#withOwnHeartbeat(true, nowMs, sent);
  }

  /** Starts a handshake with a seed that has replied to {@link probe}, unless one is under way. */
  greet(from: SocketAddress, nowMs: number): HandshakeAnswer {
    if (this.#addresses.isAsked(from)) return { kind: "no-reply" };
    return { kind: "reply", to: "answered probe", datagram: this.syn(from, nowMs) };
  }

  #ask(to: SocketAddress, isProbe: boolean, nowMs: number): Uint8Array {
    return this.#withOwnHeartbeat(isProbe, nowMs, (heartbeat) =>
      this.#addresses.ask(to, heartbeat, isProbe),
    );
  }

  /**
   * Creates a Syn. Its heartbeat is sent to no other address, and can't be guessed from other
   * heartbeats.
   */
  #withOwnHeartbeat(
    isProbe: boolean,
    nowMs: number,
    sent: (heartbeat: bigint) => void,
  ): Uint8Array {
    const { self } = this.#cluster;
    self.heartbeat = this.#addresses.leap(self.heartbeat);
    sent(self.heartbeat);
    const syn = isProbe ? this.#messages.probe(nowMs) : this.#messages.syn(nowMs);
    self.heartbeat = this.#addresses.leap(self.heartbeat);
    return syn;
  }

  /** Selects this node and the nodes in `digest`, but no earlier run of the sender. */
  #namedBy(digest: Digest, asker: SocketAddress): NodeFilter {
    const named = new Map(digest.map((entry) => [chitchatIdKey(entry.id), entry]));
    return ({ key, state }) => {
      if (key === this.#cluster.selfKey) return true;
      const entry = named.get(key);
      return entry !== undefined && !isEarlierLife(state, entry, asker);
    };
  }
}

/**
 * Whether this node knows more about the sender than the sender itself, because the sender has
 * restarted. When the sender learns of an earlier run, it takes a generation above all those that
 * it has heard of. If it heard of only some of its earlier runs, that could still be too low.
 */
function isEarlierLife(state: NodeState, told: NodeDigest, asker: SocketAddress): boolean {
  return (
    isSameAddress(state.id.gossipAdvertiseAddress, asker) &&
    (state.heartbeat > told.heartbeat || state.maxVersion > told.maxVersion)
  );
}
