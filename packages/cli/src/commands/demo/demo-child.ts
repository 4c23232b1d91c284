/** One node of the demo, as a child process. */
import { type ChildProcess, spawn } from "node:child_process";
import { createInterface } from "node:readline";
import { type Environment, withoutOwnVariables } from "../../framework/config/read-environment.ts";
import { MAIN_PATH } from "../../main-path.ts";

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
