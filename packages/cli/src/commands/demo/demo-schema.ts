import type { LogLevel } from "@caucus/base";
import type { OptionSchema } from "../../framework/command/option-schema.ts";
import { LOG_SCHEMA } from "../../options/node-schema.ts";

/** How many nodes the demo runs. */
export const DEMO_NODES = 3;

export interface DemoFlags {
  readonly secure: boolean;
  readonly portBase: number;
  readonly dataDir: string | undefined;
  readonly storage: "auto" | "rocksdb" | "lmdb" | "memory";
  readonly logLevel: LogLevel;
}

export const DEMO_SCHEMA: OptionSchema<DemoFlags> = {
  secure: {
    type: "flag",
    doc: "Creates a secret, which turns on TLS, sealed gossip and authentication, and a token to try them with.",
  },
  portBase: {
    type: "integer",
    min: 1,
    max: 65_535 - DEMO_NODES + 1,
    default: 10_001,
    doc: `The port of the first of the ${DEMO_NODES} nodes on 127.0.0.1; the others use the next ones.`,
  },
  dataDir: {
    type: "path",
    placeholder: "DIR",
    defaultText: "a temporary directory that is removed at the end",
    doc: "A directory for the nodes' data, in node-1, node-2 and node-3. It is not removed at the end.",
  },
  storage: {
    type: "choice",
    choices: ["auto", "rocksdb", "lmdb", "memory"],
    default: "auto",
    doc: "Where the nodes keep the log and the data. auto is rocksdb, or lmdb on a platform without a build of RocksDB.",
  },
  logLevel: LOG_SCHEMA.logLevel,
};
