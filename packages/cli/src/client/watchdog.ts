/** If `caucus lock` is killed, nobody renews the lock. A shell then ends the program that it guards. */
import { type ChildProcess, spawn } from "node:child_process";
import { accessSync, constants, statSync } from "node:fs";
import { resolve } from "node:path";
import type { Environment } from "../config/read-environment.ts";

export const HAS_GROUPS: boolean = process.platform !== "win32";

const SHELL = "/bin/sh";

/** The first line of its input names the process group. The input ends when this process does. */
const WATCHDOG = 'read -r group || exit; read -r line; kill -s KILL -- "-$group"';

/** The variables that a shell sets when it starts. */
const OF_SHELL = ["IFS", "OLDPWD", "PS1", "PS2", "PS4", "PWD", "SHLVL"];

export interface Watched {
  /** Leads a process group of its own. */
  readonly program: ChildProcess;
  /** Kill it once the program has ended. Undefined on a system without a shell. */
  readonly watchdog: ChildProcess | undefined;
}

/**
 * This process may be killed before it learns the program's id. So the watchdog starts first, and the
 * program begins as a shell that reports its own id, and only then replaces itself.
 */
export function spawnWatched([file = "", ...args]: readonly string[], env: Environment): Watched {
  const watchdog = startWatchdog();
  if (watchdog !== undefined && canShellStart(file, env)) {
    const script = `echo $$ >&3; ${OF_SHELL.map((name) => restore(name, env[name])).join("; ")}; exec "$@" 3>&-`;
    const program = spawn(SHELL, ["-c", script, "caucus", file, ...args], {
      env,
      stdio: ["inherit", "inherit", "inherit", watchdog.stdin],
      detached: true,
    });
    return { program, watchdog };
  }
  const program = spawn(file, args, { env, stdio: "inherit", detached: HAS_GROUPS });
  if (program.pid !== undefined) watchdog?.stdin?.write(`${program.pid}\n`);
  return { program, watchdog };
}

function startWatchdog(): ChildProcess | undefined {
  if (!HAS_GROUPS) return undefined;
  const shell = spawn(SHELL, ["-c", WATCHDOG], {
    stdio: ["pipe", "ignore", "ignore"],
    detached: true,
  });
  // Starting the program may throw, and this process must still be able to end.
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
