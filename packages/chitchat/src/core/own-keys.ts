/** This node's own key-values. Each change that has an effect takes the next version. */
import { CaucusError } from "@caucus/base";
import { HEADER_BYTES } from "../wire/limits.ts";
import type { ChitchatConfig } from "./chitchat-config.ts";
import type { ClusterState } from "./cluster-state.ts";
import type { KeyStatus } from "./delta.ts";
import type { GossipEvent } from "./gossip-event.ts";
import { checkKeyValue, keyValueBytesMax } from "./key-rules.ts";
import { type HeldKeyValue, heldBytes, heldSince, type NodeState } from "./node-state.ts";

export class OwnKeys {
  readonly #cluster: ClusterState;
  readonly #config: ChitchatConfig;
  readonly #messageBytesMax: number;
  readonly #emit: (event: GossipEvent) => void;

  constructor(
    cluster: ClusterState,
    config: ChitchatConfig,
    messageBytesMax: number,
    emit: (event: GossipEvent) => void,
  ) {
    this.#cluster = cluster;
    this.#config = config;
    this.#messageBytesMax = messageBytesMax;
    this.#emit = emit;
  }

  /** Maximum size of key and value together, so that they fit into one datagram. */
  get bytesMax(): number {
    const idBytes = this.#cluster.encodedIdOf(this.#cluster.selfKey)?.length ?? 0;
    return keyValueBytesMax(idBytes, this.#messageBytesMax - HEADER_BYTES);
  }

  get(key: string): string | undefined {
    return this.#cluster.self.get(key);
  }

  /**
   * Does nothing if the key already has this value. Throws CaucusError if peers could not accept
   * the key or the value.
   */
  set(key: string, value: string, nowMs: number): void {
    this.#write(key, value, "set", nowMs);
  }

  /** Sets a key that each node drops after a grace period, by its own clock. */
  setWithTtl(key: string, value: string, nowMs: number): void {
    this.#write(key, value, "delete-after-ttl", nowMs);
  }

  /** Hides the key at once. Returns false if there is no such key, or if it is already deleted. */
  delete(key: string, nowMs: number): boolean {
    if (this.get(key) === undefined) return false;
    this.#put(key, "", "delete", nowMs);
    return true;
  }

  /**
   * Deletes the key after the grace period. A second call does not restart the period. Returns
   * false if there is no such key.
   */
  deleteAfterTtl(key: string, nowMs: number): boolean {
    const held = this.#cluster.self.entry(key);
    if (held === undefined || held.status === "delete") return false;
    if (held.status === "set") this.#put(key, held.value, "delete-after-ttl", nowMs);
    return true;
  }

  /** After a change of generation, copies the visible keys and numbers their versions from 1. */
  moveTo(target: NodeState, source: NodeState): void {
    target.heartbeat = 1n;
    for (const [key, held] of source.entries()) {
      if (held.status === "delete") continue;
      target.put({ ...held, key, version: target.maxVersion + 1n });
    }
  }

  #write(key: string, value: string, status: Exclude<KeyStatus, "delete">, nowMs: number): void {
    const { allowNonAsciiKeys } = this.#config;
    checkKeyValue(key, value, { bytesMax: this.bytesMax, allowNonAsciiKeys });
    const held = this.#cluster.self.entry(key);
    if (held !== undefined && held.status === status && held.value === value) return;
    const freed = held === undefined ? 0 : heldBytes(key, held.value);
    if (!this.#cluster.hasRoomForOwn(heldBytes(key, value) - freed)) {
      const { nodeStateBytesMax, clusterStateBytesMax } = this.#config;
      throw new CaucusError(
        "overloaded",
        `there is no room for key ${JSON.stringify(key)}: nodeStateBytesMax is ${nodeStateBytesMax} ` +
          `and clusterStateBytesMax is ${clusterStateBytesMax}`,
      );
    }
    const updates = [this.#put(key, value, status, nowMs)];
    this.#emit({ kind: "keys-changed", id: this.#cluster.self.id, updates });
  }

  #put(key: string, value: string, status: KeyStatus, nowMs: number): HeldKeyValue {
    const { self } = this.#cluster;
    const entry = heldSince(nowMs, { key, value, version: self.maxVersion + 1n, status });
    self.put(entry);
    return entry;
  }
}
