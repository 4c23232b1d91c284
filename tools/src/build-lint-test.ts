/**
 * `npm test`: builds, lints and runs the tests, and stops at the first step that fails. With paths, it
 * builds and lints only what the tests in them need.
 */
import { spawnSync } from "node:child_process";
import { listFiles } from "./source-tree.ts";
import { parseTestArguments } from "./test-files.ts";
import { needsOf } from "./test-needs.ts";
import { workspacesOf } from "./workspaces.ts";

const TSC = "node_modules/typescript/bin/tsc";
const BIOME = "node_modules/@biomejs/biome/bin/biome";
/** Lacks the rules that read the whole project, which take nearly all of the linter's time. */
const QUICK_LINT = ["ci", "--error-on-warnings", "--config-path=biome.quick.json"];

const script = (name: string): string[] => [`tools/dist/src/${name}.js`];

function stepsOf(args: readonly string[]): (readonly string[])[] {
  const selection = parseTestArguments(args);
  const bundles = [script("bundle-dashboard"), script("bundle-writer"), script("bundle-cli")];
  const tests = [...script("run-tests"), ...args];
  if (selection.pathParts.length === 0) {
    return [
      [TSC, "-b"],
      ...bundles,
      ...(selection.suite === "short" ? [script("lint")] : []),
      tests,
    ];
  }
  const { linted, projects, startsNodes } = needsOf(listFiles("."), workspacesOf("."), selection);
  return [
    [TSC, "-b", ...projects],
    ...(startsNodes ? bundles : []),
    [BIOME, ...QUICK_LINT, ...linted],
    tests,
  ];
}

try {
  for (const step of stepsOf(process.argv.slice(2))) {
    if (spawnSync(process.execPath, step, { stdio: "inherit" }).status !== 0) process.exit(1);
  }
} catch (error) {
  console.error(error instanceof Error ? error.message : error);
  process.exitCode = 1;
}
