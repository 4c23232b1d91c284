/** Searches a Promela model with Spin, which writes a C program that does the search. */
import { execFile } from "node:child_process";
import { copyFile, mkdtempDisposable } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";

export interface SearchOptions {
  /** The path of the model. */
  readonly model: string;
  /** Macros for the model's preprocessor. */
  readonly macros: Readonly<Record<string, string | number | boolean>>;
  /** Whether to optimize the program, which takes longer than a short search. Default true. */
  readonly isOptimized?: boolean;
  /** Default 3,000. */
  readonly megabytesMax?: number;
  /** The number of steps in a row. Default 10,000. */
  readonly depthMax?: number;
  /** The search is interrupted after this time. Default 15 minutes. */
  readonly timeoutMs?: number;
}

export type SearchOutcome =
  | { readonly kind: "holds"; readonly states: number }
  | { readonly kind: "violated"; readonly assertion: string }
  | { readonly kind: "incomplete"; readonly reason: string };

/**
 * The first flags leave out what only liveness needs. Spin's partial-order reduction is off, because
 * it finds nothing to reduce where every step uses global variables. The last flag catches a hidden
 * variable of the model that has the name of one of Spin's pointers.
 */
const COMPILER_FLAGS = ["-DSAFETY", "-DNOFAIR", "-DNOREDUCE", "-Werror=int-conversion"];

/** After each of these messages, the program still prints "errors: 0" and may exit with 0. */
const SHORTFALLS: readonly (readonly [message: RegExp, reason: string])[] = [
  [/max search depth too small/, "depth"],
  [/reached -DMEMLIM bound|out of memory/, "memory"],
  [/^Interrupted/m, "interrupted"],
  [/Search not completed/, "stopped early"],
];

const FAILED = "The program failed:";

const run = promisify(execFile);

/**
 * Visits every state of the model, or stops at the first assertion that fails. States are stored
 * whole, so no collision of hashes can hide one.
 *
 * @throws Error if the model does not compile.
 */
export async function search(options: SearchOptions): Promise<SearchOutcome> {
  const { depthMax = 10_000, isOptimized = true, megabytesMax = 3_000 } = options;
  const { timeoutMs = 900_000 } = options;
  await using temporary = await mkdtempDisposable(join(tmpdir(), "caucus-spin-"));
  const cwd = temporary.path;
  await copyFile(options.model, join(cwd, "model.pml"));
  const macros = Object.entries(options.macros).map(([name, value]) => `-D${name}=${value}`);
  const { stdout } = await run("spin", [...macros, "-a", "model.pml"], { cwd }).catch(printed);
  // Spin prints nothing if all is well, and exits with 0 after some errors.
  if (stdout !== "") throw new Error(`Spin refuses the model: ${stdout}`);
  const flags = [...COMPILER_FLAGS, isOptimized ? "-O2" : "-O0", `-DMEMLIM=${megabytesMax}`];
  await run("gcc", [...flags, "-o", "pan", "pan.c"], { cwd });
  // -n leaves out the list of unreached statements, and -w gives the table 2^24 slots.
  const args = [`-m${depthMax}`, "-n", "-w24"];
  const limits = { cwd, timeout: timeoutMs, killSignal: "SIGINT" } as const;
  return outcomeOf((await run(join(cwd, "pan"), args, limits).catch(printed)).stdout);
}

/** Turns the failure of a program into its output, followed by the cause. */
function printed(error: Error & { readonly stdout?: string }): { readonly stdout: string } {
  return { stdout: `${error.stdout ?? ""}\n${FAILED} ${error.message}` };
}

/** Reads the output of a search. It holds only if the summary is there, and nothing casts doubt on it. */
export function outcomeOf(output: string): SearchOutcome {
  const assertion = /assertion violated (.*) \(at depth \d+\)/.exec(output)?.[1];
  if (assertion !== undefined) return { kind: "violated", assertion };
  const shortfall = SHORTFALLS.find(([message]) => message.test(output));
  if (shortfall !== undefined) return { kind: "incomplete", reason: shortfall[1] };
  const states = /^Full statespace search .*, errors: 0\n\s*(\S+) states, stored/ms.exec(
    output,
  )?.[1];
  if (states === undefined || output.includes(FAILED))
    return { kind: "incomplete", reason: `unexpected output: ${output}` };
  return { kind: "holds", states: Number(states) };
}
