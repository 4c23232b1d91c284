/** What the tests need to hand files of this repository to other programs. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { mkdtempDisposable } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { installed, needs } from "@caucus/base/testing";
import { type CaucusProcess, startProgram } from "@caucus/cli/testing";

export const REPOSITORY: string = resolve(import.meta.dirname, "../..");

/** `path` is relative to the repository. */
export function textOf(path: string): string {
  return readFileSync(join(REPOSITORY, path), "utf8");
}

/** Like {@link needs}, for tests that mount file systems or make networks. */
export function needsRoot(...programs: readonly string[]): { readonly skip: string | false } {
  return process.getuid?.() === 0 ? needs(...programs) : { skip: "needs root" };
}

export function start(program: string, ...argv: readonly string[]): CaucusProcess {
  return startProgram(installed(program) ?? program, argv);
}

/** The standard output of a process that must succeed. */
export async function outputOf(running: CaucusProcess): Promise<string> {
  const { code } = await running.ended;
  assert.equal(code, 0, `${running.child.spawnfile} failed:\n${running.printed()}`);
  return running.output().out;
}

export function run(program: string, ...argv: readonly string[]): Promise<string> {
  return outputOf(start(program, ...argv));
}

export function temporaryFolder(): Promise<AsyncDisposable & { readonly path: string }> {
  return mkdtempDisposable(join(tmpdir(), "caucus-programs-"));
}
