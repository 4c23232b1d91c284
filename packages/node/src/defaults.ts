/**
 * The default and range of each option, for programs that read options but run no node. Loading the
 * rest of this package takes longer than most commands.
 */
import type { NumberOptions } from "@caucus/base";

export { CHITCHAT_OPTIONS as GOSSIP_OPTIONS } from "@caucus/chitchat/defaults";
export { RAFT_DRIVER_OPTIONS, RAFT_OPTIONS } from "@caucus/raft/defaults";
export {
  checkServiceInfo,
  SERVICE_TYPES,
  type ServiceType,
  serviceKind,
} from "./api/service-info.ts";
export {
  AUTOPILOT_OPTIONS,
  type AutopilotConfig,
} from "./membership/autopilot/autopilot-options.ts";

/** Limits of the node itself. */
export interface NodeLimits {
  /** How long gossip must show no cluster before this node creates one, in ms. */
  readonly gossipLookMs: number;
  /** Maximum number of open watches. */
  readonly watchesMax: number;
  /** Room that is set aside for when the disk is full; 0 chooses it by the size of the disk. */
  readonly diskReserveBytes: number;
}

export const NODE_OPTIONS: NumberOptions<NodeLimits> = {
  gossipLookMs: { default: 3_000, min: 0, max: 600_000, unit: "ms" },
  watchesMax: { default: 100_000, max: 1_000_000, unit: "watches" },
  diskReserveBytes: { default: 0, min: 0, unit: "bytes" },
};

/** The name of the gossip cluster unless another is given. */
export const GOSSIP_CLUSTER = "testing";
