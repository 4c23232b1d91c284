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

/** Limits of the node itself. {@link NODE_OPTIONS} has their defaults and ranges. */
export interface NodeLimits {
  /** How long gossip must show no cluster before this node creates one. */
  readonly gossipLookMs: number;
  /** The maximum number of open watches. */
  readonly watchesMax: number;
  /** Disk space that is reserved for when the disk is full. With 0, the size of the disk decides. */
  readonly diskReserveBytes: number;
}

export const NODE_OPTIONS: NumberOptions<NodeLimits, keyof NodeLimits> = {
  gossipLookMs: {
    default: 3_000,
    min: 0,
    max: 600_000,
    unit: "ms",
    doc: "How long --bootstrap and --bootstrap-expect look for an existing cluster in gossip before they create one.",
  },
  watchesMax: {
    default: 100_000,
    max: 1_000_000,
    unit: "watches",
    doc: "The maximum number of open watches on this node. The default is lower if --memory-mb is below 2048. Further clients must wait or use another node.",
  },
  diskReserveBytes: {
    default: 0,
    min: 0,
    unit: "bytes",
    doc: "Disk space that the node reserves, so that deletes and compaction still work when its disk is full. 0 means an eighth of the file system, from 16 to 256 MiB.",
  },
};

/** The name of the gossip cluster unless another is given. */
export const GOSSIP_CLUSTER = "testing";
