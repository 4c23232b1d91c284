/** The options that exist only so that the scripts and files of the five original systems keep working. */
import type { AnySchema } from "@caucus/cli-base";
import { SERVICE_TYPES } from "@caucus/node/defaults";

export const COMPATIBILITY_ABOUT =
  "These options exist only for users of the five Rust programs that Caucus also replaces; see examples/. If no option sets the log level, a node takes it from the environment variable RUST_LOG.";

export const COMPATIBILITY_SCHEMA = {
  forwardWrites: {
    type: "flag",
    default: true,
    doc: "Whether a follower forwards writes to the leader. If false, it refuses them and names the leader.",
  },
  service: {
    type: "choice",
    choices: SERVICE_TYPES,
    defaultText: "api_gateway",
    excludes: ["noGossip"],
    doc: "The example service that this node announces by gossip. Consul's API and DNS show it only if this option names it.",
  },
  shard: {
    type: "integer",
    min: 0,
    max: Number.MAX_SAFE_INTEGER,
    default: 0,
    excludes: ["noGossip"],
    doc: "The shard that --service announces, if it has shards.",
  },
  demo: {
    type: "flag",
    settableBy: "flag",
    excludes: [
      "id",
      "apiAddr",
      "rpcAddr",
      "publicAddr",
      "healthAddr",
      "dataDir",
      "nodeName",
      "join",
      "seed",
      "bootstrap",
      "noGossip",
      "shard",
    ],
    hint: "it sets that for its five nodes, and takes --listen, --gossip-addr, --cluster-id and the options for the timing of gossip",
    doc: "Runs a demo of five gossiping nodes with different services in this terminal: HTTP on ports 10001 to 10005, gossip on 11001 to 11005. --listen and --gossip-addr set the first port of each.",
  },
  maxOpenFiles: {
    type: "integer",
    min: 1,
    max: 1_000_000,
    unit: "files",
    defaultText: "no limit",
    doc: "Refuses to open a database with more table files than this. RocksDB keeps all of them open; each holds 8 MiB or more, or 4 with little memory.",
  },
} as const satisfies AnySchema;
