/** `caucus kv watch -- COMMAND`. Whoever can write a key chooses its name and value, so neither becomes an argument. */
import { type FileHandle, open, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { apiJson, CaucusError, printable } from "@caucus/base";
import {
  bytesOf,
  type CommandContext,
  type Environment,
  withTemporaryFolder,
} from "@caucus/cli-base";
import type { JobProcess } from "@caucus/cli-base/process";
import { GuardedProgram } from "../locks/guarded-program.ts";
import { processesText } from "../locks/leftover-work.ts";
import type { WatchedChange, WatchedKeys } from "./watched-keys.ts";

export interface ChangeProgram {
  readonly argv: readonly string[];
  readonly environment: Environment;
  /** Whether its input is the whole change, and not the value. */
  readonly json: boolean;
  /** Ends a run that is under way. */
  readonly signal: AbortSignal;
}

/** Nothing can be lost, so only a stop cuts the job short, and the command may take its time to end. */
const WITHOUT_LEASE = {
  signal: new AbortController().signal,
  remainingMs: (): number => Number.POSITIVE_INFINITY,
  ttlMs: Number.POSITIVE_INFINITY,
  /** The time between SIGTERM and SIGKILL for the processes that a stopped command leaves behind. */
  graceMs: 2_000,
} as const;

/** After these errors, a watch from the same revision would fail again, or follow another history. */
const LOST_POSITION: readonly string[] = ["compacted", "future_revision", "wrong_cluster"];

/**
 * Runs the program for one change after another, and says at every end where to go on. Resolves with the
 * exit code of the first run that fails.
 */
export async function runForChanges(
  watch: WatchedKeys,
  program: ChangeProgram,
  context: CommandContext,
): Promise<number | undefined> {
  /** What has become of a run that has not succeeded. */
  let unfinished: string | undefined;
  let canResume = true;
  const tell = (): void =>
    void context.stderr.write(`caucus: ${endText(watch.next(), unfinished, canResume)}\n`);
  const quit = (): void => void process.kill(process.pid, "SIGTERM");
  // A second signal ends the process without unwinding this function.
  process.on("exit", tell).on("SIGQUIT", quit);
  try {
    for await (const change of watch.changes) {
      unfinished = "was stopped";
      const code = await runFor(change, program, context);
      // Even a run that succeeds may have lost a child to the signal, so it does not count.
      if (program.signal.aborted) break;
      unfinished = code === 0 ? undefined : `has failed with exit code ${code}`;
      if (code !== 0) return code;
    }
    return undefined;
  } catch (thrown) {
    if (unfinished !== undefined && !program.signal.aborted) unfinished = "has not run";
    canResume = !LOST_POSITION.includes(CaucusError.from(thrown).code);
    throw thrown;
  } finally {
    process.off("exit", tell).off("SIGQUIT", quit);
    tell();
  }
}

function endText(
  next: number | undefined,
  unfinished: string | undefined,
  canResume: boolean,
): string {
  const how = unfinished === undefined ? "the watch has ended" : `the command ${unfinished}`;
  if (next === undefined) return `${how}; --initial begins with the present keys again`;
  if (!canResume)
    return `the changes from revision ${next} on were not handled; --initial begins with the present keys`;
  return `${how}; --revision ${next} ${unfinished ? "begins with that revision again" : "goes on from there"}`;
}

/** Resolves with the exit code, as a shell would report it, once all of its processes have ended. */
async function runFor(
  change: WatchedChange,
  { argv, environment, json, signal }: ChangeProgram,
  { stderr }: CommandContext,
): Promise<number> {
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
  const value = change.type === "put" ? bytesOf(change) : "";
  await using input = await namelessFile(json ? `${JSON.stringify(apiJson(change))}\n` : value);
  signal.throwIfAborted();
  const job = new GuardedProgram(argv, env, input.fd);
  const stop = (): void => job.askToEnd("SIGTERM");
  const onLeftovers = (left: readonly JobProcess[]): void =>
    void stderr.write(
      `caucus: the command has ended, but the watch waits until these processes end: ${printable(processesText(left))}; start a daemon with setsid\n`,
    );
  signal.addEventListener("abort", stop);
  try {
    return await job.finished({ ...WITHOUT_LEASE, onLeftovers });
  } finally {
    signal.removeEventListener("abort", stop);
  }
}

/**
 * The "pipe" of Node.js is a socket, which a program can't open as /dev/stdin. A file is also whole
 * before the program begins, whatever happens to this process. Its name goes before its content comes.
 */
async function namelessFile(content: string | Uint8Array): Promise<FileHandle> {
  const [writer, reader] = await withTemporaryFolder("caucus-watch-", async (folder) => {
    const path = join(folder, "input");
    return [await open(path, "wx", 0o600), await open(path)] as const;
  });
  await using _writer = writer;
  await writeFile(writer, content).catch(async (thrown: unknown) => {
    await reader.close();
    throw thrown;
  });
  return reader;
}
