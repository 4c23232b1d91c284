import { execFileSync } from "node:child_process";
import type { SimulationKind } from "../kernel/simulation-kind.ts";

/** The files of the working tree that differ from `commit`, relative to the repository. */
export function changedSince(commit: string): readonly string[] {
  const git = (...args: string[]): string[] =>
    execFileSync("git", args, { encoding: "utf8", stdio: "pipe" }).split("\n");
  try {
    git("rev-parse", "--verify", "--end-of-options", `${commit}^{commit}`);
  } catch {
    throw new Error(`--changed must name a commit of this repository, not "${commit}"`);
  }
  return [
    ...git("diff", "--name-only", commit, "--"),
    ...git("ls-files", "--others", "--exclude-standard", "--full-name"),
  ];
}

/** Keeps the mutants that patch one of these source files. */
export function withMutantsOf(sources: readonly string[], kind: SimulationKind): SimulationKind {
  const mutants = kind.mutants.filter(({ patches }) =>
    patches.some(({ file }) => sources.includes(file)),
  );
  return { ...kind, mutants };
}
