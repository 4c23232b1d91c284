import { CaucusError } from "@caucus/base";
import {
  type AnySchema,
  type Environment,
  ExitError,
  mergeLayers,
  readEnvironment,
  secretSourceOf,
  unwrap,
} from "@caucus/cli-base";
import { clientOf } from "@caucus/cli-base/client";
import { readConfigLayer, readConfigText } from "@caucus/cli-base/config-file";
import type { Client } from "@caucus/client";
import {
  type Addresses,
  checkNodeOptions,
  NODE_SCHEMA,
  type NodeFlags,
  resolveMemberSettings,
  withOwnAddresses,
} from "@caucus/daemon/options";
import type { LocalNode } from "./cluster-directory.ts";

/** The settings of a node that other processes need. */
export interface NodeConf {
  readonly node: LocalNode;
  /** The node's `--id`. */
  readonly label: number;
  readonly addresses: Addresses;
  readonly endpoint: string;
  /** A client, by default of this node alone. It is root if the node has a secret. */
  client(timeoutMs?: number, endpoints?: readonly string[]): Client;
  /** An absolute path; undefined if the node keeps its data in memory. */
  readonly dataDir: string | undefined;
}

/**
 * Reads the same settings as `caucus node --conf`, including those in the environment. If one is
 * invalid, throws ExitError `usage`, which names the file and, where possible, the line and the
 * key.
 */
export async function readNodeConf(node: LocalNode, environment: Environment): Promise<NodeConf> {
  const { shownConf } = node;
  const flags = readFlags(shownConf, environment);
  if (flags.id === undefined) {
    throw new ExitError(
      "usage",
      `${shownConf} has no node_id; every node of a cluster needs one, which is a positive integer`,
    );
  }
  try {
    checkNodeOptions(flags);
    const settings = resolveMemberSettings(await withOwnAddresses(flags), flags.id, "");
    const { addresses } = settings;
    const source = secretSourceOf(flags, environment);
    const access =
      source?.kind === "variable" ? { secret: source.text } : { secretFile: source?.path };
    const endpoint = `${source === undefined ? "http" : "https"}://${addresses.api}`;
    const client: NodeConf["client"] = (timeoutMs, endpoints = [endpoint]) =>
      clientOf({ ...access, endpoint: endpoints, timeoutMs });
    return {
      node,
      label: flags.id,
      addresses,
      endpoint,
      client,
      dataDir: settings.node.dataDirectory,
    };
  } catch (thrown) {
    const { message } = CaucusError.from(thrown);
    throw new ExitError("usage", `${shownConf}: ${message}`, thrown);
  }
}

function readFlags(path: string, environment: Environment): NodeFlags {
  const schema = NODE_SCHEMA as AnySchema;
  const found = unwrap(readConfigText(path));
  const layers = [
    unwrap(readEnvironment(schema, environment)).layer,
    unwrap(readConfigLayer(schema, path, found.text)).layer,
  ];
  return unwrap(mergeLayers(NODE_SCHEMA, layers)).values;
}
