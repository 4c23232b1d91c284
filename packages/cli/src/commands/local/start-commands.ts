/** `caucus cluster start`, `restart` and `stop`, for the nodes of a directory. */

import { setTimeout as sleep } from "node:timers/promises";
import {
  type AnySchema,
  type CliCommand,
  createProgressBar,
  defineCommand,
  ExitError,
  type ExitName,
  type FlagsOf,
  jsonText,
  type ProgressBar,
} from "@caucus/cli-base";
import { LOG_SCHEMA } from "@caucus/daemon/options";
import {
  type ClusterDirectory,
  DIRECTORY_SCHEMA,
  type DirectoryFlags,
  type LocalNode,
  nodeNamed,
} from "./cluster-directory.ts";
import type { NodeConf } from "./node-conf.ts";
import { processStateOf } from "./node-pid.ts";
import { type LocalCluster, onDirectory, readConfs } from "./on-directory.ts";
import { type StartedNode, startNodes } from "./start-nodes.ts";
import { stopNodes } from "./stop-nodes.ts";

/** For the commands that stop nodes. */
const STOP_OPTION = {
  killAfterMs: {
    type: "integer",
    min: 100,
    max: 600_000,
    unit: "ms",
    settableBy: "flag",
    default: 10_000,
    doc: "Kills a node that is still running this long after it was told to stop.",
  },
} as const satisfies AnySchema;

type StopFlags = FlagsOf<typeof STOP_OPTION>;

const NODE_OPTION = {
  node: {
    type: "text",
    settableBy: "flag",
    placeholder: "NAME",
    doc: "Only this node. Default: all nodes.",
  },
} as const;

type ChosenNodeFlags = FlagsOf<typeof NODE_OPTION>;

const LEVELS: readonly string[] = LOG_SCHEMA.logLevel.choices;

const LEVEL = {
  name: "LEVEL",
  doc: `The log level of the nodes: ${LEVELS.join(", ")}. Default: as configured for each node.`,
  optional: true,
} as const;

const START_SCHEMA = {
  ...NODE_OPTION,
  waitMs: {
    type: "integer",
    min: 0,
    max: 600_000,
    unit: "ms",
    settableBy: "flag",
    default: 30_000,
    doc: "How long to wait until all nodes are ready, once all of them run.",
  },
  ...DIRECTORY_SCHEMA,
} as const satisfies AnySchema;

type StartFlags = FlagsOf<typeof START_SCHEMA>;

export const START_COMMAND: CliCommand = defineCommand({
  name: "cluster start",
  summary: "starts the local nodes of --conf-dir and waits until they are ready",
  about: [
    "Starts one node per configuration file, one after the other, and skips those that are already running. They run in the background, and go on after this command has ended and the terminal is closed.",
    "All files are read first, and nothing starts if one is invalid or if two nodes use the same port. Relative paths in them start from the working directory, not from the file.",
  ],
  positionals: [LEVEL],
  schema: START_SCHEMA,
  run: (flags, context, [level]) =>
    onDirectory(flags, context, (cluster) => start(flags, cluster, level)),
});

async function start(
  flags: StartFlags,
  cluster: LocalCluster,
  level: string | undefined,
): Promise<ExitName> {
  const { context, directory, report } = cluster;
  checkLevel(level);
  const chosen = chosenNodes(flags, directory);
  const confs = await readConfs(cluster);
  refuseConflicts(confs);
  const wanted = confs.filter(({ node }) => chosen.includes(node));
  report.info(chosen.length > 1 ? "Starting all nodes in the cluster..." : "Starting one node...");
  const bar = createProgressBar({ sink: context.stderr });
  const started = await startNodes(directory, wanted, { level, report, bar });
  const runs = directory.nodes.filter((node) => processStateOf(node).kind === "running");
  const isWhole = runs.length === directory.nodes.length;
  const notReady = isWhole ? await waitUntilReady(confs, flags.waitMs, bar) : [];
  if (flags.json) context.stdout.write(jsonText(startedJson(started, isWhole, notReady)));
  for (const reason of notReady) report.error(reason);
  if (notReady.length > 0) return "unavailable";
  if (isWhole) report.success("Cluster startup complete!");
  else report.info(`${runs.length} of ${directory.nodes.length} nodes are running`);
  report.info("To view logs, check the status, test or stop: logs <node>, status, test, stop");
  return "ok";
}

function startedJson(
  nodes: readonly StartedNode[],
  isWhole: boolean,
  reasons: readonly string[],
): object {
  return { nodes, ready: isWhole && reasons.length === 0, reasons };
}

function checkLevel(level: string | undefined): void {
  if (level === undefined || LEVELS.includes(level)) return;
  throw new ExitError(
    "usage",
    `LEVEL must be one of ${LEVELS.join(", ")}, not ${JSON.stringify(level)}`,
  );
}

