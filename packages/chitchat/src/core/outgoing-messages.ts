/** Builds the messages this node sends, cut to fit into a datagram. */
import { ByteWriter, type Rng } from "@caucus/base";
import { encodeId } from "../wire/chitchat-id-codec.ts";
import type { BlockCompression } from "../wire/compression.ts";
import { EMPTY_DELTA } from "../wire/delta-codec.ts";
import {
  DIGEST_ENTRY_BYTES,
  DIGEST_HEADER_BYTES,
  writeEncodedDigest,
} from "../wire/digest-codec.ts";
import { DATAGRAM_BYTES_MAX, HEADER_BYTES } from "../wire/limits.ts";
import { encodeAck, encodeSyn, encodeSynAck, encodeWholeMessage } from "../wire/message-codec.ts";
import type { ChitchatConfig } from "./chitchat-config.ts";
import { chitchatIdKey, compareChitchatIds } from "./chitchat-id.ts";
import type { ClusterState } from "./cluster-state.ts";
import { computeDelta } from "./compute-delta.ts";
import type { FailureDetector } from "./failure-detector.ts";
import type { Digest, NodeDigest } from "./message.ts";
import type { NodeEntry, NodeState } from "./node-state.ts";
import type { Retention } from "./retention.ts";

/**
 * The Rust library reserves only one byte for the four-byte header. This node does the same, so
 * that both fit the same key-values into a datagram.
 */
const RESERVED_BYTES = 1;
/** Usual size of a digest entry. Longer names only make the buffer grow. */
const ENTRY_BYTES_USUAL = 64;

export interface OutgoingMessagesOptions {
  readonly cluster: ClusterState;
  readonly detector: FailureDetector;
  readonly retention?: Retention | undefined;
  readonly clusterId: string;
  readonly config: ChitchatConfig;
  readonly compression: BlockCompression;
  readonly rng: Rng;
  readonly messageBytesMax: number;
}

interface Listed {
  readonly encodedId: Uint8Array;
  readonly state: NodeDigest;
}

/** Selects the nodes that a digest lists. */
export type NodeFilter = (node: NodeEntry) => boolean;

export class OutgoingMessages {
  readonly #options: OutgoingMessagesOptions;

  constructor(options: OutgoingMessagesOptions) {
    this.#options = options;
  }

