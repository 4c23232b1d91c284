/** Shares a range of seeds among worker processes, and ends those that hang. */
import { spawn } from "node:child_process";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";
import type { Mutant } from "../kernel/mutant.ts";
import type { SimulationKind, SimulationResult } from "../kernel/simulation-kind.ts";
import { nodeOptionsOf } from "./patched-sources.ts";

export interface SeedRange {
  readonly kind: SimulationKind["name"];
  readonly from: number;
  readonly seeds: number;
  readonly steps: number;
  /** Number of processes that share the seeds. */
  readonly jobs: number;
}

export interface SeedOptions {
  /** The workers run the code with its patches. */
  readonly mutant?: Mutant;
  /** Called as results arrive, in any order. Return false to stop early. */
  readonly onResult: (result: SimulationResult) => boolean;
  /** Time after which a silent worker counts as hanging and is killed, in ms. */
  readonly silenceMs: number;
}

const WORKER = fileURLToPath(new URL("./seed-worker.ts", import.meta.url));
const CACHING = `--import=${new URL("./compile-cache.ts", import.meta.url)}`;

/**
 * Runs the seeds in several processes. Returns a problem with a process itself, if there was one.
 */
export async function runSeedProcesses(
  range: SeedRange,
  options: SeedOptions,
): Promise<string | undefined> {
  const ends: (() => void)[] = [];
  let isStopped = false;
  const stop = (): void => {
    isStopped = true;
    for (const end of ends) end();
  };
  const runs: Promise<string | undefined>[] = [];
  for (let job = 0; job < range.jobs; job++) {
    const count = Math.ceil((range.seeds - job) / range.jobs);
    if (count <= 0) break;
    const args = [range.kind, range.from + job, range.jobs, count, range.steps].map(String);
    runs.push(runWorker(args, options, { ends, stop, isStopped: () => isStopped }));
  }
  const problems = await Promise.all(runs);
  return problems.find((problem) => problem !== undefined);
}

interface Control {
  readonly ends: (() => void)[];
  readonly stop: () => void;
  readonly isStopped: () => boolean;
}

function runWorker(
  args: readonly string[],
  options: SeedOptions,
  control: Control,
): Promise<string | undefined> {
  const patching = options.mutant ? nodeOptionsOf(options.mutant) : [];
  const child = spawn(process.execPath, [CACHING, ...patching, WORKER, ...args], {
    stdio: ["ignore", "pipe", "pipe"],
  });
  control.ends.push(() => child.kill("SIGKILL"));
  let problem: string | undefined;
  let errors = "";
  let silence: NodeJS.Timeout | undefined;
  const waitOn = (): void => {
    clearTimeout(silence);
    silence = setTimeout(() => {
      problem = `a worker printed nothing for ${options.silenceMs} ms`;
      control.stop();
    }, options.silenceMs);
  };
  waitOn();
  child.stderr.on("data", (data: Buffer) => {
    errors = (errors + data.toString()).slice(-4000);
  });
  createInterface({ input: child.stdout }).on("line", (line) => {
    if (control.isStopped()) return;
    waitOn();
    if (!options.onResult(JSON.parse(line) as SimulationResult)) control.stop();
  });
  return new Promise((resolve) => {
    child.on("close", (code) => {
      clearTimeout(silence);
      if (problem === undefined && code !== 0 && !control.isStopped()) {
        problem = `a worker ended with code ${code}: ${errors}`;
        control.stop();
      }
      resolve(problem);
    });
  });
}
