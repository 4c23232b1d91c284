/**
 * All known nodes, including this one. Their number and size are limited, because any host can send
 * datagrams that name new nodes.
 */
import { putNewest } from "@caucus/base";
import { encodeId } from "../wire/chitchat-id-codec.ts";
import { DIGEST_ENTRY_BYTES, DIGEST_HEADER_BYTES } from "../wire/digest-codec.ts";
import type { ChitchatConfig } from "./chitchat-config.ts";
import { type ChitchatId, chitchatIdKey, compareChitchatIds } from "./chitchat-id.ts";
import type { KeyValueUpdate, NodeDelta } from "./delta.ts";
import { Hearsay } from "./hearsay.ts";
import {
  type DeltaOutcome,
  heldBytes,
  type NodeEntry,
  NodeState,
  type SharedMemory,
} from "./node-state.ts";
import {
  mergeUpdate,
  type NodeStateUpdate,
  type NodeStateUpdateOutcome,
} from "./node-state-update.ts";

export type ClusterLimits = Pick<
  ChitchatConfig,
  | "digestBytesMax"
  | "nodeStateBytesMax"
  | "clusterStateBytesMax"
  | "forgottenNodesMax"
  | "maxIntervalMs"
  | "deadNodeGraceMs"
>;

/** Nodes with longer names are refused: their ids alone would fill datagrams. */
export const NODE_ID_BYTES_MAX = 1_024;
/**
 * Size of the other parts of an encoded id: generation, IPv6 address and port, and the length of
 * the name.
 */
const ID_OVERHEAD_BYTES = 2 + 8 + 17 + 2;

export type HeartbeatOutcome =
  | "ignored" // not higher than the known heartbeat
  | "learned" // the first heartbeat, or the first after a reset; may have been sent long ago
  | "arrived" // higher than the known heartbeat: a sign of life
  | "refused"; // no room for another node

export class ClusterState {
  readonly hearsay: Hearsay;
  /** @internal Nodes that a digest names are admitted up to this size of the own digest. */
  unreservedBytes: number;
  readonly #limits: ClusterLimits;
  readonly #nodes = new Map<string, NodeEntry>();
  /** Nodes never seen live, with the time when they became known. */
  readonly #unproven = new Map<string, number>();
  /** Last heartbeats of forgotten nodes, least recently forgotten first. */
  readonly #forgotten = new Map<string, bigint>();
  #sorted: readonly NodeEntry[] | undefined;
  #digestBytes = DIGEST_HEADER_BYTES;
  readonly #memory: SharedMemory = { bytes: 0 };
  #selfKey: string;

  constructor(self: ChitchatId, limits: ClusterLimits) {
    this.#limits = limits;
    this.unreservedBytes = limits.digestBytesMax;
    this.hearsay = new Hearsay(limits);
    this.#selfKey = chitchatIdKey(self);
    this.#add(this.#selfKey, self);
  }

  get selfKey(): string {
    return this.#selfKey;
  }

  get self(): NodeState {
    return (this.#nodes.get(this.#selfKey) as NodeEntry).state;
  }

  get size(): number {
    return this.#nodes.size;
  }

  /** Length of a digest that lists all known nodes. */
  get digestBytes(): number {
    return this.#digestBytes;
  }

  get(key: string): NodeState | undefined {
    return this.#nodes.get(key)?.state;
  }

  encodedIdOf(key: string): Uint8Array | undefined {
    return this.#nodes.get(key)?.encodedId;
  }

  /** Returns all nodes in ascending order of ids. */
  nodes(): readonly NodeEntry[] {
    this.#sorted ??= [...this.#nodes.values()].sort((a, b) =>
      compareChitchatIds(a.state.id, b.state.id),
    );
    return this.#sorted;
  }

