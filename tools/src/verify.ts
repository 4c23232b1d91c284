/**
 * `npm run verify`: every check of the repository, none of which changes a source file. All steps
 * run even if one fails, so that one run shows every problem.
 */
import { spawnSync } from "node:child_process";

const SIMULATED_SEEDS = 20;

interface Step {
  readonly name: string;
  readonly command: readonly [string, ...string[]];
}

const node = process.execPath;
const STEPS: readonly Step[] = [
  { name: "types, lint, format and purity", command: [node, "tools/src/lint.ts"] },
  { name: "rules of the repository", command: [node, "tools/src/tidy.ts"] },
  { name: "tests", command: [node, "tools/src/run-tests.ts"] },
  { name: "tests of real processes", command: [node, "tools/src/run-tests.ts", "--e2e"] },
  {
    name: `simulation of ${SIMULATED_SEEDS} seeds`,
    command: [node, "sim/src/main.ts", "--seeds", String(SIMULATED_SEEDS)],
  },
];

const outcomes: string[] = [];
for (const { name, command } of STEPS) {
  console.log(`\n== ${name}`);
  const [program, ...args] = command;
  const startedMs = performance.now();
  const { status } = spawnSync(program, args, { stdio: "inherit" });
  const seconds = ((performance.now() - startedMs) / 1_000).toFixed(1);
  outcomes.push(`${status === 0 ? "ok    " : "FAILED"} ${seconds.padStart(6)} s  ${name}`);
  if (status !== 0) process.exitCode = 1;
}
console.log(`\n${outcomes.join("\n")}`);
