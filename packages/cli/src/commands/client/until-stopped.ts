import { CaucusError } from "@caucus/base";
import { type CommandContext, EXIT_CODES } from "@caucus/cli-base";

/** The options of a call of the client that lasts until the user ends it. */
export interface Lasting {
  readonly signal: AbortSignal;
  readonly onInterrupted: (error: CaucusError) => void;
}

/** Reports about failing nodes come at most this often. */
const REPORT_EVERY_MS = 5_000;

/** Runs `work` until it ends, or a signal asks the process to stop. */
export async function untilStopped(
  context: CommandContext,
  work: (options: Lasting) => Promise<unknown>,
): Promise<"ok"> {
  // Load on demand: most commands of `caucus kv` end by themselves.
  const { watchStopSignals } = await import("@caucus/cli-base/process");
  const stopping = new AbortController();
  const stop = watchStopSignals({ again: () => process.exit(EXIT_CODES.interrupted.code) });
  void stop.requested.then(() => stopping.abort());
  try {
    await work({ signal: stopping.signal, onInterrupted: reporter(context) });
  } catch (thrown) {
    if (CaucusError.from(thrown).code !== "aborted") throw thrown;
  } finally {
    stop.dispose();
  }
  return "ok";
}

export function reporter({ stderr }: CommandContext): Lasting["onInterrupted"] {
  let quietUntilMs = 0;
  return ({ message }) => {
    if (performance.now() < quietUntilMs) return;
    quietUntilMs = performance.now() + REPORT_EVERY_MS;
    stderr.write(`caucus: ${message}; trying again\n`);
  };
}

/** Rejects with the reason of the signal. */
export function aborted(signal: AbortSignal): Promise<never> {
  return new Promise((_, reject) => {
    signal.throwIfAborted();
    signal.addEventListener("abort", () => reject(signal.reason));
  });
}
