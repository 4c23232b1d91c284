/** Tells gossip which of its dead nodes a cluster still needs. */
import { type ChitchatOptions, formatSocketAddress } from "@caucus/chitchat";
import { isMemberAdvertised, readIdentity, SERVES_KEY } from "./advertisement.ts";

/** Nodes of Chitchat offer a dead node for 12 hours. This covers a start every 3 s for that long. */
export const FORGOTTEN_NODES_MAX = 16_384;

export const RETENTION_POLICY: NonNullable<ChitchatOptions["retention"]> = {
  shortGraceMs: 15 * 60_000,
  anchorOf(node) {
    const get = (key: string): string | undefined => node.get(key);
    if (!isMemberAdvertised(get)) return undefined;
    const { cluster, label, yieldsTo } = readIdentity(get);
    const address = formatSocketAddress(node.id.gossipAdvertiseAddress);
    // N30, N44: a start with an empty disk, or at another address, must not supersede the entry that
    // shows which cluster had a member here.
    const identity = [address, label, cluster, yieldsTo, node.id.nodeId].join();
    return { identity, group: cluster ?? yieldsTo };
  },
  isTransient: (node) => node.get(SERVES_KEY) !== undefined,
};
