/** `caucus kv watch -- COMMAND`. Whoever can write a key chooses its name and value, so neither becomes an argument. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { constants } from "node:os";
import { apiJson } from "@caucus/base";
import {
  bytesOf,
  type CommandContext,
  type Environment,
  ExitError,
  systemCode,
} from "@caucus/cli-base";
import type { Change } from "@caucus/client";

export interface ChangeProgram {
  readonly argv: readonly string[];
  readonly environment: Environment;
  /** Whether its input is the whole change, and not the value. */
  readonly json: boolean;
  /** Ends a run that is under way. */
  readonly signal: AbortSignal;
}

/** Runs the program for one change after another. Resolves with the exit code of the first run that fails. */
export async function runForChanges(
  changes: AsyncIterable<Change>,
  program: ChangeProgram,
  { stderr }: CommandContext,
): Promise<number | undefined> {
  for await (const change of changes) {
    const again = `--revision ${change.revision} begins with that revision again`;
    const code = await runFor(change, program).catch((thrown: unknown) => {
      const problem = `${JSON.stringify(program.argv[0])} can't be started (${systemCode(thrown)})`;
      throw new ExitError("cannotRun", `${problem}; ${again}`);
    });
    const { aborted } = program.signal;
    const how = aborted ? "was stopped" : `has failed with exit code ${code}`;
    if (code !== 0) stderr.write(`caucus: the command ${how}; ${again}\n`);
    if (aborted) break;
    if (code === 0) continue;
    return code;
  }
  return undefined;
}

/** Resolves with the exit code, as a shell would report it. Rejects if it can't be started. */
async function runFor(change: Change, program: ChangeProgram): Promise<number> {
  const {
    argv: [file = "", ...args],
    environment,
    json,
    signal,
  } = program;
  const { key, keyEncoding, revision, type } = change;
  // No variable can hold a zero byte.
  const hasZero = key.includes("\0");
  // They lack the prefix of options, so that the program can run caucus itself.
  const env = {
    ...environment,
    WATCH_TYPE: type,
    WATCH_REVISION: `${revision}`,
    WATCH_KEY: hasZero ? Buffer.from(key).toString("base64") : key,
    WATCH_KEY_ENCODING: hasZero ? "base64" : keyEncoding,
  };
  const child = spawn(file, args, { env, stdio: ["pipe", "inherit", "inherit"] });
  const stop = (): void => void child.kill();
  signal.addEventListener("abort", stop);
  // The program need not read its input.
  child.stdin.on("error", () => {});
  const value = change.type === "put" ? bytesOf(change) : "";
  child.stdin.end(json ? `${JSON.stringify(apiJson(change))}\n` : value);
  try {
    const [code, killedBy] = (await once(child, "exit")) as [number, NodeJS.Signals | null];
    return killedBy === null ? code : 128 + constants.signals[killedBy];
  } finally {
    signal.removeEventListener("abort", stop);
    child.stdin.destroy();
  }
}
