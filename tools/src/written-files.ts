/**
 * Files that a program generates from tables of this repository, so that they can't go out of date.
 */
import { spawnSync } from "node:child_process";
import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";
import type { Problem } from "./tidy/repository.ts";

/** The program that prints each file. */
type Programs = ReadonlyMap<string, readonly string[]>;

/**
 * Source files. Generating them requires only this package, because other packages do not compile
 * without them.
 */
export const SOURCES: Programs = new Map([
  [
    "packages/client/src/answers/cluster-answers.ts",
    ["tools/dist/src/client-answers.js", "cluster"],
  ],
  ["packages/client/src/answers/state-answers.ts", ["tools/dist/src/client-answers.js", "state"]],
  ["packages/client/src/answers/load-answers.ts", ["tools/dist/src/client-answers.js", "load"]],
  ["packages/client/src/answers/auth-answers.ts", ["tools/dist/src/client-answers.js", "auth"]],
  [
    "packages/client/src/answers/service-answers.ts",
    ["tools/dist/src/client-answers.js", "service"],
  ],
]);

const DEPLOYMENT = [
  "deploy/grafana/alerts.yaml",
  "deploy/grafana/dashboard.json",
  "deploy/kubernetes/base/caucus.yaml",
  "deploy/kubernetes/components/backups/patch.yaml",
  "deploy/kubernetes/components/monitoring/monitoring.yaml",
  "deploy/kubernetes/overlays/single/patch.yaml",
  "deploy/kubernetes/rollout-guard.yaml",
];

/** Documentation and files for deployment. Generating them requires a complete build. */
export const PAGES: Programs = new Map<string, readonly string[]>([
  ["docs/operating/configuration.md", ["packages/cli/dist/src/main.js", "config", "reference"]],
  ["docs/reference/commands.md", ["packages/cli/dist/reference/print-page.js", "commands"]],
  ["docs/reference/memory-sizes.md", ["packages/cli/dist/reference/print-page.js", "memory"]],
  ["docs/reference/routes.md", ["packages/cli/dist/reference/print-page.js", "routes"]],
  ["docs/performance.md", ["bench/dist/src/results/print-results.js"]],
  ["docs/performance.svg", ["bench/dist/src/results/print-results.js", "chart"]],
  ...DEPLOYMENT.map((path) => [path, ["deploy/dist/src/print-file.js", path]] as const),
]);

/** Files that differ from what their program prints. Requires a complete build. */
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
