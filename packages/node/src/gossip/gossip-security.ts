import {
  type Chitchat,
  formatSocketAddress,
  type KeyMismatch,
  type SealKey,
  type SealOptions,
} from "@caucus/chitchat";
import { formatKeyId, type Secret, type SecurityMode } from "@caucus/security";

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

/** A few examples are enough to see what is wrong. */
const SHOWN_MAX = 3;
/** Rounds after which a seed that runs, and has this node's key, would have answered. */
const SEED_TIMEOUT_ROUNDS = 6;

/** Why sealed gossip with other nodes fails, as sentences for `/readyz`. */
export function sealWarnings(chitchat: Chitchat, seal: SealOptions | undefined): readonly string[] {
  if (seal === undefined) return [];
  const ids = seal.keys().map(({ id }) => formatKeyId(id));
  const mismatches = chitchat.keyMismatches().slice(0, SHOWN_MAX);
  if (mismatches.length > 0) return mismatches.map((mismatch) => describe(mismatch, ids));
  if (seal.mode() === "mixed" || !isUnanswered(chitchat)) return [];
  return [
    `no seed has answered this node's gossip, which is sealed with the secret ${ids[0]}. ` +
      "If the seeds are running, check that they have this secret: otherwise they do not answer",
  ];
}

function describe({ address, keyId }: KeyMismatch, ownIds: readonly string[]): string {
  const peer = formatSocketAddress(address);
  return keyId === undefined
    ? `${peer} sends plain gossip, which this node ignores. If they belong together, give it the ` +
        "secret; if it runs the Rust library, which can't seal, start all others with --gossip-seal off"
    : `${peer} seals its gossip with the secret ${formatKeyId(keyId)}, but this node has only ` +
        `${ownIds.join(", ")}, so it ignores that node. If they belong together, give both the current secret`;
}

function isUnanswered(chitchat: Chitchat): boolean {
  const own = formatSocketAddress(chitchat.id.gossipAdvertiseAddress);
  const { rounds, seal } = chitchat.stats();
  const hasSeeds = chitchat.seedAddresses().some((seed) => seed !== own);
  return hasSeeds && rounds > SEED_TIMEOUT_ROUNDS && seal?.messagesOpened === 0;
}
