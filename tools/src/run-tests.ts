/**
 * `npm test`: runs the compiled tests of all workspaces with Node's own runner, several files to a
 * process. Prints what the runner prints, then the slowest files and one `# name count` line per
 * total.
 */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { availableParallelism, tmpdir } from "node:os";
import { join, relative, resolve } from "node:path";
import { run } from "node:test";
import { spec } from "node:test/reporters";
import { pathToFileURL } from "node:url";
import { runWithOnlyLoopback } from "./only-loopback.ts";
import { withSourcePositions } from "./source-positions.ts";
import { listFiles } from "./source-tree.ts";
import {
  groupFiles,
  longestFirst,
  parseTestArguments,
  selectTestFiles,
  sourceOf,
} from "./test-files.ts";
import { workspacesOf } from "./workspaces.ts";

/** Far more than any healthy group needs, so only those that hang exceed it. */
const FILE_TIMEOUT_MS = 480_000;
const LONG_FILE_TIMEOUT_MS = 7_200_000;
/**
 * One file more than there are cores, because tests of real clusters often wait. With more files at
 * once, those that depend on real time become unreliable.
 */
const CONCURRENCY = Math.min(availableParallelism() + 1, 4);
/** Long tests and other programs load a machine fully, and some count a lost leader as a fault. */
const LONG_CONCURRENCY = Math.min(Math.ceil(availableParallelism() / 2), 4);
const SLOWEST_SHOWN = 10;
/** Is set once the runner has started itself again in namespaces of its own. */
const ISOLATED = "TESTS_ARE_ISOLATED";

interface RunResult {
  readonly failed: boolean;
  readonly secondsByFile: ReadonlyMap<string, number>;
  /** Lines such as `pass 812`, as the runner prints them. */
  readonly totals: readonly string[];
}

async function main(): Promise<void> {
  const root = process.cwd();
  const selection = parseTestArguments(process.argv.slice(2));
  if (selection.suite === "programs" && process.env[ISOLATED] === undefined) {
    process.env[ISOLATED] = "true";
    process.exitCode = runWithOnlyLoopback(process.argv);
    return;
  }
  const { selected, stale } = selectTestFiles(listFiles(root), selection);
  for (const path of stale) console.log(`not run, its source is gone (npm run fix): ${path}`);
  if (selected.length === 0) throw new Error("no test file matches");

  const { suite } = selection;
  if (suite !== "long") {
    preload("optimize-later.js");
    // Only long tests ask a registry, and reading these would double what a process costs to start.
    delete process.env["NODE_EXTRA_CA_CERTS"];
  }
  const timeoutMs = suite === "long" ? LONG_FILE_TIMEOUT_MS : FILE_TIMEOUT_MS;
  const ordered = longestFirst(selected, workspacesOf(root));
  const groups =
    suite !== "short"
      ? ordered.map((path) => [path])
      : groupFiles(ordered, (path) => readFileSync(path, "utf8"));
  const folder = mkdtempSync(join(tmpdir(), "caucus-tests-"));
  const result = await runFiles(
    root,
    groups.map((group, place) => entryOf(group, join(folder, `${place}.mjs`))),
    timeoutMs,
    suite === "short" ? CONCURRENCY : LONG_CONCURRENCY,
  );
  rmSync(folder, { recursive: true });
  const slowest = [...result.secondsByFile].sort((a, b) => b[1] - a[1]).slice(0, SLOWEST_SHOWN);
  console.log(`\nSlowest of ${selected.length} test files:`);
  for (const [path, seconds] of slowest) {
    console.log(`${seconds.toFixed(1).padStart(7)} s  ${sourceOf(path)}`);
  }
  console.log(`\n${result.totals.map((line) => `# ${line}`).join("\n")}`);
  process.exitCode = result.failed ? 1 : 0;
}

/** Returns the file that runs a group. If that takes a file of its own, it is written to `spare`. */
function entryOf(group: readonly string[], spare: string): string {
  if (group.length === 1) return group[0] as string;
  writeFileSync(spare, group.map((path) => `import "${pathToFileURL(path)}";\n`).join(""));
  return spare;
}

async function runFiles(
  root: string,
  paths: readonly string[],
  timeoutMs: number,
  concurrency: number,
): Promise<RunResult> {
  giveChildrenDeadline(timeoutMs);
  const files = paths.map((path) => resolve(root, path));
  const unfinished = new Set(files);
  const secondsByFile = new Map<string, number>();
  const totals: string[] = [];
  let failed = false;
  const events = run({
    files,
    concurrency,
    timeout: timeoutMs + 5_000, // after the file's own deadline, which reports what is still open
  });
  events.on("test:fail", (event) => {
    if (event.todo === undefined) failed = true;
  });
  events.on("test:complete", (event) => {
    // The runner also reports each file as a test. The name of that test is the file's path.
    if (unfinished.delete(resolve(root, event.name)) || event.nesting > 0) return;
    const path = relative(root, event.file ?? root).replaceAll("\\", "/");
    secondsByFile.set(path, (secondsByFile.get(path) ?? 0) + event.details.duration_ms / 1_000);
  });
  events.on("test:diagnostic", (event) => {
    if (
      event.nesting === 0 &&
      /^(tests|suites|pass|fail|cancelled|skipped|todo) \d+$/.test(event.message)
    ) {
      totals.push(event.message);
    }
  });
  const report = events.compose<NodeJS.ReadWriteStream>(new spec());
  for await (const text of report) process.stdout.write(withSourcePositions(String(text)));
  return { failed: failed || unfinished.size > 0, secondsByFile, totals };
}

function giveChildrenDeadline(timeoutMs: number): void {
  process.env["CAUCUS_TEST_OUTER_NODE_OPTIONS"] = process.env["NODE_OPTIONS"] ?? "";
  process.env["CAUCUS_TEST_FILE_DEADLINE_MS"] = String(timeoutMs);
  preload("file-deadline.js");
}

/** Passes the option in the environment: in Node 20, `run` can't pass it to its children. */
function preload(file: string): void {
  const url = new URL(file, import.meta.url);
  process.env["NODE_OPTIONS"] = `${process.env["NODE_OPTIONS"] ?? ""} --import=${url}`.trim();
}

try {
  await main();
} catch (error) {
  console.error(error instanceof Error ? error.message : error);
  process.exitCode = 1;
}
