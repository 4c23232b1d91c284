import { CaucusError } from "@caucus/base";
import type { CommandContext } from "../../framework/command/command.ts";
import { ExitError, type ExitName, exitNameOf } from "../../framework/command/exit-codes.ts";
import type { OptionSchema } from "../../framework/command/option-schema.ts";
import {
  type ClusterDirectory,
  type DirectoryFlags,
  type LocalNode,
  nodeNamed,
  readClusterDirectory,
} from "./cluster-directory.ts";
import { type ClusterReport, createClusterReport } from "./cluster-report.ts";
import { type NodeConf, readNodeConf } from "./node-conf.ts";

export interface ChosenNodeFlags extends DirectoryFlags {
  readonly node: string | undefined;
}

export interface StopFlags {
  readonly killAfterMs: number;
}

/** For the commands that stop nodes. */
export const STOP_OPTION: OptionSchema<StopFlags> = {
  killAfterMs: {
    type: "integer",
    min: 100,
    max: 600_000,
    unit: "ms",
    settableBy: "flag",
    default: 10_000,
    doc: "Kills a node that is still running this long after it was told to stop.",
  },
};

export const NODE_OPTION = {
  node: {
    type: "text",
    settableBy: "flag",
    placeholder: "NAME",
    doc: "Only this node. Default: all nodes.",
  },
} as const;

/** What a command needs to work on the nodes of a directory. */
export interface LocalCluster {
  readonly context: CommandContext;
  readonly report: ClusterReport;
  readonly directory: ClusterDirectory;
}

/**
 * Runs a command. Reports a failure in the same format as all other output, and returns its exit
 * name.
 */
export async function onDirectory(
  flags: DirectoryFlags,
  context: CommandContext,
  run: (cluster: LocalCluster) => Promise<ExitName>,
): Promise<ExitName> {
  const report = createClusterReport(context, flags.json);
  try {
    return await run({ context, report, directory: readClusterDirectory(flags) });
  } catch (thrown) {
    if (!(thrown instanceof ExitError || thrown instanceof CaucusError)) throw thrown;
    report.error(thrown.message);
    return exitNameOf(thrown);
  }
}

export function chosenNodes(
  { node }: ChosenNodeFlags,
  directory: ClusterDirectory,
): readonly LocalNode[] {
  return node === undefined ? directory.nodes : [nodeNamed(node, directory)];
}

/** Throws ExitError `usage` for the first file with an error. */
export function readConfs({ context, directory }: LocalCluster): readonly NodeConf[] {
  return directory.nodes.map((node) => readNodeConf(node, context.environment));
}
