/** The releases of Caucus, and real builds of them, which are made from this repository's history. */
import { execFile } from "node:child_process";
import { existsSync, mkdtempSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import type { TestContext } from "node:test";
import { promisify } from "node:util";

export interface Release {
  readonly version: string;
  readonly commit: string;
}

/** Programs and nodes of this release work with this tree. */
export const LAST_RELEASE: Release = { version: "0.10.0", commit: "18375efa" };

/** Oldest first. The data of each opens in this tree. */
export const RELEASES: readonly Release[] = [
  { version: "0.1.0", commit: "6956978" },
  { version: "0.2.0", commit: "33349d48" },
  { version: "0.3.0", commit: "a10b5b48" },
  { version: "0.4.0", commit: "2888ce32" },
  { version: "0.5.0", commit: "70c57098" },
  { version: "0.6.0", commit: "7e3a5dc4" },
  { version: "0.7.0", commit: "a29fe2c0" },
  { version: "0.8.0", commit: "4009717e" },
  { version: "0.9.0", commit: "5ec8e266" },
  LAST_RELEASE,
];

const ROOT = resolve(import.meta.dirname, "../../..");

function runIn(cwd: string, file: string, ...args: string[]): Promise<unknown> {
  return promisify(execFile)(file, args, { cwd, maxBuffer: 64 * 1_024 * 1_024 });
}

/** The `caucus` command of a built checkout. */
export function programOf(root: string): string {
  return join(root, "packages/cli/bin/caucus.js");
}

/** Why the release can't be built here, or false if it can. */
export function whyMissing({ commit }: Release): Promise<string | false> {
  return runIn(ROOT, "git", "cat-file", "-e", commit).then(
    () => false,
    () => `not installed: the commit ${commit}, which a shallow clone lacks`,
  );
}

/**
 * Returns a built checkout, which the test must not change. The folder `TEST_RELEASES` keeps such
 * checkouts under their versions, so that the files of a run share one build.
 */
export async function buildRelease(t: TestContext, { commit, version }: Release): Promise<string> {
  const shared = process.env["TEST_RELEASES"];
  const kept = shared === undefined ? undefined : join(shared, version);
  if (kept !== undefined && existsSync(kept)) return kept;
  const folder = mkdtempSync(join(shared ?? tmpdir(), "caucus-release-"));
  if (kept === undefined) t.after(() => rmSync(folder, { recursive: true, force: true }));
  await runIn(folder, "git", "clone", "--no-checkout", ROOT, ".");
  await runIn(folder, "git", "checkout", commit);
  await runIn(folder, "npm", "run", "build");
  // Another file may have built the same release meanwhile.
  if (kept !== undefined && !existsSync(kept)) symlinkSync(folder, kept);
  return folder;
}
