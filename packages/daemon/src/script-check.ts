/** V34: one run of a script check, with the statuses and texts that Consul gives. */
import { getSystemErrorMap } from "node:util";
import { withoutOwnVariables } from "@caucus/cli-base";
import { durationText } from "@caucus/consul";
import type { RunScript, ScriptResult } from "@caucus/registry";
import { runWatched } from "./watched-run.ts";

/** With the lines before it, this fits into the 1,024 bytes that the registry keeps. */
const OUTPUT_BYTES_MAX = 900;

export const runScript: RunScript = async (args, timeoutMs, signal) => {
  const { CREDENTIALS_DIRECTORY: _, ...environment } = withoutOwnVariables(process.env);
  const limits = { timeoutMs, outputBytesMax: OUTPUT_BYTES_MAX, signal };
  try {
    const { end, gone, output: kept, writtenBytes } = await runWatched(args, environment, limits);
    if (end.kind === "error") return notStarted(end.error, gone);
    const cut = `Captured ${kept.length} of ${writtenBytes} bytes\n...\n`;
    const output = `${writtenBytes > kept.length ? cut : ""}${kept}`;
    if (end.kind === "exit") {
      const status = end.code === 0 ? "passing" : end.code === 1 ? "warning" : "critical";
      return { status, output: output || (end.signal ? `ended by ${end.signal}` : ""), gone };
    }
    const late = `Timed out (${durationText(timeoutMs * 1e6)}) running check`;
    const text = output === "" ? late : `${late}\n\n${output}`;
    return { status: "critical", output: text, skipsThresholds: true, gone };
  } catch (thrown) {
    return notStarted(thrown as Error, Promise.resolve());
  }
};

/** The error's own message may quote the command, which must not be replicated. */
function notStarted({ code, errno }: NodeJS.ErrnoException, gone: Promise<unknown>): ScriptResult {
  const [, cause = code] = getSystemErrorMap().get(errno ?? 0) ?? [];
  const output = `the program can't be started: ${cause}`;
  return { status: "critical", output, skipsThresholds: true, gone };
}
