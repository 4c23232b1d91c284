import { execFile } from "node:child_process";
import { join, resolve } from "node:path";
import { promisify } from "node:util";

/** This checkout. */
export const ROOT: string = resolve(import.meta.dirname, "../..");

/** The folder with the record of a release. */
export function fixturesOf(version: string): string {
  return join(ROOT, "compat/fixtures", version);
}

/** The text of what a release offered on one surface, in gzip: as text, the records were a third of the repository. */
export function recordOf(version: string, surface: string): string {
  return join(fixturesOf(version), `${surface}.txt.gz`);
}

/** Runs a program to its end, and returns its standard output. Rejects unless it exits with 0. */
export async function run(
  file: string,
  args: readonly string[],
  options: { readonly cwd?: string; readonly timeout?: number } = {},
): Promise<string> {
  return (await promisify(execFile)(file, args, { ...options, maxBuffer: 64 * 1_024 * 1_024 }))
    .stdout;
}
