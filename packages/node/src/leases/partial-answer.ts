import type { LeaseTimes } from "../admin/admin-calls.ts";
import type { Deadline } from "../runtime/deadlines.ts";
import type { NodeContext } from "../runtime/node-context.ts";

/** How long a lease that is renewed waits for the others of its batch. */
const STRAGGLER_WAIT_MS = 50;

/**
 * N206: answers a batch of renewals without those that must wait or have failed.
 * @throws CaucusError if all have failed
 */
export function partialAnswer(
  { clock, deadlines }: Pick<NodeContext, "clock" | "deadlines">,
  renewals: readonly Promise<number>[],
): Promise<LeaseTimes> {
  return new Promise((resolve, reject) => {
    const ttlsMs = renewals.map(() => 0);
    const undecided = new Set(renewals.keys());
    const answer = (): void => resolve({ ttlsMs: [...ttlsMs], undecided: [...undecided] });
    let timeout: Deadline | undefined;
    const noted = renewals.map(async (renewal, position) => {
      ttlsMs[position] = await renewal;
      undecided.delete(position);
      timeout ??= deadlines.add(clock.monotonicMs() + STRAGGLER_WAIT_MS, answer);
    });
    void Promise.allSettled(noted).then(([first]) => {
      if (timeout !== undefined) deadlines.drop(timeout);
      if (timeout === undefined && first?.status === "rejected") reject(first.reason);
      else answer();
    });
  });
}
