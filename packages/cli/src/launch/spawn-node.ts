/** One process of `caucus node` that ends with its parent. The demo, `startNode` and our tests run these. */
import { spawn } from "node:child_process";
import type { Socket } from "node:net";
import { createInterface } from "node:readline";
import type { Readable } from "node:stream";
import type { Environment } from "@caucus/cli-base";
import { MAIN_PATH, NO_DEBUGGER } from "../main-path.ts";

export interface SpawnOptions {
  /** What follows `caucus node`. */
  readonly args: readonly string[];
  readonly environment: Environment;
  /** Called with each line of standard output or error, without the line end. */
  readonly onLine: (line: string) => void;
  /** The arguments of Node.js up to the script. Default: the script of this build. */
  readonly program?: readonly string[];
  /** Whether the node gets a session of its own, so that Ctrl+C reaches only its parent. */
  readonly isDetached?: boolean;
}

export interface NodeExit {
  /** Both are null if the process could not be started. */
  readonly code: number | null;
  readonly signal: NodeJS.Signals | null;
  /** The node's own last error, or else the code or signal in words. */
  readonly message: string;
}

export interface SpawnedNode {
  readonly pid: number | undefined;
  /** Resolves with the node's URL once it listens, or with undefined if it has ended before. */
  readonly listening: Promise<string | undefined>;
  /** Never rejects. */
  readonly ended: Promise<NodeExit>;
  /** Undefined while it runs. */
  readonly exit: NodeExit | undefined;
  signal(signal: NodeJS.Signals): void;
  /** @internal Until its next signal, the node no longer keeps this process from exiting. */
  readonly unref: () => void;
}

const ERROR_LENGTH_MAX = 4_000;

/** Standard input is a pipe: when it closes, the node knows that its parent is gone, even after kill -9. */
export function spawnNode(options: SpawnOptions): SpawnedNode {
  const { args, environment, isDetached = false, onLine, program = [MAIN_PATH] } = options;
  const argv = [NO_DEBUGGER, ...program, "node", "--exit-with-parent", ...args];
  const child = spawn(process.execPath, argv, {
    detached: isDetached,
    env: environment,
    stdio: ["pipe", "pipe", "pipe", "ipc"],
    windowsHide: true,
  });
  const handles = [child, child.channel, ...(child.stdio.slice(0, 3) as (Socket | null)[])];
  // Nothing is written to this pipe. But without a handler, a dead child would raise an error.
  child.stdin?.on("error", () => {});
  let errors = "";
  let exit: NodeExit | undefined;
  const linesOf = (input: Readable | null) =>
    input && createInterface({ input }).on("line", onLine);
  linesOf(child.stdout);
  linesOf(child.stderr)?.on("line", (line) => {
    const own = /^caucus: (.*)/.exec(line)?.[1];
    errors = (own ?? `${errors}\n${line}`).slice(-ERROR_LENGTH_MAX);
  });
  const ended = new Promise<NodeExit>((resolve) => {
    const end = (found: NodeExit): void => {
      exit ??= found;
      resolve(exit);
    };
    child.on("error", ({ message }) => end({ code: null, signal: null, message }));
    // "close" fires after the last line of output; "exit" may fire before it.
    child.once("close", (code, signal) =>
      end({ code, signal, message: (code && errors.trim()) || describeExit({ code, signal }) }),
    );
  });
  const told = new Promise<string>((resolve) =>
    child.on("message", ({ listening }: { listening?: string }) => listening && resolve(listening)),
  );
  return {
    pid: child.pid,
    listening: Promise.race([told, ended.then(() => undefined)]),
    ended,
    get exit(): NodeExit | undefined {
      return exit;
    },
    unref() {
      for (const handle of handles) handle?.unref();
    },
    signal(signal) {
      // Whoever ends the node waits for that.
      if (exit === undefined) for (const handle of handles) handle?.ref();
      // On Windows, every signal ends a process at once. A node also stops in order when its input ends.
      if (signal === "SIGTERM" && process.platform === "win32") child.stdin?.end();
      else child.kill(signal);
    },
  };
}

export function describeExit({ code, signal }: Omit<NodeExit, "message">): string {
  if (signal !== null) return `signal ${signal}`;
  return code === null ? "it could not be started" : `exit code ${code}`;
}
