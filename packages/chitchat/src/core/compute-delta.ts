/**
 * Computes the delta for a peer: what the peer lacks, most urgent first, cut to fit into a
 * datagram.
 */
import type { Rng } from "@caucus/base";
import type { BlockCompression } from "../wire/compression.ts";
import { DeltaWriter, EMPTY_DELTA } from "../wire/delta-codec.ts";
import { chitchatIdKey } from "./chitchat-id.ts";
import type { KeyValueUpdate } from "./delta.ts";
import { isNonAsciiKey, isWithin, keyValueBytesMax } from "./key-rules.ts";
import type { Digest } from "./message.ts";
import type { News, NodeEntry } from "./node-state.ts";

export interface DeltaRequest {
  /** The nodes to consider. Excludes nodes scheduled for deletion. */
  readonly nodes: readonly NodeEntry[];
  /** The peer's digest, which shows what the peer already has. */
  readonly digest: Digest;
  /**
   * Size limit while operations are being added. The compressed size of the last block is not known
   * at that point.
   */
  readonly acceptBytesMax: number;
  /** Size limit of the finished delta. */
  readonly bytesMax: number;
  readonly allowNonAsciiKeys: boolean;
  /** Size of the largest delta that this node can ever send, if other nodes can send larger ones. */
  readonly largestBytes?: number | undefined;
}

interface StaleNode extends NodeEntry {
  readonly fromVersionExcluded: bigint;
  readonly news: News;
  /** A random number that decides the order of nodes with equal urgency. */
  readonly tie: number;
}

export interface ComputedDelta {
  /** The encoded delta: a single zero byte if the peer lacks nothing. */
  readonly delta: Uint8Array;
  /** Whether the peer lacks more than fits into the delta. */
  readonly isCut: boolean;
}

export function computeDelta(
  request: DeltaRequest,
  compression: BlockCompression,
  rng: Rng,
): ComputedDelta {
  const nodes = inOrder(staleNodes(request, rng));
  if (nodes.length === 0) return { delta: EMPTY_DELTA, isCut: false };
  const { acceptBytesMax, bytesMax } = request;
  for (let opsMax = Number.POSITIVE_INFINITY; ; ) {
    const writer = new DeltaWriter({ bytesMax: acceptBytesMax, opsMax }, compression);
    const isWhole = nodes.every((node) => appendNode(node, writer));
    const delta = writer.finish();
    if (delta.length <= bytesMax || writer.ops === 0) {
      return { delta, isCut: !isWhole || Number.isFinite(opsMax) };
    }
    // The delta is too long, because `accept` counts at most two block headers for an operation,
    // and a long value can need four. Try again with one operation fewer.
    opsMax = writer.ops - 1;
  }
}

function staleNodes(request: DeltaRequest, rng: Rng): StaleNode[] {
  const known = new Map(request.digest.map((entry) => [chitchatIdKey(entry.id), entry]));
  const stale: StaleNode[] = [];
  const isSent = request.allowNonAsciiKeys ? isAny : isHarmless;
  for (const node of request.nodes) {
    const { key, state } = node;
    const entry = known.get(key);
    const peerMax = entry?.maxVersion ?? 0n;
    const peerGc = entry?.lastGcVersion ?? 0n;
    if (state.maxVersion <= peerMax) continue;
    // The peer was reset and is catching up, but the local copy is older than that reset. The copy
    // may contain deleted keys, and the peer would never learn of their deletion.
    if (state.maxVersion < peerGc) continue;
    // The peer may hold keys whose tombstones are already collected here, so the peer has to start
    // over.
    const needsReset = peerGc < state.lastGcVersion && peerMax < state.lastGcVersion;
    const fromVersionExcluded = needsReset ? 0n : peerMax;
    const news = sendable(state.newsSince(fromVersionExcluded, isSent), node, request);
    stale.push({ ...node, fromVersionExcluded, news, tie: rng.next() });
  }
  return stale;
}

/**
 * G1: leaves out values of plain nodes that leave no room for a seal. Each would end every delta,
 * and so hold back all later keys.
 */
function sendable(news: News, { encodedId }: NodeEntry, { largestBytes }: DeltaRequest): News {
  if (largestBytes === undefined) return news;
  const bytesMax = keyValueBytesMax(encodedId.length, largestBytes);
  const fits = ({ key, value }: KeyValueUpdate): boolean => isWithin(key, value, bytesMax);
  if (news.keyValues.every(fits)) return news;
  return { ...news, keyValues: news.keyValues.filter(fits), encoded: () => undefined };
}

const isAny = (): boolean => true;

/** Keys that this node would refuse to set are not passed on either. */
function isHarmless({ key, status }: KeyValueUpdate): boolean {
  return status === "delete" || !isNonAsciiKey(key);
}

/**
 * Sorts the nodes. First come those that the peer must receive from the start, small states before
 * large ones. The others follow, those with the most news first.
 */
function inOrder(nodes: StaleNode[]): StaleNode[] {
  return nodes.sort((a, b) => {
    const isUnknown = a.fromVersionExcluded === 0n;
    if (isUnknown !== (b.fromVersionExcluded === 0n)) return isUnknown ? -1 : 1;
    if (!isUnknown) return b.news.keyValues.length - a.news.keyValues.length || a.tie - b.tie;
    if (a.state.maxVersion !== b.state.maxVersion) {
      return a.state.maxVersion < b.state.maxVersion ? -1 : 1;
    }
    return a.tie - b.tie;
  });
}

/** Returns false if the delta is full. */
function appendNode(node: StaleNode, writer: DeltaWriter): boolean {
  const { encodedId, fromVersionExcluded, news, state } = node;
  if (!writer.tryNode(encodedId, state.lastGcVersion, fromVersionExcluded)) return false;
  if (!writer.tryKeyValues(news.keyValues, news.encoded())) return false;
  // This is needed only if there are no key-values. Otherwise, the next handshake brings the rest.
  if (news.keyValues.length === 0) writer.tryMaxVersion(state.maxVersion);
  return true;
}
