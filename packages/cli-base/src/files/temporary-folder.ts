import { type DisposableTempDir, mkdtempDisposable } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { ExitError, isDiskFull, systemCode } from "../command/exit-codes.ts";

/** Makes a private folder in TMPDIR, whose name begins with `prefix`. */
export function makeTemporaryFolder(prefix: string): Promise<DisposableTempDir> {
  return mkdtempDisposable(join(tmpdir(), prefix)).catch((thrown: unknown) => {
    throw new ExitError(
      isDiskFull(thrown) ? "diskFull" : "failure",
      `TMPDIR can't be written: ${tmpdir()} gives ${systemCode(thrown)}; set that variable to a writable folder`,
      thrown,
    );
  });
}

/** Calls `work` with such a folder, and removes it afterwards. */
export async function withTemporaryFolder<Result>(
  prefix: string,
  work: (directory: string) => Promise<Result>,
): Promise<Result> {
  await using folder = await makeTemporaryFolder(prefix);
  return await work(folder.path);
}
