/**
 * `npm test`: checks the types, lints, builds and runs the tests, and stops at the first step that fails. With
 * paths, it does only what the tests in them need. Without, the checks take long and mostly one core, so they
 * run beside the tests, and their result comes last.
 */
import { execFile, spawnSync } from "node:child_process";
import { listFiles } from "./source-tree.ts";
import { parseTestArguments } from "./test-files.ts";
import { needsOf } from "./test-needs.ts";
import { workspacesOf } from "./workspaces.ts";

const TSC = "node_modules/typescript/bin/tsc";
const BIOME = "node_modules/@biomejs/biome/bin/biome";
/** Lacks the rules that read the whole project, which take nearly all of the linter's time. */
const QUICK_LINT = ["ci", "--error-on-warnings", "--config-path=biome.quick.json"];

const BUILD = ["tools/src/build/main.ts"];

function stepsOf(args: readonly string[]): (readonly string[])[] {
  const selection = parseTestArguments(args);
  const tests = ["tools/src/run-tests.ts", ...args];
  if (selection.pathParts.length === 0) return [BUILD, tests];
  const { linted, projects, startsNodes } = needsOf(listFiles("."), workspacesOf("."), selection);
  return [
    [TSC, "-b", ...projects],
    [BIOME, ...QUICK_LINT, ...linted],
    ...(startsNodes ? [BUILD] : []),
    tests,
  ];
}

function passes(step: readonly string[]): boolean {
  return spawnSync(process.execPath, step, { stdio: "inherit" }).status === 0;
}

function lintMeanwhile(): void {
  execFile(
    process.execPath,
    ["tools/src/lint.ts"],
    { maxBuffer: 2 ** 26 },
    (error, stdout, stderr) => {
      process.stdout.write(stdout + stderr);
      if (error === null) return;
      console.log("FAILURE of the types or the lint");
      process.exitCode = 1;
    },
  );
}

try {
  const args = process.argv.slice(2);
  const { pathParts, suite } = parseTestArguments(args);
  const [first = [], ...rest] = stepsOf(args);
  if (!passes(first)) process.exit(1);
  if (suite === "short" && pathParts.length === 0) lintMeanwhile();
  if (!rest.every(passes)) process.exitCode = 1;
} catch (error) {
  console.error(error instanceof Error ? error.message : error);
  process.exitCode = 1;
}
