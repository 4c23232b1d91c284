import { spawnSync } from "node:child_process";
import { existsSync, mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";

/**
 * Calls `body` with the folder of another build. `build` is that folder, or a commit, which is then
 * checked out and built in a temporary folder.
 */
export function withBuild<Result>(
  build: string,
  body: (checkout: string) => Promise<Result>,
): Promise<Result> {
  return existsSync(build) ? body(resolve(build)) : withCommit(build, body);
}

async function withCommit<Result>(
  commit: string,
  body: (checkout: string) => Promise<Result>,
): Promise<Result> {
  using folder = mkdtempDisposableSync(join(tmpdir(), "caucus-commit-"));
  const checkout = join(folder.path, "checkout");
  run(process.cwd(), "git", "worktree", "add", "--detach", checkout, commit);
  try {
    run(checkout, "npm", "run", "build");
    return await body(checkout);
  } finally {
    run(process.cwd(), "git", "worktree", "remove", "--force", checkout);
  }
}

function run(cwd: string, command: string, ...args: readonly string[]): void {
  const { status } = spawnSync(command, args, { cwd, stdio: ["ignore", "ignore", "inherit"] });
  if (status !== 0) throw new Error(`${command} ${args.join(" ")} failed`);
}

/** The newest tag of a version among the ancestors of this commit. */
export function lastRelease(): string {
  const describe = ["describe", "--tags", "--abbrev=0", "--match", "v[0-9]*"];
  const { status, stdout } = spawnSync("git", describe, { encoding: "utf8" });
  if (status === 0) return stdout.trim();
  throw new Error("no release is tagged as vX.Y.Z; name a commit to compare with, such as HEAD");
}
