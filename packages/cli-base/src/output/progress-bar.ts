import type { TextSink } from "./console-logger.ts";

export interface ProgressBar {
  /** Shows how much of `total` is done, in any unit, followed by `text`. Without a total, only `text`. */
  update(done: number, total: number | undefined, text: string): void;
  /** Removes the bar. */
  end(): void;
}

export interface ProgressBarOptions {
  readonly sink: TextSink;
  /** Monotonic clock in milliseconds. Default: `performance.now`. */
  readonly nowMs?: () => number;
}

/** Faster operations show no bar. */
const SHOWN_AFTER_MS = 1_000;
const WIDTH = 24;

function barText(done: number, total: number): string {
  const share = total <= 0 ? 0 : Math.min(1, Math.max(0, done / total));
  const filled = Math.round(share * WIDTH);
  return `[${"#".repeat(filled)}${"-".repeat(WIDTH - filled)}] ${Math.floor(share * 100)} %`;
}

/** Passes bytes on, and shows how many have passed. `total` is undefined if nobody knows it. */
export async function* withProgress(
  source: AsyncIterable<Uint8Array>,
  bar: ProgressBar,
  verb: string,
  total?: number,
): AsyncGenerator<Uint8Array> {
  let done = 0;
  try {
    for await (const bytes of source) {
      done += bytes.length;
      bar.update(done, total, `${verb} ${(done / 2 ** 20).toFixed(1)} MiB`);
      yield bytes;
    }
  } finally {
    bar.end();
  }
}

/**
 * A progress bar for operations that take longer than a second. Prints nothing unless `sink` is a
 * terminal.
 */
export function createProgressBar({
  nowMs = () => performance.now(),
  sink,
}: ProgressBarOptions): ProgressBar {
  const startMs = nowMs();
  let shown = "";
  return {
    update(done, total, text): void {
      if (sink.isTTY !== true || nowMs() - startMs < SHOWN_AFTER_MS) return;
      const next = total === undefined ? text : `${barText(done, total)} ${text}`;
      if (next === shown) return;
      shown = next;
      sink.write(`\r${next}\u001b[K`);
    },
    end(): void {
      if (shown !== "") sink.write("\r\u001b[K");
      shown = "";
    },
  };
}
