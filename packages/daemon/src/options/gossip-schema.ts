import { declared, type OptionSchema } from "@caucus/cli-base/internal";
import type { GossipSealMode } from "@caucus/node";
import {
  GOSSIP_CLUSTER,
  GOSSIP_OPTIONS,
  SERVICE_TYPES,
  type ServiceType,
} from "@caucus/node/defaults";

/** The flags of `caucus node` for gossip, and for the service that the node announces. */
export interface GossipFlags {
  readonly noGossip: boolean;
  readonly gossipAddr: string | undefined;
  readonly nodeName: string | undefined;
  readonly clusterId: string;
  readonly seed: readonly string[];
  readonly gossipSeal: GossipSealMode;
  readonly intervalMs: number;
  readonly phiThreshold: number;
  readonly deadNodeGraceMs: number;
  readonly markedForDeletionGraceMs: number;
  readonly service: ServiceType | undefined;
  readonly shard: number;
  readonly demo: boolean;
}

export const GOSSIP_SCHEMA: OptionSchema<GossipFlags> = {
  noGossip: {
    type: "flag",
    doc: "Keeps an agent out of gossip. It then needs no UDP, and keeps one outgoing connection to a member. Use that behind NAT, and in fleets of more than a few hundred agents.",
  },
  gossipAddr: {
    type: "address",
    defaultText:
      "the address of --listen, else of --api-addr; 127.0.0.1:9000 when --rpc-addr is given alone",
    doc: "The address for gossip (UDP).",
  },
  nodeName: {
    type: "text",
    aliases: ["node-id"],
    placeholder: "NAME",
    defaultText:
      "node-ID with --id, else server:ADDRESS-NAME with a name that follows from the gossip address",
    doc: "The name of this node in gossip and, if it is a DNS label, in the service registry. Must be unique, and stay the same after a restart.",
    bytesMax: 1_024,
  },
  clusterId: {
    type: "text",
    placeholder: "NAME",
    default: GOSSIP_CLUSTER,
    doc: "The name of the gossip cluster. Nodes ignore nodes of other gossip clusters.",
    bytesMax: 1_024,
  },
  seed: {
    type: "address-list",
    aliases: ["seeds", "seed-gossip-addrs"],
    doc: "Gossip addresses of other nodes, to find the cluster. Names are resolved again every minute. Without any, a node that uses one port for everything tries the addresses of --join. With --no-gossip: HTTP addresses of members.",
  },
  gossipSeal: {
    type: "choice",
    choices: ["auto", "mixed", "off"],
    default: "auto",
    doc: "With a secret: auto seals gossip as --security-mode says. off leaves it open to everybody, for clusters with nodes of the Rust library. mixed is the step between the two.",
  },
  intervalMs: {
    ...declared(GOSSIP_OPTIONS.gossipIntervalMs, "The time between two rounds of gossip."),
    aliases: ["interval"],
  },
  phiThreshold: declared(
    GOSSIP_OPTIONS.phiThreshold,
    "The failure detector considers a node dead after a silence of about this many times its mean heartbeat interval.",
  ),
  deadNodeGraceMs: declared(
    GOSSIP_OPTIONS.deadNodeGraceMs,
    "How long to remember a dead node. A cluster's agents and superseded starts are remembered for at most 15 minutes.",
  ),
  markedForDeletionGraceMs: declared(
    GOSSIP_OPTIONS.markedForDeletionGraceMs,
    "How long to keep the tombstone of a deleted key. A node that was away for longer may miss the deletion. Use the same value on all nodes.",
  ),
  service: {
    type: "choice",
    choices: SERVICE_TYPES,
    defaultText: "api_gateway",
    doc: "The service that this node announces. Consul's API and DNS show it only if this option names it.",
  },
  shard: {
    type: "integer",
    min: 0,
    max: Number.MAX_SAFE_INTEGER,
    default: 0,
    doc: "The shard of the service, if it has shards.",
  },
  demo: {
    type: "flag",
    settableBy: "flag",
    doc: "Instead, runs five nodes with different services in this terminal: HTTP on ports 10001 to 10005, gossip on 11001 to 11005. --listen and --gossip-addr set the first port of each.",
  },
};
