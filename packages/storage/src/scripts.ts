import { extname } from "node:path";

/** The file that a thread or process runs. It is TypeScript in a checkout, and JavaScript once it is built. */
export function scriptOf(
  name: "database/writer-thread" | "readers/reader-thread" | "lmdb/trial-program",
): URL {
  return new URL(`${name}${extname(import.meta.url)}`, import.meta.url);
}

/** A thread inherits the flags of its host, which profilers need, but it can't start with `--input-type`. */
export function threadFlags(): { execArgv?: string[] } {
  return process.execArgv.some((flag) => flag.startsWith("--input-type")) ? { execArgv: [] } : {};
}
