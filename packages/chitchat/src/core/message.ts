import type { ChitchatId } from "./chitchat-id.ts";
import type { Delta } from "./delta.ts";

/**
 * A handshake consists of Syn, SynAck and Ack. Each of them can be handled without the earlier
 * ones.
 */
export type GossipMessage =
  | {
      readonly kind: "syn";
      readonly clusterId: string;
      readonly digest: Digest;
      /**
       * Requests only a short reply, which proves the address. The Rust library ignores this flag.
       */
      readonly isProbe?: true;
    }
  | { readonly kind: "syn-ack"; readonly digest: Digest; readonly delta: Delta }
  | { readonly kind: "ack"; readonly delta: Delta }
  | { readonly kind: "bad-cluster" };

/**
 * What the sender of a digest knows about one node: the heartbeat and the versions, but no
 * key-values.
 */
export interface NodeDigest {
  readonly id: ChitchatId;
  readonly heartbeat: bigint;
  readonly lastGcVersion: bigint;
  readonly maxVersion: bigint;
}

/** The entries are in ascending order of ids, and each id occurs once. */
export type Digest = readonly NodeDigest[];
