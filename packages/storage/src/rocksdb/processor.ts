/**
 * The build of RocksDB for Linux is compiled for AMD Zen. On a processor without its instructions,
 * loading it ends the process with SIGILL, which nothing can catch.
 */
import { spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { createRequire } from "node:module";

/** The extensions that occur in its disassembly, as Linux names them. `abm` stands for LZCNT. */
const NEEDED_FLAGS: readonly string[] = [
  ...["ssse3", "sse4_1", "sse4_2", "popcnt", "pclmulqdq"],
  ...["avx", "avx2", "fma", "bmi1", "bmi2", "abm", "movbe"],
];

/** Those that Linux does not report for this processor; all of them if it reports nothing. */
export function missingFlags(): readonly string[] {
  if (process.platform !== "linux" || process.arch !== "x64") return [];
  try {
    const flags = /^flags\s*:(.*)$/m.exec(readFileSync("/proc/cpuinfo", "latin1"))?.[1]?.split(" ");
    return NEEDED_FLAGS.filter((flag) => !flags?.includes(flag));
  } catch {
    return NEEDED_FLAGS;
  }
}

/**
 * Throws if loading RocksDB would end this process. Some hypervisors hide extensions that work, and
 * their directories must still open. So where flags are missing, another process tries it.
 */
export function requireProcessor(): void {
  const missing = missingFlags();
  if (missing.length === 0) return;
  const binding = createRequire(import.meta.url).resolve("@nxtedition/rocksdb/binding.js");
  const { error, signal } = spawnSync(process.execPath, ["--disable-sigusr1", binding], {
    stdio: "ignore",
  });
  if (error === undefined && signal === null) return;
  throw new Error(
    `this processor does not report ${missing.join(", ")}, and a trial ended with ${signal ?? error?.message}; in a virtual machine, choose the CPU model "host" or that of Haswell or newer`,
  );
}
