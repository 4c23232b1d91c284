import type { KeyRange, KeyValues, KeyWatch } from "@caucus/node";

/**
 * Resolves as soon as a key of the range has changed after `revision`, which may be long ago, and at
 * the latest after `waitMs`. Then read it: this does not say what has changed. Aborting `signal`, as
 * when the client has gone, ends the wait early.
 * @throws CaucusError like {@link KeyValues.watch}
 */
export function waitForChange(
  keyValues: Pick<KeyValues, "watch">,
  range: KeyRange,
  { revision, signal, waitMs }: WaitOptions,
): Promise<void> {
  return new Promise((resolve) => {
    const finish = (): void => {
      clearTimeout(timer);
      signal.removeEventListener("abort", stop);
      resolve();
    };
    const watch = keyValues.watch(
      { range, revision: revision + 1, records: false },
      {
        tell({ kind }) {
          if (kind !== "events") return "ready";
          // A sink must not close its watch while it is told something.
          setImmediate(stop);
          return "full";
        },
        // If the history no longer reaches back to `revision`, the key may have changed.
        end: finish,
      },
    );
    const stop = (): void => {
      watch.close();
      finish();
    };
    const timer = setTimeout(stop, waitMs);
    signal.addEventListener("abort", stop);
    if (signal.aborted) stop();
  });
}

/** Whether a key of the range may have changed after the revision `after`, and up to `until`. */
export async function hasChanged(
  keyValues: Pick<KeyValues, "watch">,
  range: KeyRange,
  { after, until }: { readonly after: number; readonly until: number },
): Promise<boolean> {
  if (after === until) return false;
  let watch: KeyWatch | undefined;
  return await new Promise<boolean>((resolve) => {
    watch = keyValues.watch(
      { range, revision: after + 1, records: false },
      {
        tell(message) {
          resolve(message.kind !== "mark" || message.revision < until);
          return "full";
        },
        end: () => resolve(true),
      },
    );
    watch.mark();
  }).finally(() => watch?.close());
}

export interface WaitOptions {
  readonly revision: number;
  readonly waitMs: number;
  readonly signal: AbortSignal;
}
