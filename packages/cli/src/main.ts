import { fstatSync, writeFileSync } from "node:fs";
import { type ByteSink, EXIT_CODES, isDiskFull, systemCode } from "@caucus/cli-base";
import { COMMANDS } from "./commands.ts";
import { runCaucus } from "./run-caucus.ts";

const STDOUT = 1;
let isIncomplete = false;

function noteIncomplete(error: unknown): void {
  if (isIncomplete) return;
  isIncomplete = true;
  const [exit, cause] = isDiskFull(error)
    ? [EXIT_CODES.diskFull, "its disk is full"]
    : [EXIT_CODES.failure, `its file gives ${systemCode(error)}`];
  process.stderr.write(`caucus: the output is incomplete, because ${cause}\n`);
  process.once("exit", () => {
    process.exitCode ||= exit.code;
  });
}

/** `process.stdout` reports no error for a write that a file takes only in part. */
const FILE_OUTPUT: ByteSink = {
  file: STDOUT,
  write(chunk: string | Uint8Array, done?: (error?: Error | null) => void): void {
    let failure: Error | undefined;
    try {
      writeFileSync(STDOUT, chunk);
    } catch (thrown) {
      failure = thrown as Error;
      noteIncomplete(thrown);
    }
    done?.(failure);
  },
};

// If the terminal or a pipe closes, the process must not crash, so that it can still stop cleanly.
process.stdout.on("error", (error) => isDiskFull(error) && noteIncomplete(error));
process.stderr.on("error", () => {});

// After a plain `fstatSync` of a pipe, Node.js stops resolving links, and loads modules twice.
const isFile: boolean = fstatSync(STDOUT, { bigint: true }).isFile();

process.exitCode = await runCaucus(process.argv.slice(2), COMMANDS, {
  stdout: isFile ? FILE_OUTPUT : process.stdout,
  stderr: process.stderr,
  stdin: () => process.stdin,
  environment: process.env,
});

// Left to itself, Node.js drops its signal listeners some milliseconds before it exits, and SIGUSR1 kills it.
process.once("beforeExit", () => process.exit());
