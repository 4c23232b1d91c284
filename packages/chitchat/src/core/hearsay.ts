/**
 * Tracks nodes that were named only in unsolicited messages. An attacker may have invented them,
 * and may name different ones to each member. If all of them were passed on, they would add up, and
 * the Rust library falls silent above about 1,280 nodes. So only a few are passed on until a peer
 * also names them in reply to a Syn from this node.
 */
import { DIGEST_ENTRY_BYTES } from "../wire/digest-codec.ts";
import type { ChitchatConfig } from "./chitchat-config.ts";
import { chitchatIdKey } from "./chitchat-id.ts";
import type { Digest } from "./message.ts";
import type { NodeEntry } from "./node-state.ts";
import { isSameAddress, type SocketAddress } from "./socket-address.ts";

/**
 * Minimum number of nodes assumed to pass on hearsay, because a node that has just started does not
 * know how many there are.
 */
const TELLERS_MIN = 16;

interface Entry {
  /** Size of the node's entry in a digest. */
  readonly bytes: number;
  readonly sinceMs: number;
}

export interface HearsayRequest {
  /** The nodes to choose from. The result keeps their order. */
  readonly nodes: readonly NodeEntry[];
  /** The peer's digest. Nodes listed there are no news to the peer, so they are not held back. */
  readonly peer: Digest;
  /** Size of a digest that lists all known nodes. */
  readonly digestBytes: number;
  readonly liveNodes: number;
}

export class Hearsay {
  readonly #limits: Pick<ChitchatConfig, "digestBytesMax" | "deadNodeGraceMs">;
  /** Nodes that are still hearsay, least recently named first. */
  readonly #unconfirmed = new Map<string, Entry>();
  #unconfirmedBytes = 0;
  /**
   * Hearsay that was passed on, oldest first. Peers remember such a node like a dead one, for
   * `deadNodeGraceMs`, so it counts here for as long.
   */
  readonly #told = new Map<string, Entry>();
  #toldBytes = 0;

  constructor(limits: Pick<ChitchatConfig, "digestBytesMax" | "deadNodeGraceMs">) {
    this.#limits = limits;
  }

  /** Adds a node that has just become known. */
  heard(key: string, bytes: number, nowMs: number): void {
    this.#unconfirmed.set(key, { bytes, sinceMs: nowMs });
    this.#unconfirmedBytes += bytes;
  }

  /** Records that the node was named again. */
  repeated(key: string, nowMs: number): void {
    const entry = this.#unconfirmed.get(key);
    if (entry === undefined || entry.sinceMs === nowMs) return;
    this.#unconfirmed.delete(key);
    this.#unconfirmed.set(key, { ...entry, sinceMs: nowMs });
  }

  /** Yields the unconfirmed nodes that were not named for longer than `ageMs`. */
  *silentFor(ageMs: number, nowMs: number): IterableIterator<string> {
    for (const [key, { sinceMs }] of this.#unconfirmed) {
      if (nowMs - sinceMs <= ageMs) return;
      yield key;
    }
  }

  /** Call this when the node is confirmed or removed. It then no longer counts as hearsay. */
  settle(key: string): void {
    this.#unconfirmedBytes -= this.#unconfirmed.get(key)?.bytes ?? 0;
    this.#unconfirmed.delete(key);
  }

  /** Confirms the nodes in a digest that `from` has sent in reply to a Syn from this node. */
  confirm(digest: Digest, from: SocketAddress): void {
    if (this.#unconfirmed.size === 0 && this.#told.size === 0) return;
    for (const { id } of digest) {
      const key = chitchatIdKey(id);
      this.settle(key);
      // Only the node itself proves that it exists. Other peers may just repeat what this node told
      // them.
      if (isSameAddress(id.gossipAdvertiseAddress, from)) this.#untell(key);
    }
  }

  /**
   * G24: returns the nodes that the peer may be told of. All live nodes share the remaining room in
   * digests equally.
   */
  passedOn({ nodes, peer, digestBytes, liveNodes }: HearsayRequest, nowMs: number): NodeEntry[] {
    if (this.#unconfirmed.size === 0) return [...nodes];
    for (const [key, { sinceMs }] of this.#told) {
      if (nowMs - sinceMs <= this.#limits.deadNodeGraceMs) break;
      this.#untell(key);
    }
    const left = this.#limits.digestBytesMax - (digestBytes - this.#unconfirmedBytes);
    const bytesMax = left / Math.max(TELLERS_MIN, liveNodes);
    const named = new Set(peer.map(({ id }) => chitchatIdKey(id)));
    return nodes.filter(
      ({ key, encodedId }) =>
        !this.#unconfirmed.has(key) ||
        named.has(key) ||
        this.#tell(key, encodedId.length + DIGEST_ENTRY_BYTES, bytesMax, nowMs),
    );
  }

  /** Returns false if this node has used up its share of the room. */
  #tell(key: string, bytes: number, bytesMax: number, nowMs: number): boolean {
    if (this.#told.has(key)) return true;
    if (this.#toldBytes + bytes > bytesMax) return false;
    this.#told.set(key, { bytes, sinceMs: nowMs });
    this.#toldBytes += bytes;
    return true;
  }

  #untell(key: string): void {
    this.#toldBytes -= this.#told.get(key)?.bytes ?? 0;
    this.#told.delete(key);
  }
}
