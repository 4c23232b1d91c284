import { CaucusError } from "@caucus/base";
import type { CommandContext } from "../../framework/command/command.ts";
import { ExitError, type ExitName, exitNameOf } from "../../framework/command/exit-codes.ts";
import {
  type ClusterDirectory,
  type DirectoryFlags,
  readClusterDirectory,
} from "./cluster-directory.ts";
import { type ClusterReport, createClusterReport } from "./cluster-report.ts";
import { type NodeConf, readNodeConf } from "./node-conf.ts";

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

/** Throws ExitError `usage` for the first file with an error. */
export function readConfs({ context, directory }: LocalCluster): readonly NodeConf[] {
  return directory.nodes.map((node) => readNodeConf(node, context.environment));
}
