import { execFile } from "node:child_process";
import { promisify } from "node:util";

/** Runs a program to its end. Rejects with its standard error if it fails. */
export async function commandMs(program: string, ...args: readonly string[]): Promise<number> {
  const beganMs = performance.now();
  await promisify(execFile)(program, args);
  return performance.now() - beganMs;
}
