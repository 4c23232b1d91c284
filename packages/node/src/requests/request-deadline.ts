import type { Clock } from "@caucus/base";
import { CaucusError } from "@caucus/base";
import type { RequestContext } from "../api/request-context.ts";
import type { WriteOptions } from "../api/request-options.ts";
import type { LeaderRouting } from "../replica/leader-routing.ts";
import type { Deadlines } from "../runtime/deadlines.ts";

export const TIMEOUT_DEFAULT_MS = 5_000;
export const TIMEOUT_MAX_MS = 60_000;

/** A tenth of each timeout is reserved for sending the reply, but at most this long, in ms. */
const ANSWER_MARGIN_MAX_MS = 100;

/**
 * Minimum time left for another attempt, in ms. With less, the attempt would probably end with
 * outcome `unknown`. Without the attempt, the write is certainly not applied.
 */
export const FURTHER_ATTEMPT_MS_MIN = 100;

/** Delay before a refused attempt is repeated, in ms. {@link LeaderRouting} may end it earlier. */
const RETRY_MS = 50;

/**
 * The monotonic deadline of a request that arrived at `arrivedMs` and may take `timeoutMs`.
 * @throws CaucusError `invalid_argument`
 */
export function requestDeadline(arrivedMs: number, timeoutMs: number = TIMEOUT_DEFAULT_MS): number {
  if (!Number.isSafeInteger(timeoutMs) || timeoutMs < 1 || timeoutMs > TIMEOUT_MAX_MS) {
    throw new CaucusError(
      "invalid_argument",
      `timeoutMs must be an integer from 1 to ${TIMEOUT_MAX_MS}, not ${timeoutMs}`,
    );
  }
  return arrivedMs + timeoutMs - marginMs(timeoutMs);
}

/**
 * The one deadline of a step that begins at `startMs`: the end of its timeout or, if that comes first, of its
 * client's. The client's time also runs while the request waits in a throttle, or for its body.
 * @throws CaucusError `invalid_argument`
 */
export function deadlineOf(
  clock: Clock,
  context: RequestContext,
  startMs: number,
  timeoutMs: number = TIMEOUT_DEFAULT_MS,
): number {
  const [ownMs, leftMs] = [requestDeadline(startMs, timeoutMs), context.leftMs()];
  if (leftMs === Number.POSITIVE_INFINITY) return ownMs;
  return Math.min(ownMs, clock.monotonicMs() + leftMs - marginMs(timeoutMs));
}

/** The longest that a request of a server waits for the end of a deletion, in ms. */
const RESULT_WAIT_MS_MAX = 600_000;

/**
 * Until when the caller of a deletion, or a backup, waits for its end. Waiting can do no harm then, so only a
 * timeout that its client has named counts. The one in the options of a server is that server's own.
 */
export function resultDeadlineOf(
  clock: Clock,
  { context, timeoutMs }: Pick<WriteOptions, "context" | "timeoutMs">,
  deadlineMs: number,
): number {
  if (context === undefined && timeoutMs !== undefined) return deadlineMs;
  const leftMs = (context?.leftMs() ?? Number.POSITIVE_INFINITY) - ANSWER_MARGIN_MAX_MS;
  return Math.max(deadlineMs, clock.monotonicMs() + Math.min(leftMs, RESULT_WAIT_MS_MAX));
}

function marginMs(timeoutMs: number): number {
  return Math.min(ANSWER_MARGIN_MAX_MS, timeoutMs / 10);
}

/**
 * N51: refuses a request whose deadline has passed. Its client has given up and may have tried
 * another node.
 * @throws CaucusError `timeout` with outcome `not_applied`
 */
export function refuseLate(clock: Clock, deadlineMs: number): void {
  if (clock.monotonicMs() < deadlineMs) return;
  throw new CaucusError("timeout", TOO_LATE, { outcome: "not_applied" });
}

const TOO_LATE =
  "the request timed out before this node could start on it, because the node was paused or too busy, or the request was throttled or arrived slowly";

/** Waits for `work`, but fails at the deadline. The work itself goes on, since others may share it. */
export function byDeadline(
  deadlines: Deadlines,
  deadlineMs: number,
  work: Promise<void>,
  lateError: () => CaucusError,
): Promise<void> {
  return new Promise((resolve, reject) => {
    const late = deadlines.add(deadlineMs, () => reject(lateError()));
    work.finally(() => deadlines.drop(late)).then(resolve, reject);
  });
}

/**
 * Why a wait ended: it is time for another attempt, the deadline has passed, or the queue was full.
 */
export type WaitEnd = "retry" | "deadline" | "overloaded";

/** Waits until another attempt makes sense. Calls `done` once, but never during this call. */
export function waitForRetry(
  routing: LeaderRouting,
  deadlines: Deadlines,
  clock: Clock,
  deadlineMs: number,
  done: (end: WaitEnd) => void,
): void {
  const nowMs = clock.monotonicMs();
  // If there is no leader, wait until one is known. If there is one, the refusal was only
  // temporary, so try again soon.
  const untilMs =
    routing.route.kind === "none" ? deadlineMs : Math.min(nowMs + RETRY_MS, deadlineMs);
  // After a pause of this process, the deadline may have passed even if the wake-up comes first.
  const end = (): void => done(clock.monotonicMs() >= deadlineMs ? "deadline" : "retry");
  const woken = (): void => {
    deadlines.drop(deadline);
    end();
  };
  const deadline = deadlines.add(untilMs, () => {
    routing.cancel(woken);
    end();
  });
  if (!routing.wait(woken)) {
    deadlines.drop(deadline);
    deadlines.add(nowMs, () => done("overloaded"));
  }
}
