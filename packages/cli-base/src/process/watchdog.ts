/** A shell ends a program that must not outlive this process, such as one whose lock nobody would renew. */
import { type ChildProcess, type IOType, spawn } from "node:child_process";
import { accessSync, constants, statSync } from "node:fs";
import { resolve } from "node:path";
import type { Environment } from "../options/read-environment.ts";
import { HAS_GROUPS, KILL_JOB, signalGroup } from "./job-processes.ts";

export const SHELL = "/bin/sh";

/**
 * Its input names the leader of the job and, after a minus, the group of the current timer. The input
 * ends when this process does. SIGUSR1, which a supervisor may send to all of a service, ends neither
 * this shell nor a timer.
 */
const WATCHDOG = `trap "" USR1; ${KILL_JOB}
  job= timer=
  while read -r line; do case $line in -*) timer=$line;; *) job=$line;; esac; done
  [ -z "$job" ] || kill_job "$job"
  [ -z "$timer" ] || kill -s KILL -- "$timer"`;

/** The trap makes it wait for its `sleep`, which would otherwise stay as a zombie in a container. */
const TIMER = `trap "" USR1; ${KILL_JOB}
  trap exit TERM; sleep "$1" || exit; kill_job "$2"`;

/** The variables that a shell sets when it starts. */
const OF_SHELL = ["IFS", "OLDPWD", "PS1", "PS2", "PS4", "PWD", "SHLVL"];

export interface Watched {
  /** Leads a session of its own. */
  readonly program: ChildProcess;
  /** Kill it once the program has ended. Undefined on a system without a shell. */
  readonly watchdog: ChildProcess | undefined;
}

/**
 * This process may be killed before it learns the program's id. So the watchdog starts first, and the
 * program begins as a shell that reports its own id, and only then replaces itself. With `joinsOutput`,
 * that shell also sends the program's errors to its output, so that the two keep their order.
 */
export function spawnWatched(
  [file = "", ...args]: readonly string[],
  env: Environment,
  stdio: readonly (IOType | number)[] = ["inherit", "inherit", "inherit"],
  joinsOutput = false,
): Watched {
  const watchdog = startWatchdog();
  try {
    if (watchdog !== undefined && canShellStart(file, env)) {
      const script = `echo $$ >&3; ${OF_SHELL.map((name) => restore(name, env[name])).join("; ")}; exec "$@" 3>&-${joinsOutput ? " 2>&1" : ""}`;
      const program = spawn(SHELL, ["-c", script, "caucus", file, ...args], {
        env,
        stdio: [...stdio, watchdog.stdin],
        detached: true,
      });
      return { program, watchdog };
    }
    const program = spawn(file, args, { env, stdio: [...stdio], detached: HAS_GROUPS });
    if (program.pid !== undefined) watchdog?.stdin?.write(`${program.pid}\n`);
    return { program, watchdog };
  } catch (thrown) {
    watchdog?.kill("SIGKILL");
    throw thrown;
  }
}

/**
 * Kills the program's job after this time, even if this process is stopped or hangs until then.
 * Returns the function that calls that off.
 */
export function killAfter({ program, watchdog }: Watched, durationMs: number): () => void {
  if (watchdog === undefined || program.pid === undefined) return () => {};
  const seconds = (durationMs / 1_000).toFixed(3);
  const timer = spawn(SHELL, ["-c", TIMER, "caucus", seconds, `${program.pid}`], {
    stdio: "ignore",
    detached: true,
  });
  timer.on("error", () => {}).unref();
  const { pid } = timer;
  if (pid === undefined) return () => {};
  watchdog.stdin?.write(`-${pid}\n`);
  return () => {
    if (timer.exitCode === null && timer.signalCode === null) signalGroup(pid, "SIGTERM");
  };
}

function startWatchdog(): ChildProcess | undefined {
  if (!HAS_GROUPS) return undefined;
  const shell = spawn(SHELL, ["-c", WATCHDOG], {
    stdio: ["pipe", "ignore", "ignore"],
    detached: true,
  });
  // It waits for the end of this process, so it must not keep that alive.
  shell.unref();
  shell.stdin?.on("error", () => {});
  return shell.on("error", () => {}).pid === undefined ? undefined : shell;
}

/**
 * Some shells drop variables with names such as `a.b`. And if a shell can't start the file, that looks
 * as if the program had failed. In both cases the program is started directly, and is unguarded for
 * the moment until its id is known.
 */
function canShellStart(file: string, env: Environment): boolean {
  const directories = file.includes("/") ? [""] : (env["PATH"] ?? "/usr/bin:/bin").split(":");
  return (
    Object.keys(env).every((name) => /^[a-z_]\w*$/i.test(name)) &&
    directories.some((directory) => isExecutable(resolve(directory, file)))
  );
}

function isExecutable(path: string): boolean {
  try {
    accessSync(path, constants.X_OK);
    return statSync(path).isFile();
  } catch {
    return false;
  }
}

function restore(name: string, value: string | undefined): string {
  return value === undefined
    ? `unset ${name}`
    : `export ${name}='${value.replaceAll("'", "'\\''")}'`;
}