  /** Removes this node's old id, and adds the node again under a new id with an empty state. */
  renameSelf(id: ChitchatId): NodeState {
    this.remove(this.#selfKey);
    this.#selfKey = chitchatIdKey(id);
    // If a peer has already named the new id, it is stored as another node.
    this.remove(this.#selfKey);
    return this.#add(this.#selfKey, id);
  }

  /** Applies the heartbeat of another node from a digest. */
  reportHeartbeat(key: string, id: ChitchatId, heartbeat: bigint, nowMs: number): HeartbeatOutcome {
    let state = this.#nodes.get(key)?.state;
    if (state !== undefined) this.hearsay.repeated(key, nowMs);
    else {
      if (this.isForgotten(key, heartbeat)) return "ignored";
      state = this.#admit(key, id, nowMs);
      if (state === undefined) return "refused";
      this.#forgotten.delete(key);
    }
    if (heartbeat <= state.heartbeat) return "ignored";
    const isFirst = state.heartbeat === 0n;
    state.heartbeat = heartbeat;
    return isFirst ? "learned" : "arrived";
  }

  /**
   * Applies a delta. Returns undefined if the node is unknown, because only a digest can introduce
   * a node.
   */
  apply(key: string, delta: NodeDelta, nowMs: number): DeltaOutcome | undefined {
    const state = this.#nodes.get(key)?.state;
    if (state === undefined) return undefined;
    if (isOvertaken(state, delta)) return { kind: "ignored", reason: "overtaken" };
    return state.apply(delta, nowMs, (bytes) => this.#hasRoom(state, bytes));
  }

  /** Replaces the whole state of another node. Returns the key-values that are new. */
  replace(
    key: string,
    update: NodeStateUpdate,
    nowMs: number,
  ): readonly KeyValueUpdate[] | Exclude<NodeStateUpdateOutcome, "applied"> {
    if (key === this.#selfKey) return "own";
    if (this.#forgotten.has(key)) return "forgotten";
    const known = this.#nodes.get(key);
    const encodedId = known?.encodedId ?? encodeId(update.id);
    const merged = mergeUpdate(
      known?.state ?? new NodeState(update.id),
      update,
      encodedId.length,
      nowMs,
    );
    if (merged === undefined) return "not-newer";
    const state = known?.state ?? this.#admit(key, update.id, nowMs);
    if (state === undefined) return "no-room";
    const bytes = merged.entries.reduce((sum, entry) => sum + heldBytes(entry.key, entry.value), 0);
    if (!this.#hasRoom(state, bytes - state.bytes)) return "no-room";
    state.replaceAll(merged.entries, update.lastGcVersion);
    this.hearsay.settle(key);
    return merged.changes;
  }

  /** Whether this node's own state may grow by `bytes`. */
  hasRoomForOwn(bytes: number): boolean {
    return this.#hasRoom(this.self, bytes);
  }

  /** Drops all tombstones and expiring keys that are older than `graceMs`, by the local clock. */
  collectMarked(nowMs: number, graceMs: number): void {
    for (const { state } of this.#nodes.values()) state.collect(nowMs, graceMs);
  }

  /**
   * If the node was never seen live, returns when it became known. Otherwise, returns undefined.
   */
  unprovenSinceMs(key: string): number | undefined {
    return this.#unproven.get(key);
  }

  markProven(key: string): void {
    this.#unproven.delete(key);
  }

  /** Drops the node, but keeps its last heartbeat so that stale gossip does not bring it back. */
  forget(key: string): NodeState | undefined {
    const state = this.remove(key);
    if (state === undefined) return undefined;
    putNewest(this.#forgotten, key, state.heartbeat, this.#limits.forgottenNodesMax);
    return state;
  }

  remove(key: string): NodeState | undefined {
    const node = this.#nodes.get(key);
    if (node === undefined) return undefined;
    this.#nodes.delete(key);
    this.#unproven.delete(key);
    this.hearsay.settle(key);
    this.#sorted = undefined;
    this.#digestBytes -= node.encodedId.length + DIGEST_ENTRY_BYTES;
    this.#memory.bytes -= node.state.bytes;
    return node.state;
  }

  /** Whether a node that peers no longer mention may be evicted. */
  evict: (key: string) => boolean = () => true;

  /** @internal Forgets one dead node to make room. Returns false if none may go. */
  evictDead: () => boolean = () => false;

  /** @internal Whether the node was forgotten, and this heartbeat is no new sign of life. */
  isForgotten(key: string, heartbeat: bigint): boolean {
    return heartbeat <= (this.#forgotten.get(key) ?? -1n);
  }

  /** @internal Admits a node that may also take the reserved part of the table. */
  admitToReserve(key: string, id: ChitchatId, nowMs: number): void {
    if (this.#nodes.has(key)) return;
    if (this.#admit(key, id, nowMs, this.#limits.digestBytesMax)) this.#forgotten.delete(key);
  }

  #admit(
    key: string,
    id: ChitchatId,
    nowMs: number,
    bytesMax = this.unreservedBytes,
  ): NodeState | undefined {
    const encodedId = encodeId(id);
    if (encodedId.length > NODE_ID_BYTES_MAX + ID_OVERHEAD_BYTES) return undefined;
    const needed = encodedId.length + DIGEST_ENTRY_BYTES;
    // Evict only nodes that peers have not named for some time. Otherwise, two nodes competing for
    // one place would evict each other forever.
    for (const victim of this.hearsay.silentFor(this.#limits.maxIntervalMs, nowMs)) {
      if (this.#digestBytes + needed <= bytesMax) break;
      if (this.evict(victim)) this.remove(victim);
    }
    while (this.#digestBytes + needed > bytesMax) {
      if (!this.evictDead()) return undefined;
    }
    this.#unproven.set(key, nowMs);
    this.hearsay.heard(key, needed, nowMs);
    return this.#add(key, id, encodedId);
  }

  #add(key: string, id: ChitchatId, encodedId: Uint8Array = encodeId(id)): NodeState {
    const state = new NodeState(id, this.#memory);
    this.#nodes.set(key, { key, encodedId, state });
    this.#sorted = undefined;
    this.#digestBytes += encodedId.length + DIGEST_ENTRY_BYTES;
    return state;
  }

  /** Whether a state may grow by `bytes`. */
  #hasRoom(state: NodeState, bytes: number): boolean {
    const { nodeStateBytesMax, clusterStateBytesMax } = this.#limits;
    return (
      bytes <= 0 ||
      (state.bytes + bytes <= nodeStateBytesMax &&
        this.#memory.bytes + bytes <= clusterStateBytesMax)
    );
  }
}

/**
 * Whether the state is being rebuilt after a reset, and the delta comes from a peer that has
 * collected fewer tombstones. Such a delta may contain deleted keys whose tombstones are already
 * gone here. Peers that are up to date will send the rest.
 */
function isOvertaken({ lastGcVersion, maxVersion }: NodeState, delta: NodeDelta): boolean {
  return maxVersion < lastGcVersion && delta.lastGcVersion < lastGcVersion;
}