  syn(nowMs: number): Uint8Array {
    const nodes = this.#listed(this.#passedOn([], nowMs), []);
    return encodeSyn(digestOf(nodes), this.#options.clusterId);
  }

  /** A Syn that lists this node only. */
  probe(nowMs: number): Uint8Array {
    const { cluster, clusterId } = this.#options;
    const self = this.#offered(nowMs).filter(({ key }) => key === cluster.selfKey);
    return encodeSyn(digestOf(self), clusterId, true);
  }

  /** A Syn that lists no nodes and only names the cluster. */
  introduction(): Uint8Array {
    return encodeSyn(digestOf([]), this.#options.clusterId);
  }

  /**
   * Returns undefined if not everything fits into `room` bytes. If `room` is a whole datagram, the
   * delta is cut instead.
   */
  synAck(peer: Digest, room: number, nowMs: number): Uint8Array | undefined {
    const nodes = this.#passedOn(peer, nowMs);
    const digest = digestOf(this.#withDeclined(this.#listed(nodes, peer), peer, nowMs));
    const delta = this.#delta(nodes, peer, digest.length, room);
    return delta === undefined ? undefined : encodeSynAck(digest, delta);
  }

  /** Lists nodes without any of their key-values. */
  emptySynAck(nowMs: number, isListed: NodeFilter): Uint8Array {
    return encodeSynAck(digestOf(this.#offered(nowMs).filter(isListed)), EMPTY_DELTA);
  }

  /**
   * The delta is empty if not everything fits into `room` bytes. If `room` is a whole datagram, the
   * delta is cut instead.
   */
  ack(peer: Digest, room: number, nowMs: number): Uint8Array {
    const nodes = this.#passedOn(peer, nowMs);
    return encodeAck(this.#delta(nodes, peer, 0, room) ?? EMPTY_DELTA);
  }

  /**
   * Creates an Ack with the node's key-values above `fromVersionExcluded`, for peers that have
   * everything up to that version.
   */
  news(state: NodeState, fromVersionExcluded: bigint): Uint8Array {
    const { id, lastGcVersion } = state;
    const { keyValues } = state.newsSince(fromVersionExcluded, () => true);
    const node = {
      id,
      lastGcVersion,
      fromVersionExcluded,
      keyValues,
      maxVersion: state.maxVersion,
    };
    return encodeWholeMessage({ kind: "ack", delta: [node] }, this.#options.compression);
  }

  /**
   * If `room` is less than a whole datagram, returns undefined instead of a cut delta: a delta can
   * reset a node's state on the peer, and keys would be missing there until the rest has arrived.
   */
  #delta(
    nodes: readonly NodeEntry[],
    digest: Digest,
    ownDigestBytes: number,
    room: number,
  ): Uint8Array | undefined {
    const bytesMax = room - HEADER_BYTES - ownDigestBytes;
    if (bytesMax < EMPTY_DELTA.length) return undefined;
    const { config, compression, messageBytesMax, rng } = this.#options;
    const request = {
      nodes: nodes.filter(this.#isSharedWith(digest)),
      digest,
      acceptBytesMax: room - RESERVED_BYTES - ownDigestBytes,
      bytesMax,
      allowNonAsciiKeys: config.allowNonAsciiKeys,
      largestBytes:
        messageBytesMax < DATAGRAM_BYTES_MAX ? messageBytesMax - HEADER_BYTES : undefined,
    };
    const { delta, isCut } = computeDelta(request, compression, rng);
    return isCut && room < messageBytesMax ? undefined : delta;
  }

  /** The nodes that the sender of this digest may be told of. */
  #passedOn(peer: Digest, nowMs: number): readonly NodeEntry[] {
    const { cluster, detector } = this.#options;
    const { digestBytes, hearsay } = cluster;
    const nodes = this.#offered(nowMs);
    return hearsay.passedOn({ nodes, peer, digestBytes, liveNodes: detector.liveCount }, nowMs);
  }

  #offered(nowMs: number): readonly NodeEntry[] {
    return this.#options.cluster.nodes().filter(({ key }) => !this.#isExpiring(key, nowMs));
  }

  #isExpiring(key: string, nowMs: number): boolean {
    const { detector, retention } = this.#options;
    return detector.isScheduledForDeletion(key, nowMs) || retention?.isExpiring(key) === true;
  }

  /** Selects the nodes that this node vouches for, and those that the peer knows anyway. */
  #isSharedWith(peer: Digest): NodeFilter {
    const { retention } = this.#options;
    let named: ReadonlySet<string> | undefined;
    return ({ key }) => {
      if (retention === undefined || retention.isVouchedFor(key)) return true;
      named ??= new Set(peer.map(({ id }) => chitchatIdKey(id)));
      return named.has(key);
    };
  }

  /** G36: nodes that are not shared are listed too, or the peer would send their keys every time. */
  #listed(nodes: readonly NodeEntry[], peer: Digest): readonly Listed[] {
    const isShared = this.#isSharedWith(peer);
    return nodes.map((node) =>
      isShared(node) ? node : withoutHeartbeat(node.state, node.encodedId),
    );
  }

  /**
   * Adds the dead nodes that the peer still offers and this node has given up, as far as they fit.
   * Otherwise their keys would come first in each Ack of the peer, and could crowd out all news.
   */
  #withDeclined(nodes: readonly Listed[], peer: Digest, nowMs: number): readonly Listed[] {
    const { cluster, retention } = this.#options;
    if (retention === undefined) return nodes;
    const declined: Listed[] = [];
    let bytes = nodes.reduce(
      (sum, { encodedId }) => sum + encodedId.length + DIGEST_ENTRY_BYTES,
      DIGEST_HEADER_BYTES,
    );
    for (const entry of peer) {
      const key = chitchatIdKey(entry.id);
      const isGivenUp = cluster.get(key)
        ? this.#isExpiring(key, nowMs)
        : cluster.isForgotten(key, entry.heartbeat);
      if (!isGivenUp || entry.heartbeat === 0n) continue;
      const encodedId = encodeId(entry.id);
      bytes += encodedId.length + DIGEST_ENTRY_BYTES;
      if (bytes > retention.unreservedBytes) break;
      declined.push(withoutHeartbeat(entry, encodedId));
    }
    if (declined.length === 0) return nodes;
    return [...nodes, ...declined].sort((a, b) => compareChitchatIds(a.state.id, b.state.id));
  }
}

function withoutHeartbeat(
  { id, lastGcVersion, maxVersion }: NodeDigest,
  encodedId: Uint8Array,
): Listed {
  return { encodedId, state: { id, heartbeat: 0n, lastGcVersion, maxVersion } };
}

function digestOf(nodes: readonly Listed[]): Uint8Array {
  const writer = new ByteWriter(ENTRY_BYTES_USUAL * (nodes.length + 1));
  const entries = nodes.map(({ encodedId, state: { heartbeat, lastGcVersion, maxVersion } }) => ({
    encodedId,
    heartbeat,
    lastGcVersion,
    maxVersion,
  }));
  writeEncodedDigest(writer, entries);
  return writer.finish();
}
