import { setTimeout as sleep } from "node:timers/promises";
import type { ProgressBar } from "@caucus/cli-base";
import type { LocalNode } from "./cluster-directory.ts";
import { isNode, processStateOf, removePid } from "./node-pid.ts";
import type { ClusterReport } from "./on-directory.ts";

export interface StoppedNode {
  readonly name: string;
  readonly result: "stopped" | "killed" | "not_running";
}

export interface StopOptions {
  /** Kills a node that is still running this long after the request to stop. */
  readonly killAfterMs: number;
  readonly report: ClusterReport;
  readonly bar: ProgressBar;
}

/** How long to wait for a killed process to disappear. */
const GONE_LIMIT_MS = 10_000;
const POLL_MS = 50;

/**
 * Stops one node at a time, so that a leader can transfer leadership to a node that is still
 * running.
 */
export async function stopNodes(
  nodes: readonly LocalNode[],
  options: StopOptions,
): Promise<readonly StoppedNode[]> {
  const stopped: StoppedNode[] = [];
  for (const [index, node] of nodes.entries()) {
    const showProgress = (): void => options.bar.update(index, nodes.length, `${node.name} stops`);
    stopped.push({ name: node.name, result: await stopNode(node, options, showProgress) });
  }
  return stopped;
}

async function stopNode(
  node: LocalNode,
  { bar, killAfterMs, report }: StopOptions,
  showProgress: () => void,
): Promise<StoppedNode["result"]> {
  const { name } = node;
  const state = processStateOf(node);
  if (state.kind !== "running") {
    const stale = state.kind === "stale" ? "; removed its stale PID file" : "";
    report.warning(`Node ${name} is not running${stale}`);
    removePid(node);
    return "not_running";
  }
  const { pid } = state;
  report.info(`Stopping ${name} (PID: ${pid})...`);
  signal(pid, "SIGTERM");
  const hasEnded = await untilGone(pid, node, killAfterMs, showProgress);
  bar.end();
  if (!hasEnded) {
    report.warning(`Force killing ${name} (PID: ${pid})`);
    signal(pid, "SIGKILL");
    await untilGone(pid, node, GONE_LIMIT_MS, showProgress);
    bar.end();
  }
  removePid(node);
  report.success(`Node ${name} stopped`);
  return hasEnded ? "stopped" : "killed";
}

async function untilGone(
  pid: number,
  node: LocalNode,
  limitMs: number,
  showProgress: () => void,
): Promise<boolean> {
  const deadlineMs = performance.now() + limitMs;
  while (isNode(pid, node)) {
    if (performance.now() > deadlineMs) return false;
    showProgress();
    await sleep(POLL_MS);
  }
  return true;
}

/** Ignores a process that has already ended. */
function signal(pid: number, name: "SIGTERM" | "SIGKILL"): void {
  try {
    process.kill(pid, name);
  } catch (thrown) {
    if (!(thrown instanceof Error && "code" in thrown && thrown.code === "ESRCH")) throw thrown;
  }
}
