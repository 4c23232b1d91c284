import { execFile } from "node:child_process";
import { join, resolve } from "node:path";
import { promisify } from "node:util";

export interface Release {
  readonly version: string;
  readonly commit: string;
}

/** Oldest first. */
export const RELEASES: readonly Release[] = [
  { version: "0.1.0", commit: "6956978" },
  { version: "0.2.0", commit: "33349d48" },
  { version: "0.3.0", commit: "a10b5b48" },
  { version: "0.4.0", commit: "2888ce32" },
  { version: "0.5.0", commit: "70c57098" },
  { version: "0.6.0", commit: "7e3a5dc4" },
  { version: "0.7.0", commit: "a29fe2c0" },
];

/** This checkout. */
export const ROOT: string = resolve(import.meta.dirname, "../../..");

/** The folder with the record of a release. */
export function fixturesOf(version: string): string {
  return join(ROOT, "compat/fixtures", version);
}

/** The text of what a release offered on one surface, in gzip: as text, the records were a third of the repository. */
export function recordOf(version: string, surface: string): string {
  return join(fixturesOf(version), `${surface}.txt.gz`);
}

/** The `caucus` command of a built checkout. */
export function programOf(root: string): string {
  return join(root, "packages/cli/bin/caucus.js");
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
