/** One node of the demo, as a child process. */
import { type ChildProcess, spawn } from "node:child_process";
import { createInterface } from "node:readline";
import { type Environment, withoutOwnVariables } from "../../framework/config/read-environment.ts";
import { MAIN_PATH } from "../../main-path.ts";
import type { DemoOutput } from "./demo-output.ts";

export interface DemoChildOptions {
  readonly label: number;
  readonly args: readonly string[];
  /** The demo's environment. CAUCUS_ variables are not passed on, since `args` sets everything. */
  readonly environment: Environment;
  /** Called with each line of standard output or error, without the line end. */
  readonly onLine: (line: string) => void;
}

export interface ChildEnd {
  readonly label: number;
  readonly code: number | undefined;
  readonly signal: string | undefined;
}

export function describeEnd(end: ChildEnd): string {
  if (end.signal !== undefined) return `signal ${end.signal}`;
  return end.code === undefined ? "it could not be started" : `exit code ${end.code}`;
}

export interface DemoChild {
  readonly label: number;
  readonly pid: number | undefined;
  /** Settles when the process has ended; never rejects. */
  readonly ended: Promise<ChildEnd>;
  kill(signal: "SIGTERM" | "SIGKILL"): void;
}

/**
 * Starts `caucus node` in its own session, so that Ctrl+C reaches only the demo, which then stops
 * its nodes in order. Standard input is a pipe: when it closes, the node knows that the demo is
 * gone, even after kill -9.
 */
export function startDemoChild(options: DemoChildOptions): DemoChild {
  const args = [MAIN_PATH, "node", ...options.args, "--exit-with-parent", "--log-format", "json"];
  const child = spawn(process.execPath, args, {
    detached: true,
    env: { ...withoutOwnVariables(options.environment) },
    stdio: ["pipe", "pipe", "pipe"],
  });
  // The demo writes nothing to this pipe. But without a handler, a dead child would raise an
  // unhandled error.
  child.stdin.on("error", () => {});
  createInterface({ input: child.stdout }).on("line", options.onLine);
  createInterface({ input: child.stderr }).on("line", options.onLine);
  return {
    label: options.label,
    pid: child.pid,
    ended: endOf(options.label, child),
    kill: (signal) => void child.kill(signal),
  };
}

async function endOf(label: number, child: ChildProcess): Promise<ChildEnd> {
  return await new Promise((resolve) => {
    child.once("error", () => resolve({ label, code: undefined, signal: undefined }));
    // "close" fires after the last line of output; "exit" may fire before it.
    child.once("close", (code, signal) =>
      resolve({ label, code: code ?? undefined, signal: signal ?? undefined }),
    );
  });
}

/** Not SIGUSR1, which makes Node.js start its debugger. */
const REVIVE_SIGNAL = "SIGUSR2";

/** Reports nodes that end, and restarts them when the demo receives {@link REVIVE_SIGNAL}. */
export function reviveOnSignal(
  children: readonly DemoChild[],
  start: (label: number) => DemoChild,
  output: DemoOutput,
): { dispose(): void } {
  const ended = new Set<number>();
  let isOver = false;
  const report = async (child: DemoChild): Promise<void> => {
    const end = await child.ended;
    output.say(`node ${end.label} has ended (${describeEnd(end)})`);
    if (isOver) return;
    ended.add(end.label);
    output.say(`to start it again: kill -${REVIVE_SIGNAL.slice(3)} ${process.pid}`);
  };
  const revive = (): void => {
    for (const label of ended) {
      const child = start(label);
      output.say(`node ${label} is starting again, pid ${child.pid}`);
      void report(child);
    }
    ended.clear();
  };
  for (const child of children) void report(child);
  process.on(REVIVE_SIGNAL, revive);
  return {
    dispose(): void {
      isOver = true;
      process.off(REVIVE_SIGNAL, revive);
    },
  };
}
