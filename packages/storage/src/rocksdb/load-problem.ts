import { execFile } from "node:child_process";
import { createRequire } from "node:module";
import { promisify } from "node:util";
import { CaucusError } from "@caucus/base";
import { missingFlags } from "./processor.ts";

const TRIAL = "try { require(process.argv[1]) } catch (error) { console.log(error.message) }";
const TRIAL_TIMEOUT_MS = 30_000;

/**
 * Why `auto` does not choose RocksDB on a platform where users expect it. Undefined if it would, and on other
 * platforms. S15: another process tries it, so that this one never has the code of two engines.
 */
export async function whyNoRocksDb(): Promise<string | undefined> {
  if (process.platform !== "linux" || process.arch !== "x64") return undefined;
  const missing = missingFlags();
  if (missing.length > 0) return `this processor does not report ${missing.join(", ")}`;
  let said: string;
  try {
    const binding = createRequire(import.meta.url).resolve("@nxtedition/rocksdb/binding.js");
    const options = { timeout: TRIAL_TIMEOUT_MS };
    said = (
      await promisify(execFile)(
        process.execPath,
        ["--disable-sigusr1", "-e", TRIAL, binding],
        options,
      )
    ).stdout;
  } catch (thrown) {
    said = CaucusError.from(thrown).message;
  }
  return said.split("\n", 1)[0] || undefined;
}
