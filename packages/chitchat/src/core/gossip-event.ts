import type { ChitchatId } from "./chitchat-id.ts";
import type { KeyValueUpdate } from "./delta.ts";

/** Something that a node noticed. Events come in the order in which they happened. */
export type GossipEvent =
  /** Keys of one node were set or deleted: by this node itself, or by one received datagram. */
  | {
      readonly kind: "keys-changed";
      readonly id: ChitchatId;
      readonly updates: readonly KeyValueUpdate[];
    }
  | { readonly kind: "node-up"; readonly id: ChitchatId }
  /**
   * The node is no longer live. `hasLeft` is true if the node had announced that it was leaving.
   */
  | { readonly kind: "node-down"; readonly id: ChitchatId; readonly hasLeft: boolean }
  /** The node was dead for the whole grace period or was evicted, and its state was dropped. */
  | { readonly kind: "node-forgotten"; readonly id: ChitchatId }
  /**
   * The node's keys were dropped and are being sent again. Deletions in between may have been
   * missed.
   */
  | { readonly kind: "node-reset"; readonly id: ChitchatId }
  /** The set of live nodes, or the version of one of them, changed. Includes this node. */
  | { readonly kind: "live-nodes-changed" }
  /** Peers remembered an earlier run of this node, so this node took a new generation. */
  | { readonly kind: "generation-raised"; readonly id: ChitchatId; readonly previous: ChitchatId }
  /** Another process, at another address, runs under this node's name. */
  | { readonly kind: "namesake-found"; readonly id: ChitchatId }
  | { readonly kind: "namesake-gone"; readonly id: ChitchatId };
