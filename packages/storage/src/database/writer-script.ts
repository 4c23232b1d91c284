import { statSync } from "node:fs";

/** The same program as one file, which loads faster (tools/src/bundle-writer.ts). */
const BUNDLE = "../../bundle/writer-thread.js";
const BUNDLED_PACKAGES: readonly string[] = ["base", "kv", "raft", "storage"];

/** What the writer thread runs: its bundle, unless the compiler has run since that was made. */
export function writerScript(): URL {
  const isCurrent = BUNDLED_PACKAGES.every(
    (name) => writtenMs(BUNDLE) > writtenMs(`../../../../${name}/dist/tsconfig.tsbuildinfo`),
  );
  const isBundled = isCurrent && !process.sourceMapsEnabled;
  return new URL(isBundled ? BUNDLE : "./writer-thread.js", import.meta.url);
}

/** When a file was written; -Infinity if it does not exist. */
function writtenMs(path: string): number {
  const status = statSync(new URL(path, import.meta.url), { throwIfNoEntry: false });
  return status?.mtimeMs ?? Number.NEGATIVE_INFINITY;
}

/** A thread inherits the flags of its host, which profilers need, but it can't start with `--input-type`. */
export function threadFlags(): { execArgv?: string[] } {
  return process.execArgv.some((flag) => flag.startsWith("--input-type")) ? { execArgv: [] } : {};
}
