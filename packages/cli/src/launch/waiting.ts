import { setTimeout } from "node:timers/promises";
import { CaucusError, OptionProblems } from "@caucus/base";
import type { Client } from "@caucus/client";

/** Taken now, because a test may fake the timers later. No test fakes `process.uptime`. */
const sleep: typeof setTimeout = setTimeout;
const POLL_MS = 25;
export const WAIT_TIMEOUT_MS = 60_000;

export interface WaitOptions {
  /** Default 60,000. */
  readonly timeoutMs?: number | undefined;
  readonly signal?: AbortSignal | undefined;
}

/**
 * Calls `look` until it returns something else than a text, which says what is missing.
 * @throws CaucusError `timeout` with the last text, or the reason of the signal
 */
export async function waitFor<Found>(
  what: string,
  look: () => Promise<Found | string>,
  { signal, timeoutMs = WAIT_TIMEOUT_MS }: WaitOptions = {},
): Promise<Found> {
  for (const endSeconds = process.uptime() + timeoutMs / 1_000; ; await sleep(POLL_MS)) {
    signal?.throwIfAborted();
    const found = await look();
    if (typeof found !== "string") return found;
    if (Number.isNaN(endSeconds)) waitProblems({ timeoutMs }).refuse();
    if (!(process.uptime() < endSeconds))
      throw new CaucusError("timeout", `${what} within ${timeoutMs} ms: ${found}`);
  }
}

/** Begins the list of problems of `startNode` or `startCluster`. */
export function waitProblems(options: WaitOptions): OptionProblems {
  const problems = new OptionProblems();
  const { signal, timeoutMs = 0 } = options ?? {};
  if (typeof options !== "object" || options === null)
    problems.add("the options", options, "an object");
  if (!(timeoutMs >= 0)) problems.add("timeoutMs", timeoutMs, "a number of at least 0");
  if (signal && typeof signal.throwIfAborted !== "function")
    problems.add("signal", signal, "an AbortSignal");
  return problems;
}

export async function waitForStarts<Node>(
  what: string,
  starts: readonly Promise<Node>[],
  waiting: WaitOptions,
): Promise<Node[]> {
  let missing: string | undefined = "not all nodes listen yet";
  void Promise.allSettled(starts).then(() => {
    missing = undefined;
  });
  await waitFor(what, async () => missing, waiting);
  return await Promise.all(starts);
}

/** Undefined if all are ready. */
export async function whyNotReady(
  client: Client,
  endpoints: readonly string[],
): Promise<string | undefined> {
  const asked = endpoints.map((endpoint) =>
    client.health(endpoint, { timeoutMs: 1_000 }).then(
      ({ ready, reasons }) => (ready ? [] : reasons.join("; ") || `${endpoint} is not ready`),
      (thrown: unknown) => CaucusError.from(thrown).message,
    ),
  );
  return (await Promise.all(asked)).flat().join("; ") || undefined;
}

/** An agent's `/readyz` does not depend on the members, so only a request shows whether it reaches one. */
export function whyNotForwarding(client: Client): Promise<string | undefined> {
  return client.get("caucus-ready", { timeoutMs: 1_000 }).then(
    () => undefined,
    (thrown: unknown) => {
      const { code, message } = CaucusError.from(thrown);
      // An agent leaves credentials to the members, so a refusal is a member's answer too.
      return code === "unauthenticated" || code === "permission_denied" ? undefined : message;
    },
  );
}
