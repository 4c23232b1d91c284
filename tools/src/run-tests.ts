/** Runs the tests of one suite, or those of a release, in all workspaces. */
import { spawnSync } from "node:child_process";
import { appendFileSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { availableParallelism, tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { TURNS } from "@caucus/base/testing";
import { runWithOnlyLoopback } from "./only-loopback.ts";
import { Pieces } from "./pieces.ts";
import { listFiles } from "./source-tree.ts";
import { groupFiles, longestFirst, parseTestArguments, selectTestFiles } from "./test-files.ts";
import { partsOf, type TestPart } from "./test-parts.ts";
import { TestReport } from "./test-report.ts";
import { workspacesOf } from "./workspaces.ts";

/** Far more than any healthy group needs, so only those that hang exceed it. */
const FILE_TIMEOUT_MS = 1_500_000;
const LONG_FILE_TIMEOUT_MS = 7_200_000;
/** A test that needs longer names its own `timeout`. */
const TEST_TIMEOUT_MS = 900_000;
/**
 * One file more than there are cores, because tests of real clusters often wait. With more files at
 * once, those that depend on real time become unreliable.
 */
const CONCURRENCY = Math.min(availableParallelism() + 1, 4);
/** Long tests load a machine fully, and some count a lost leader as a fault. */
const LONG_CONCURRENCY = Math.min(Math.ceil(availableParallelism() / 2), 4);
/** Other programs wait for their own timers much of the time. */
const PROGRAMS_CONCURRENCY = Math.max(2, LONG_CONCURRENCY);
/** Is set once the runner has started itself again in namespaces of its own. */
const ISOLATED = "TESTS_ARE_ISOLATED";
/** Names the file in which `.ci/run` collects the failures of all stages. */
const FAILURES_FILE = "TEST_FAILURES_FILE";

async function main(): Promise<void> {
  const root = process.cwd();
  const selection = parseTestArguments(process.argv.slice(2));
  if (selection.suite === "programs" && process.env[ISOLATED] === undefined) {
    process.env[ISOLATED] = "true";
    process.exitCode = runWithOnlyLoopback(process.argv);
    return;
  }
  const selected = selectTestFiles(listFiles(root), selection);
  if (selected.length === 0) throw new Error("no test file matches");

  const { minutes, suite } = selection;
  const commit = describeCommit();
  const turn = selection.turn ?? turnOf(commit);
  console.log(`Samples take turn ${turn} of ${TURNS}; --turn ${turn} repeats that on any commit.`);
  const folder = mkdtempSync(join(tmpdir(), "caucus-tests-"));
  process.env["TEST_RELEASES"] ??= folder;
  // Stripping the types of the sources takes longer than most tests.
  process.env["NODE_COMPILE_CACHE"] ??= join(root, "node_modules/.cache/compiled");
  process.env["TEST_TURN"] = String(turn);
  const failuresFile = process.env[FAILURES_FILE];
  // Tests of this runner make runs that are meant to fail.
  delete process.env[FAILURES_FILE];
  const parts = partsOf(longestFirst(selected, workspacesOf(root)), selection);
  const pieces =
    minutes === undefined && suite !== "release"
      ? undefined
      : new Pieces(suite, parts, commit, minutes ?? Number.POSITIVE_INFINITY);
  const report = new TestReport(
    selection.isVerbose || !isLight(suite) || process.env["CI"] === "true",
  );
  const run = { folder, jobs: selection.jobs, pieces, report };
  let hasPassed = true;
  for (const part of pieces?.waiting() ?? parts)
    hasPassed = (await runPart(part, run)) && hasPassed;
  rmSync(folder, { recursive: true });
  report.print();
  if (pieces !== undefined) console.log(pieces.summary());
  if (failuresFile !== undefined && !hasPassed) appendFileSync(failuresFile, report.failures);
  process.exitCode = hasPassed ? 0 : 1;
}

/** The start of the commit's hash, with `-dirty` if files differ from it. */
function describeCommit(): string {
  const args = ["describe", "--always", "--dirty", "--abbrev=8", "--exclude=*"];
  return spawnSync("git", args, { encoding: "utf8" }).stdout?.trim() || "no commit";
}

function turnOf(commit: string): number {
  return ((Number.parseInt(commit.slice(0, 8), 16) || 0) % TURNS) + 1;
}

function isLight(suite: string): boolean {
  return suite === "short" || suite === "e2e";
}

/** What the parts of a run share. */
interface Run {
  readonly folder: string;
  readonly jobs: number | undefined;
  readonly pieces: Pieces | undefined;
  readonly report: TestReport;
}

/** Returns whether the part has passed. */
async function runPart(part: TestPart, run: Run): Promise<boolean> {
  const { folder, pieces, report } = run;
  const { files, scale, suite } = part;
  const isLong = suite === "long" || suite === "proof";
  const outer = { ...process.env };
  // Only long tests ask a registry, and reading these would double what a process costs to start.
  if (!isLong) delete process.env["NODE_EXTRA_CA_CERTS"];
  process.env["TEST_SCALE"] = String(scale);
  const deadline = `file-deadline.ts?ms=${isLong ? LONG_FILE_TIMEOUT_MS : FILE_TIMEOUT_MS}`;
  const execArgv = [
    `--test-timeout=${TEST_TIMEOUT_MS}`,
    `--import=${new URL(deadline, import.meta.url)}`,
  ];
  const heavyJobs = isLong ? LONG_CONCURRENCY : PROGRAMS_CONCURRENCY;
  const jobs = run.jobs ?? (isLight(suite) ? CONCURRENCY : heavyJobs);
  const entry = (file: string): string =>
    file.startsWith("e2e/programs/") && process.env[ISOLATED] === undefined
      ? isolated(file, folder, execArgv)
      : file;
  try {
    if (pieces !== undefined)
      return await pieces.run(part, jobs, (file) => report.run([entry(file)], 1, execArgv));
    const entries = isLight(suite)
      ? groupFiles(files, (path) => readFileSync(path, "utf8")).map((group, place) =>
          entryOf(group, join(folder, `${place}.mjs`)),
        )
      : files.map(entry);
    return (await report.run(entries, jobs, execArgv)).hasPassed;
  } finally {
    Object.assign(process.env, outer);
  }
}

/** Returns the file that runs a group. If that takes a file of its own, it is written to `spare`. */
function entryOf(group: readonly string[], spare: string): string {
  if (group.length === 1) return group[0] as string;
  writeFileSync(spare, group.map((path) => `import "${pathToFileURL(path)}";\n`).join(""));
  return spare;
}

/** Returns a file that runs a test with only loopback. Other long tests need the network. */
function isolated(file: string, folder: string, execArgv: readonly string[]): string {
  const path = join(folder, `${file.replaceAll("/", "-")}.mjs`);
  const lines = [
    `import { runWithOnlyLoopback } from "${new URL("only-loopback.ts", import.meta.url)}";`,
    // This process has no tests of its own to report.
    `process.exit(runWithOnlyLoopback(${JSON.stringify([process.execPath, ...execArgv, file])}));`,
  ];
  writeFileSync(path, lines.join("\n"));
  return path;
}

try {
  await main();
} catch (error) {
  console.error(error instanceof Error ? error.message : error);
  process.exitCode = 1;
}