const READY_POLL_MS = 100;

/**
 * Waits until all nodes are ready, then returns an empty list. After `limitMs`, returns the reasons
 * why some are not ready.
 */
async function waitUntilReady(
  confs: readonly NodeConf[],
  limitMs: number,
  bar: ProgressBar,
): Promise<readonly string[]> {
  const deadlineMs = performance.now() + limitMs;
  try {
    for (;;) {
      const answers = await Promise.all(confs.map(whyNotReady));
      const reasons = answers.filter((reason) => reason !== undefined);
      if (reasons.length === 0 || performance.now() >= deadlineMs) return reasons;
      const done = confs.length - reasons.length;
      bar.update(done, confs.length, `${done} of ${confs.length} nodes are ready`);
      await sleep(READY_POLL_MS);
    }
  } finally {
    bar.end();
  }
}

async function whyNotReady({ client, endpoint, node }: NodeConf): Promise<string | undefined> {
  try {
    const { ready, reasons } = await client(1_000).health(endpoint);
    return ready ? undefined : `Node ${node.name} is not ready: ${reasons.join("; ")}`;
  } catch (thrown) {
    const reason = thrown instanceof Error ? thrown.message : String(thrown);
    return `Node ${node.name} is not ready: ${reason}`;
  }
}

export const RESTART_COMMAND: CliCommand = defineCommand({
  name: "cluster restart",
  summary: "restarts the local nodes of --conf-dir",
  about: ["Stops all nodes, or only one, and starts them again."],
  positionals: [LEVEL],
  schema: { ...START_SCHEMA, ...STOP_OPTION },
  run: (flags, context, [level]) =>
    onDirectory(flags, context, async (cluster) => {
      checkLevel(level);
      // Check all files before stopping any node: with a faulty file, the cluster could not start
      // again.
      refuseConflicts(await readConfs(cluster));
      const { directory, report } = cluster;
      const { killAfterMs } = flags;
      const bar = createProgressBar({ sink: context.stderr });
      await stopNodes(chosenNodes(flags, directory), { bar, killAfterMs, report });
      return await start(flags, cluster, level);
    }),
});

/** A value that two nodes of one machine must not share. */
interface Claim {
  readonly what: string;
  readonly value: string;
}

/** Throws ExitError `usage` if two nodes claim the same value. */
function refuseConflicts(confs: readonly NodeConf[]): void {
  const owners = new Map<string, { readonly conf: NodeConf; readonly what: string }>();
  for (const conf of confs) {
    for (const { value, what } of claimsOf(conf)) {
      const kind = what.startsWith("gossip") ? `udp ${value}` : value;
      const owner = owners.get(kind);
      if (owner === undefined) {
        owners.set(kind, { conf, what });
      } else if (owner.conf !== conf) {
        throw new ExitError(
          "usage",
          `${conf.node.shownConf}: the ${what} ${value} is already the ${owner.what} of ${owner.conf.node.name} (${owner.conf.node.shownConf}); choose a different one`,
        );
      }
    }
  }
}

function claimsOf({ addresses, dataDir, label }: NodeConf): readonly Claim[] {
  return [
    { what: "node id", value: String(label) },
    { what: "Raft address", value: addresses.rpc },
    { what: "HTTP address", value: addresses.api },
    { what: "gossip address", value: addresses.gossip },
    ...(dataDir === undefined ? [] : [{ what: "data directory", value: dataDir }]),
  ];
}

export const STOP_COMMAND: CliCommand = defineCommand({
  name: "cluster stop",
  summary: "stops the local nodes of --conf-dir",
  about: [
    "Stops the nodes one after the other, kills those that do not stop in time, and ignores those that are not running. It checks that the process in a PID file really is the node, so it never stops another program.",
  ],
  schema: { ...NODE_OPTION, ...STOP_OPTION, ...DIRECTORY_SCHEMA },
  run: (flags, context) => onDirectory(flags, context, (cluster) => stop(flags, cluster)),
});

async function stop(
  flags: ChosenNodeFlags & DirectoryFlags & StopFlags,
  cluster: LocalCluster,
): Promise<ExitName> {
  const { context, directory, report } = cluster;
  report.info(flags.node === undefined ? "Stopping all nodes..." : "Stopping one node...");
  const nodes = await stopNodes(chosenNodes(flags, directory), {
    report,
    killAfterMs: flags.killAfterMs,
    bar: createProgressBar({ sink: context.stderr }),
  });
  if (flags.json) context.stdout.write(jsonText({ nodes }));
  if (flags.node === undefined) report.success("All nodes stopped");
  return "ok";
}

function chosenNodes({ node }: ChosenNodeFlags, directory: ClusterDirectory): readonly LocalNode[] {
  return node === undefined ? directory.nodes : [nodeNamed(node, directory)];
}
