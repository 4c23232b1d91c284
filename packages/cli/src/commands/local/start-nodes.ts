/** Starts the nodes of a directory as separate processes, which outlive this one. */
import { type ChildProcess, spawn } from "node:child_process";
import { accessSync, closeSync, constants, mkdirSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { EXIT_CODES, ExitError, type ExitName, type ProgressBar } from "@caucus/cli-base";
import { checkPorts } from "@caucus/cli-base/process";
import { MAIN_PATH, NO_DEBUGGER } from "../../main-path.ts";
import { type ClusterDirectory, type LocalNode, openLog } from "./cluster-directory.ts";
import { lastLine } from "./follow-log.ts";
import type { NodeConf } from "./node-conf.ts";
import { nodeArguments, processStateOf, removePid, writePid } from "./node-pid.ts";
import type { ClusterReport } from "./on-directory.ts";

/** A node that does not serve HTTP within this time has failed. */
const LISTEN_LIMIT_MS = 30_000;
const POLL_MS = 50;

export interface StartedNode {
  readonly name: string;
  readonly pid: number;
  readonly result: "started" | "already_running";
}

export interface StartOptions {
  /** The log level. Undefined: as configured for each node. */
  readonly level: string | undefined;
  readonly report: ClusterReport;
  readonly bar: ProgressBar;
}

/**
 * Starts the nodes one after the other. If one can't start, rejects with ExitError; the nodes
 * started before it keep running.
 */
export async function startNodes(
  directory: ClusterDirectory,
  confs: readonly NodeConf[],
  options: StartOptions,
): Promise<readonly StartedNode[]> {
  makeLogDirectory(directory.logDir);
  const started: StartedNode[] = [];
  for (const [index, conf] of confs.entries()) {
    const showProgress = (): void =>
      options.bar.update(index, confs.length, `${conf.node.name} starts`);
    started.push(await startNode(conf, options, showProgress));
  }
  return started;
}

function makeLogDirectory(path: string): void {
  try {
    mkdirSync(path, { recursive: true });
    accessSync(path, constants.W_OK);
  } catch (thrown) {
    const reason = thrown instanceof Error ? thrown.message : String(thrown);
    throw new ExitError("failure", `The directory of logs and PID files can't be used: ${reason}`);
  }
}

async function startNode(
  conf: NodeConf,
  { bar, level, report }: StartOptions,
  showProgress: () => void,
): Promise<StartedNode> {
  const { node } = conf;
  const { name } = node;
  const state = processStateOf(node);
  if (state.kind === "running") {
    report.warning(`Node ${name} is already running (PID: ${state.pid})`);
    return { name, pid: state.pid, result: "already_running" };
  }
  if (state.kind === "stale") {
    report.warning(`Removed the stale PID file of ${name}, because its process is not this node`);
    removePid(node);
  }
  await checkPorts(
    [
      { address: conf.addresses.rpc, protocol: "tcp" },
      { address: conf.addresses.api, protocol: "tcp" },
      { address: conf.addresses.gossip, protocol: "udp" },
    ],
    (why, { address }) =>
      `Node ${name} can't start: ${why}; lsof -i ${address.slice(address.lastIndexOf(":"))} shows which, and ${node.shownConf} can set another address`,
  );
  report.info(`Starting node ${name}...`);
  const child = spawnNode(node, level);
  const pid = child.pid ?? 0;
  if (pid > 0 && !writePid(node, pid)) {
    child.kill("SIGKILL");
    throw new ExitError("refused", `Node ${name} is being started by another command`);
  }
  try {
    await untilListening(child, conf, showProgress);
  } catch (thrown) {
    child.kill("SIGKILL");
    removePid(node);
    throw thrown;
  } finally {
    bar.end();
  }
  child.unref();
  report.success(`Node ${name} started successfully (PID: ${pid})`);
  report.info(`  Log: ${node.shownLog}`);
  return { name, pid, result: "started" };
}

/** Starts the node in its own session, so that Ctrl+C in this terminal does not reach it. */
function spawnNode(node: LocalNode, level: string | undefined): ChildProcess {
  const log = openLog(node, "append");
  try {
    const argv = [
      NO_DEBUGGER,
      MAIN_PATH,
      ...nodeArguments(node),
      ...(level === undefined ? [] : ["--log-level", level]),
    ];
    return spawn(process.execPath, argv, { detached: true, stdio: ["ignore", log, log] });
  } finally {
    closeSync(log);
  }
}

async function untilListening(
  child: ChildProcess,
  conf: NodeConf,
  showProgress: () => void,
): Promise<void> {
  let end: ExitName | undefined;
  child.once("error", () => (end = "failure"));
  child.once("exit", (code) => (end = exitOf(code)));
  const { addresses, endpoint, node } = conf;
  const client = conf.client(1_000);
  const deadlineMs = performance.now() + LISTEN_LIMIT_MS;
  while (performance.now() < deadlineMs) {
    if (end !== undefined) {
      throw new ExitError(end, `Failed to start node ${node.name}: ${await lastWords(node)}`);
    }
    if (await answers(() => client.health(endpoint))) return;
    showProgress();
    await sleep(POLL_MS);
  }
  throw new ExitError(
    "failure",
    `Failed to start node ${node.name}: it did not listen on ${addresses.api} within ${LISTEN_LIMIT_MS} ms; see ${node.shownLog}`,
  );
}

async function answers(ask: () => Promise<unknown>): Promise<boolean> {
  try {
    await ask();
    return true;
  } catch {
    return false;
  }
}

/**
 * The exit name for the node's exit code, so that scripts see the same code as from `caucus node`.
 */
function exitOf(code: number | null): ExitName {
  const exits = Object.keys(EXIT_CODES) as ExitName[];
  return exits.find((name) => name !== "ok" && EXIT_CODES[name].code === code) ?? "failure";
}

async function lastWords({ logPath, shownLog }: LocalNode): Promise<string> {
  const line = await lastLine(logPath);
  return `${line.replace(/^caucus: /, "")}; see ${shownLog}`;
}
