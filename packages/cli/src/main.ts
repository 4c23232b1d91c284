import { EXIT_CODES, isDiskFull } from "@caucus/cli-base/internal";
import { COMMANDS } from "./commands.ts";
import { runCaucus } from "./run-caucus.ts";

// If the terminal or a pipe closes, the process must not crash, so that it can still stop cleanly.
process.stdout.on("error", () => {});
process.stderr.on("error", () => {});
process.stdout.once("error", (error) => {
  if (!isDiskFull(error)) return;
  process.stderr.write("caucus: the output is incomplete, because its disk is full\n");
  process.once("exit", () => {
    process.exitCode ||= EXIT_CODES.diskFull.code;
  });
});

process.exitCode = await runCaucus(process.argv.slice(2), COMMANDS, {
  stdout: process.stdout,
  stderr: process.stderr,
  stdin: () => process.stdin,
  environment: process.env,
});
