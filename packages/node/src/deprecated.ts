/** Keeps programs of Caucus 0.1.0 working. */
import { defaultsOf, type Logger, type Partially, silentLogger } from "@caucus/base";
import type { ClusterStateSnapshot } from "@caucus/chitchat";
import type { GossipedNode } from "./api/gossip-service.ts";
import type { DiscoveredNode } from "./api/kv-service.ts";
import {
  AUTOPILOT_OPTIONS,
  type AutopilotConfig,
  GOSSIP_CLUSTER,
  GOSSIP_OPTIONS,
  NODE_OPTIONS,
} from "./defaults.ts";

export type { CommandResult, Demand, KeyPage, Transact } from "@caucus/kv";
export { RAFT_DEFAULTS } from "@caucus/raft";
export { SERVICE_TYPES, serviceKind } from "./defaults.ts";

/** @deprecated Use `GossipedNode`. */
export type GossipMember = GossipedNode;

/** @deprecated Use `DiscoveredNode`. */
export type Nominee = DiscoveredNode;

/** @deprecated Use `ClusterStateSnapshot`. */
export type StateSnapshot = ClusterStateSnapshot;

type Patience = Pick<AutopilotConfig, "settleMs" | "deadVoterAfterMs" | "replaceAfterMs">;

const { gossipIntervalMs, phiThreshold, deadNodeGraceMs, markedForDeletionGraceMs } =
  defaultsOf(GOSSIP_OPTIONS);
const { settleMs, deadVoterAfterMs, replaceAfterMs } = defaultsOf(AUTOPILOT_OPTIONS);

/** @deprecated Use `GOSSIP_OPTIONS` of `@caucus/node/defaults`. */
export const GOSSIP_DEFAULTS: {
  readonly clusterId: string;
  readonly intervalMs: number;
  readonly phiThreshold: number;
  readonly deadNodeGraceMs: number;
  readonly markedForDeletionGraceMs: number;
} = {
  clusterId: GOSSIP_CLUSTER,
  intervalMs: gossipIntervalMs,
  phiThreshold,
  deadNodeGraceMs,
  markedForDeletionGraceMs,
};

/** @deprecated Use `NODE_OPTIONS` and `AUTOPILOT_OPTIONS` of `@caucus/node/defaults`. */
export const NODE_DEFAULTS: Patience & {
  readonly join: readonly string[];
  readonly bootstrap: boolean;
  readonly bootstrapExpect: number | undefined;
  readonly gossipLookMs: number;
  readonly logger: Logger;
  readonly version: string;
} = {
  join: [],
  bootstrap: false,
  bootstrapExpect: undefined,
  gossipLookMs: defaultsOf(NODE_OPTIONS).gossipLookMs,
  settleMs,
  deadVoterAfterMs,
  replaceAfterMs,
  logger: silentLogger,
  version: "unknown",
};

/** Options that have moved: to `autopilot`, and `openFilesMax` to `tableFiles`. */
export interface DeprecatedNodeOptions extends Partially<Patience> {
  /** @deprecated Use `tableFiles`. */
  readonly openFilesMax?: number | undefined;
}
