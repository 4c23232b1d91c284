import type { SealKey, SealOptions } from "@caucus/chitchat";
import type { Secret, SecurityMode } from "@caucus/security";

/** What gossip reads of a `NodeSecurity`. Mode and ring may change while the node runs. */
export interface GossipSecurity {
  readonly mode: SecurityMode;
  readonly ring: readonly Pick<Secret, "keyId" | "gossipKey">[];
  onChange?(listener: () => void): () => void;
}

/** `auto` follows the mode of the node's security. The others leave gossip open in spite of it. */
export type GossipSealMode = "auto" | "mixed" | "off";

/** Undefined if gossip is plain. */
export function sealOf(
  security: GossipSecurity | undefined,
  mode: GossipSealMode,
): SealOptions | undefined {
  if (security === undefined || mode === "off") return undefined;
  let ring: GossipSecurity["ring"] = [];
  let keys: readonly SealKey[] = [];
  return {
    mode: () => (mode === "auto" ? security.mode : mode),
    keys() {
      if (ring !== security.ring) {
        ring = security.ring;
        keys = ring.map((secret) => ({ id: secret.keyId, key: secret.gossipKey() }));
      }
      return keys;
    },
  };
}
