import { isatty } from "node:tty";
import { assertNever } from "@caucus/base";

/** Tells a running command when to stop. */
export interface StopSignal {
  /** Settles with the reason: the name of the signal, or "parent". */
  readonly requested: Promise<string>;
  /** Stops watching, and removes the handlers that this added to the process. */
  dispose(): void;
}

export interface StopSignalOptions {
  /**
   * How to notice that the parent process has ended, which counts as a request to stop. Use `stdin`
   * if the parent holds the other end of standard input, else `ppid`. Default: don't watch it.
   */
  readonly parent?: "stdin" | "ppid" | undefined;
  /** Called for each further signal that comes more than half a second after the first request. */
  readonly again: () => void;
  /** Whether SIGHUP asks for a reload. It then stops the process only if its terminal is really gone. */
  readonly reloads?: boolean;
}

/**
 * Ctrl+C reaches every process of a terminal, and npm forwards it once more. A second signal within
 * this time counts as the same request.
 */
export const SAME_REQUEST_MS = 500;

const SIGNALS = ["SIGINT", "SIGTERM"] as const;

/**
 * SIGHUP means that the terminal is gone. nohup makes a process ignore the signal, but Node.js
 * undoes that at startup. With nohup, no standard stream is a terminal, so SIGHUP counts only if
 * one of them is.
 */
export function hasTerminal(): boolean {
  return [0, 1, 2].some((descriptor) => isatty(descriptor));
}

/**
 * Watches for SIGINT and SIGTERM. Also watches for SIGHUP if the process was started on a terminal,
 * and for the end of the parent process if `parent` is set.
 */
export function watchStopSignals(options: StopSignalOptions): StopSignal {
  const { promise, resolve } = withResolver();
  let firstMs: number | undefined;
  const onSignal = (signal: string): void => {
    if (firstMs === undefined) {
      firstMs = performance.now();
      resolve(signal);
    } else if (performance.now() - firstMs > SAME_REQUEST_MS) {
      options.again();
    }
  };
  const isAttached = hasTerminal();
  const onHangUp = (signal: string): void => {
    if (isAttached && !(options.reloads === true && hasTerminal())) onSignal(signal);
  };
  const onEnd = (): void => {
    // "end" and "close" both fire. Neither counts as a second request, which would force the exit.
    if (firstMs === undefined) onSignal("parent");
  };
  for (const signal of SIGNALS) process.on(signal, onSignal);
  process.on("SIGHUP", onHangUp);
  const forgetParent = watchParent(options.parent, onEnd);
  return {
    requested: promise,
    dispose(): void {
      for (const signal of SIGNALS) process.off(signal, onSignal);
      process.off("SIGHUP", onHangUp);
      forgetParent();
    },
  };
}

const PARENT_POLL_MS = 250;

function watchParent(how: StopSignalOptions["parent"], onEnd: () => void): () => void {
  switch (how) {
    case undefined:
      return () => {};
    case "stdin": {
      const { stdin } = process;
      stdin.on("end", onEnd).on("close", onEnd).on("error", onEnd).resume();
      return () => void stdin.off("end", onEnd).off("close", onEnd).off("error", onEnd).pause();
    }
    case "ppid": {
      const { ppid } = process;
      const poll = setInterval(() => {
        if (process.ppid !== ppid) onEnd();
      }, PARENT_POLL_MS);
      return () => clearInterval(poll);
    }
    default:
      return assertNever(how);
  }
}

function withResolver(): { promise: Promise<string>; resolve: (reason: string) => void } {
  let resolve: (reason: string) => void = () => {};
  const promise = new Promise<string>((settle) => {
    resolve = settle;
  });
  return { promise, resolve };
}
