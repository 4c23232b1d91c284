import { spawnSync } from "node:child_process";

/** The shell stays process 1, because it reaps orphans, which Node.js does not. */
const SCRIPT = 'PATH="$PATH:/usr/sbin:/sbin" ip link set lo up && "$@"; exit';

/**
 * Runs a command in a network namespace that has only loopback, so that no program can dial out, and
 * in a process namespace, so that none outlives it. Returns the exit code. Throws if the system does
 * not allow these namespaces.
 */
export function runWithOnlyLoopback(command: readonly string[]): number {
  const asUser = process.getuid?.() === 0 ? [] : ["--map-current-user", "--keep-caps"];
  const wrapper = [
    ...asUser,
    "--net",
    "--pid",
    "--mount-proc",
    "--kill-child",
    "bash",
    "-c",
    SCRIPT,
    "bash",
  ];
  const trial = spawnSync("unshare", [...wrapper, "true"], { encoding: "utf8" });
  if (trial.status !== 0) {
    const cause = trial.error?.message ?? trial.stderr.trim();
    throw new Error(
      `these tests run programs that dial out, so they need a network namespace, and none can be made: ${cause}\n` +
        "They need Linux with unshare and ip, and either root or user namespaces.",
    );
  }
  return spawnSync("unshare", [...wrapper, ...command], { stdio: "inherit" }).status ?? 1;
}
