/** What blocking queries on the registry and on keys have in common. */

import type { ReadOptions } from "@caucus/node";
import { ELECTION_WAIT_MS } from "@caucus/server";
import { sightOf } from "./acl-checks.ts";
import { WAIT_MS_MAX } from "./query.ts";
import { readOptionsOf } from "./reading.ts";
import type { ConsulCall } from "./routes.ts";

/** Longer than any wait with its random part. */
export const BEYOND_WAIT_MS: number = 1.1 * WAIT_MS_MAX;

/** Runs a read of keys or sessions, which fails once its member has had no leader for too long (H155). */
export function whileLed<Result>(
  { reply, waits }: ConsulCall,
  options: ReadOptions,
  read: (options: ReadOptions) => Promise<Result>,
): Promise<Result> {
  const { consistency = "linearizable", maxStaleMs } = options;
  const need = { consistency, maxStaleMs, leaderlessMsMax: ELECTION_WAIT_MS };
  return waits.whileLed(reply, need, () => read(options));
}

/** Waits as a query on keys or sessions asks. Resolves with whether `wait` has ended by itself, or by new rights. */
export function waitAsAsked(
  call: ConsulCall,
  wait: (signal: AbortSignal) => Promise<void>,
  isFiltered: boolean,
): Promise<boolean> {
  const { consistency = "linearizable", maxStaleMs } = readOptionsOf(call);
  const { waitMs } = call.query.blocking();
  const sight = isFiltered ? sightOf(call) : undefined;
  const rules = { consistency, maxStaleMs, leaderlessMsMax: ELECTION_WAIT_MS, waitMs, sight };
  return call.waits.run(call.reply, rules, wait);
}
