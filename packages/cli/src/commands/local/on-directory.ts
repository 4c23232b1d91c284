import { CaucusError, terminalText } from "@caucus/base";
import { type CommandContext, ExitError, type ExitName, exitNameOf } from "@caucus/cli-base";
import { wantsColour } from "@caucus/cli-base/logger";
import {
  type ClusterDirectory,
  type DirectoryFlags,
  readClusterDirectory,
} from "./cluster-directory.ts";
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
export function readConfs({ context, directory }: LocalCluster): Promise<readonly NodeConf[]> {
  return Array.fromAsync(directory.nodes, (node) => readNodeConf(node, context.environment));
}

/** Prints the messages of the commands that run local nodes. */
export interface ClusterReport {
  info(text: string): void;
  success(text: string): void;
  /** Goes to standard error, like errors. */
  warning(text: string): void;
  error(text: string): void;
  /** A line without a prefix. */
  line(text: string): void;
  /** A dot that shows by its shape and colour whether a node is running. */
  dot(isRunning: boolean): string;
}

const COLOURS = { INFO: 34, SUCCESS: 32, WARNING: 33, ERROR: 31 } as const;
const RUNNING_COLOUR = 32;
const STOPPED_COLOUR = 31;

/** With `json`, standard output is reserved for the one object at the end. */
function createClusterReport(context: CommandContext, json: boolean): ClusterReport {
  const { environment, stderr, stdout } = context;
  const paint = (sink: CommandContext["stderr"], code: number, text: string): string =>
    wantsColour(sink, environment.NO_COLOR) ? `\u001b[${code}m${text}\u001b[0m` : text;
  const say = (level: keyof typeof COLOURS, text: string): void => {
    const isProblem = level === "WARNING" || level === "ERROR";
    if (json && !isProblem) return;
    const sink = isProblem ? stderr : stdout;
    sink.write(`${paint(sink, COLOURS[level], `[${level}]`)} ${terminalText(text)}\n`);
  };
  return {
    info: (text) => say("INFO", text),
    success: (text) => say("SUCCESS", text),
    warning: (text) => say("WARNING", text),
    error: (text) => say("ERROR", text),
    line: (text) => void (json || stdout.write(`${text}\n`)),
    dot: (isRunning) =>
      isRunning ? paint(stdout, RUNNING_COLOUR, "●") : paint(stdout, STOPPED_COLOUR, "○"),
  };
}
