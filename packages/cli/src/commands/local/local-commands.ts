/**
 * `caucus cluster status|logs|test|clean…`: manages the local nodes of a configuration
 * directory.
 */

import { existsSync } from "node:fs";
import {
  type CliCommand,
  type CommandContext,
  defineCommand,
  EXIT_CODES,
  jsonText,
} from "@caucus/cli-base";
import { watchStopSignals } from "@caucus/cli-base/process";
import { FENCE_SCHEMA, fenceOf } from "../client/fence.ts";
import { cleanData, cleanLogs } from "./clean-files.ts";
import { DIRECTORY_SCHEMA, type LocalNode, nodeNamed } from "./cluster-directory.ts";
import { asJsonLines, followLog } from "./follow-log.ts";
import { readNodeConf } from "./node-conf.ts";
import { processStateOf } from "./node-pid.ts";
import { onDirectory, readConfs } from "./on-directory.ts";
import { RESTART_COMMAND, START_COMMAND, STOP_COMMAND } from "./start-commands.ts";
import { testNodes } from "./test-nodes.ts";

const STATUS: CliCommand = defineCommand({
  name: "cluster status",
  summary: "shows which local nodes of --conf-dir are running, and where",
  about: ["Shows which nodes are running. caucus status shows what they know about each other."],
  schema: DIRECTORY_SCHEMA,
  run: (flags, context) =>
    onDirectory(flags, context, async ({ directory, report }) => {
      const nodes = directory.nodes.map((node) => ({ node, state: processStateOf(node) }));
      if (flags.json) {
        const shown = await Array.fromAsync(nodes, async ({ node, state }) => ({
          name: node.name,
          state: state.kind,
          pid: state.kind === "running" ? state.pid : null,
          api_addr: (await apiAddressOf(node, context)) ?? null,
        }));
        context.stdout.write(jsonText({ nodes: shown }));
        return "ok";
      }
      report.info("Cluster status:");
      report.line("");
      for (const { node, state } of nodes) {
        const port = (await apiAddressOf(node, context))?.split(":").at(-1) ?? "unknown";
        const text = {
          running: `Running (PID: ${state.kind === "running" ? state.pid : ""}, HTTP: ${port})`,
          stale: "Stopped (stale PID file)",
          stopped: "Stopped",
        }[state.kind];
        report.line(`  ${report.dot(state.kind === "running")} ${node.name} - ${text}`);
      }
      report.line("");
      return "ok";
    }),
});

/** Undefined if the configuration file is invalid: it may have changed since the node started. */
async function apiAddressOf(
  node: LocalNode,
  { environment }: CommandContext,
): Promise<string | undefined> {
  try {
    return (await readNodeConf(node, environment)).addresses.api;
  } catch {
    return undefined;
  }
}

const LOGS: CliCommand = defineCommand({
  name: "cluster logs",
  summary: "shows the log of a node and follows it",
  about: ["Shows the end of a node's log, and then new lines until Ctrl+C."],
  positionals: [
    {
      name: "NODE",
      doc: "The name of the node's configuration file without .toml.",
      optional: true,
    },
  ],
  schema: {
    lines: {
      type: "integer",
      min: 1,
      max: 1_000_000,
      unit: "lines",
      settableBy: "flag",
      default: 100,
      doc: "How much of the existing log to show first.",
    },
    once: {
      type: "flag",
      settableBy: "flag",
      doc: "Prints the existing log and exits, instead of following it.",
    },
    ...DIRECTORY_SCHEMA,
    json: {
      ...DIRECTORY_SCHEMA.json,
      doc: 'Prints one JSON object per line. Plain text in the log becomes {"msg": …}.',
    },
  },
  run: (flags, context, [name]) =>
    onDirectory(flags, context, async ({ directory, report }) => {
      const node = nodeNamed(name, directory);
      if (!existsSync(node.logPath)) {
        report.error(`Log file for ${node.name} not found: ${node.shownLog}`);
        return "failure";
      }
      if (!flags.once) report.info(`Showing logs for ${node.name} (Ctrl+C to exit)...`);
      const signal = flags.once ? undefined : watchStopSignals({ again: endAtOnce });
      const sink = flags.json ? asJsonLines(context.stdout) : context.stdout;
      try {
        const { lines } = flags;
        await followLog({ path: node.logPath, sink, lines, stop: signal?.requested });
      } finally {
        signal?.dispose();
      }
      return "ok";
    }),
});

function endAtOnce(): void {
  process.exit(EXIT_CODES.interrupted.code);
}

const TEST: CliCommand = defineCommand({
  name: "cluster test",
  summary: "checks every node, writes a key, and reads it from all nodes",
  about: [
    "Checks that every node is ready, writes the key test:timestamp, and reads it back from every node. It fails unless all are ready and return the key.",
  ],
  schema: { ...DIRECTORY_SCHEMA, ...FENCE_SCHEMA },
  run: (flags, context) =>
    onDirectory(flags, context, async (cluster) => {
      const { report } = cluster;
      report.info("Testing cluster...");
      const now = new Date().toISOString();
      const result = await testNodes(await readConfs(cluster), now, report, fenceOf(flags));
      if (flags.json) context.stdout.write(jsonText(result));
      return result.passed ? "ok" : "failure";
    }),
});

const CLEAN: CliCommand = defineCommand({
  name: "cluster clean",
  summary: "removes only the logs of the nodes of --conf-dir",
  about: ["Removes the log files, or empties them if their node is running."],
  schema: DIRECTORY_SCHEMA,
  run: (flags, context) =>
    onDirectory(flags, context, async ({ directory, report }) => {
      report.info("Cleaning up log files...");
      const logs = cleanLogs(directory.nodes);
      if (flags.json) context.stdout.write(jsonText({ logs }));
      report.success(`Log files cleaned: ${logs.length}`);
      return "ok";
    }),
});

function cleanDataCommand(
  name: string,
  summary: string,
  about: string,
  alsoLogs: boolean,
): CliCommand {
  return defineCommand({
    name,
    summary,
    about: [
      about,
      "Removes nothing while one of the nodes is running, or if a directory is not the data directory of a node.",
    ],
    schema: DIRECTORY_SCHEMA,
    run: (flags, context) =>
      onDirectory(flags, context, async (cluster) => {
        const { directory, report } = cluster;
        const data = await cleanData(await readConfs(cluster));
        const logs = alsoLogs ? cleanLogs(directory.nodes) : [];
        if (flags.json) context.stdout.write(jsonText({ data, logs }));
        for (const path of [...data, ...logs]) report.line(`  ${path}`);
        report.success(`Removed: ${data.length} data directories, ${logs.length} log files`);
        return "ok";
      }),
  });
}

/** In the order of `caucus cluster --help`. */
export const LOCAL_COMMANDS: readonly CliCommand[] = [
  START_COMMAND,
  STOP_COMMAND,
  RESTART_COMMAND,
  STATUS,
  LOGS,
  TEST,
  CLEAN,
  cleanDataCommand(
    "cluster clean-data",
    "removes all data of the nodes of --conf-dir",
    "Removes the data directories of the nodes, with everything in them.",
    false,
  ),
  cleanDataCommand(
    "cluster clean-all",
    "removes the data and the logs of the nodes of --conf-dir",
    "Removes the data directories of the nodes, with everything in them, and the logs.",
    true,
  ),
];
