import { type AnySchema, declared, flagsOfTable, withRules } from "@caucus/cli-base";
import { GOSSIP_CLUSTER, GOSSIP_OPTIONS } from "@caucus/node/defaults";

export const GOSSIP_SCHEMA = {
  noGossip: {
    type: "flag",
    appliesTo: "agent",
    requires: ["seed"],
    hint: "it names the HTTP addresses of members",
    doc: "Keeps an agent out of gossip, which holds only about 700 nodes. The agent then needs no UDP, and keeps one outgoing connection to a member. Use this in large fleets, and behind NAT.",
  },
  gossipAddr: {
    type: "address",
    defaultText:
      "the address of --listen, else of --api-addr; 127.0.0.1:9000 when --rpc-addr is given alone",
    excludes: ["noGossip"],
    hint: "--public-addr names the address of this machine",
    doc: "The address for gossip (UDP).",
  },
  nodeName: {
    type: "text",
    aliases: ["node-id"],
    placeholder: "NAME",
    defaultText:
      "node-ID with --id, else server:ADDRESS-NAME with a name that follows from the gossip address",
    doc: "The name of this node in gossip and, if it is a DNS label, in the service registry. It must be unique, and stay the same after a restart.",
    bytesMax: 1_024,
  },
  seed: {
    type: "address-list",
    aliases: ["seeds", "seed-gossip-addrs"],
    doc: "Gossip addresses of other nodes, to find the cluster. Names are resolved again every minute. Without seeds, a node that uses one port for everything tries the addresses of --join. With --no-gossip, give HTTP addresses of members instead.",
  },
  clusterId: {
    type: "text",
    placeholder: "NAME",
    default: GOSSIP_CLUSTER,
    excludes: ["noGossip"],
    doc: "The name of the gossip cluster. Nodes with another one are ignored.",
    bytesMax: 1_024,
  },
  gossipSeal: {
    type: "choice",
    choices: ["auto", "mixed", "off"],
    default: "auto",
    excludes: ["noGossip"],
    doc: "With a secret: auto encrypts and authenticates gossip as --security-mode says. off leaves gossip open to everybody, for nodes of the Rust library Chitchat. mixed is the step between the two.",
  },
  ...withRules(
    { excludes: ["noGossip"] },
    {
      intervalMs: {
        ...declared(GOSSIP_OPTIONS.gossipIntervalMs, "The time between two rounds of gossip."),
        aliases: ["interval"],
      },
      ...flagsOfTable(GOSSIP_OPTIONS),
    },
  ),
} as const satisfies AnySchema;
