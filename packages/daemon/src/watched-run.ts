/** Runs an operator's program to its end, and leaves none of its processes. */
import { once } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import type { Environment } from "@caucus/cli-base";
import { signalGroup, spawnWatched } from "@caucus/cli-base/process";

/** A daemon that the program has started may keep its output open for ever. */
const OUTPUT_WAIT_MS = 1_000;
/** Beyond this much output, a pause follows each chunk, so that a flood can't keep the node busy. */
const UNPAUSED_BYTES_MAX = 2 ** 20;
const PAUSE_MS = 10;

interface RunLimits {
  readonly timeoutMs: number;
  /** So much of the end of the output is kept. */
  readonly outputBytesMax: number;
  readonly signal: AbortSignal;
}

export interface WatchedRun {
  readonly end:
    | { readonly kind: "exit"; readonly code: number | null; readonly signal: string | null }
    | { readonly kind: "timeout" }
    | { readonly kind: "error"; readonly error: NodeJS.ErrnoException };
  readonly output: Buffer;
  readonly writtenBytes: number;
  /** Resolves once the program is gone. One that waits for a disk outlasts even SIGKILL. */
  readonly gone: Promise<unknown>;
}

/** An aborted signal ends it with an `error`. Rejects only if the system refuses the arguments. */
export async function runWatched(
  argv: readonly string[],
  environment: Environment,
  { outputBytesMax, signal, timeoutMs }: RunLimits,
): Promise<WatchedRun> {
  const { program, watchdog } = spawnWatched(argv, environment, ["ignore", "pipe", "pipe"], true);
  const pipes = [program.stdout, program.stderr];
  let [output, writtenBytes] = [Buffer.alloc(0), 0];
  for (const pipe of pipes) {
    pipe?.on("data", (bytes: Buffer) => {
      output = Buffer.concat([output, bytes.subarray(-outputBytesMax)]).subarray(-outputBytesMax);
      writtenBytes += bytes.length;
      if (writtenBytes <= UNPAUSED_BYTES_MAX) return;
      pipe.pause();
      setTimeout(() => pipe.resume(), PAUSE_MS);
    });
  }
  const gone = Promise.allSettled([program, watchdog].map((each) => each && once(each, "close")));
  const timer = new AbortController();
  const end = await Promise.race<WatchedRun["end"]>([
    sleep(timeoutMs, { kind: "timeout" } as const, timer),
    once(program, "exit", { signal }).then(
      ([code, name]) => ({ kind: "exit", code, signal: name }),
      (error: Error) => ({ kind: "error", error }),
    ),
  ]);
  timer.abort();
  if (program.pid !== undefined) signalGroup(program.pid, "SIGKILL");
  // The watchdog then kills the job's other groups. Looking for them here would block the node.
  watchdog?.stdin?.end();
  watchdog?.ref();
  await Promise.race([gone, sleep(OUTPUT_WAIT_MS, undefined, { ref: false })]);
  for (const pipe of pipes) pipe?.destroy();
  return { end, output, writtenBytes, gone };
}
