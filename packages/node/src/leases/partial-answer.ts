import type { LeaseTimes } from "../admin/admin-calls.ts";
import type { NodeContext } from "../runtime/node-context.ts";

/** How long a lease that is renewed waits for the others of its batch. */
const STRAGGLER_WAIT_MS = 50;

/**
 * N206: answers a batch of renewals without those that must wait or have failed.
 * @throws CaucusError if all have failed
 */
export async function partialAnswer(
  { clock, deadlines }: Pick<NodeContext, "clock" | "deadlines">,
  renewals: readonly Promise<number>[],
): Promise<LeaseTimes> {
  const ttlsMs = await withoutStragglers(renewals, (answer) => {
    const timeout = deadlines.add(clock.monotonicMs() + STRAGGLER_WAIT_MS, answer);
    return () => deadlines.drop(timeout);
  });
  const undecided = [...ttlsMs.keys()].filter((position) => ttlsMs[position] === undefined);
  return { ttlsMs: ttlsMs.map((ttlMs) => ttlMs ?? 0), undecided };
}

/**
 * The results of all renewals, or of those that end before a timeout; undefined for the others.
 * `startTimeout` is called with each result until it starts one, and returns the function that cancels it.
 * Rejects if all renewals have failed.
 */
export function withoutStragglers<Result>(
  renewals: readonly Promise<Result>[],
  startTimeout: (answer: () => void, result: Result) => (() => void) | undefined,
): Promise<readonly (Result | undefined)[]> {
  return new Promise((resolve, reject) => {
    const results = renewals.map((): Result | undefined => undefined);
    const answer = (): void => resolve([...results]);
    let cancel: (() => void) | undefined;
    const noted = renewals.map(async (renewal, position) => {
      const result = await renewal;
      results[position] = result;
      cancel ??= startTimeout(answer, result);
    });
    void Promise.allSettled(noted).then(([first]) => {
      cancel?.();
      if (first?.status === "rejected" && results.every((result) => result === undefined))
        reject(first.reason);
      else answer();
    });
  });
}
