/**
 * Files that a program generates from tables of this repository, so that they can't go out of date.
 */
import { spawnSync } from "node:child_process";
import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";
import type { Problem } from "./tidy/repository.ts";

/** The program that prints each file. */
type Programs = ReadonlyMap<string, readonly string[]>;

/** Source files. The programs of the pages import them, so they come first. */
export const SOURCES: Programs = new Map([
  ["packages/client/src/answers/cluster-answers.ts", ["tools/src/client-answers.ts", "cluster"]],
  ["packages/client/src/answers/state-answers.ts", ["tools/src/client-answers.ts", "state"]],
  ["packages/client/src/answers/load-answers.ts", ["tools/src/client-answers.ts", "load"]],
  ["packages/client/src/answers/auth-answers.ts", ["tools/src/client-answers.ts", "auth"]],
  ["packages/client/src/answers/service-answers.ts", ["tools/src/client-answers.ts", "service"]],
]);

const DEPLOYMENT = [
  "deploy/grafana/alerts.yaml",
  "deploy/grafana/dashboard.json",
  "deploy/kubernetes/agents/agents.yaml",
  "deploy/kubernetes/base/caucus.yaml",
  "deploy/kubernetes/components/backups/patch.yaml",
  "deploy/kubernetes/components/monitoring/monitoring.yaml",
  "deploy/kubernetes/overlays/single/patch.yaml",
  "deploy/kubernetes/rollout-guard.yaml",
];

/** Documentation and files for deployment. */
export const PAGES: Programs = new Map<string, readonly string[]>([
  ["docs/operating/configuration.md", ["packages/cli/src/main.ts", "config", "reference"]],
  ["docs/reference/commands.md", ["packages/cli/reference/print-page.ts", "commands"]],
  ["docs/reference/memory-sizes.md", ["packages/cli/reference/print-page.ts", "memory"]],
  ["docs/reference/routes.md", ["packages/cli/reference/print-page.ts", "routes"]],
  ["docs/performance.md", ["bench/src/results/print-results.ts", "main"]],
  ["bench/results.md", ["bench/src/results/print-results.ts", "all"]],
  ["docs/performance.svg", ["bench/src/results/print-results.ts", "chart"]],
  ...DEPLOYMENT.map((path) => [path, ["deploy/src/print-file.ts", path]] as const),
]);

/** Files that differ from what their program prints. */
export function outdatedFiles(): Problem[] {
  return differences(
    new Map([...SOURCES, ...PAGES]),
    () => "is out of date; npm run fix writes it",
  );
}

/** Brings the files up to date. Returns those that could not be generated. */
export function writeFiles(programs: Programs): Problem[] {
  return differences(programs, (path, text) => {
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, text);
    console.log(`wrote ${path}`);
    return undefined;
  });
}

function differences(
  programs: Programs,
  meet: (path: string, text: string) => string | undefined,
): Problem[] {
  const problems: Problem[] = [];
  for (const [path, program] of programs) {
    const { status, stderr, stdout } = spawnSync(process.execPath, program, { encoding: "utf8" });
    const failure = status === 0 ? undefined : `${program.join(" ")} failed: ${stderr.trim()}`;
    const isSame = existsSync(path) && readFileSync(path, "utf8") === stdout;
    const message = failure ?? (isSame ? undefined : meet(path, stdout));
    if (message !== undefined) problems.push({ path, message });
  }
  return problems;
}
