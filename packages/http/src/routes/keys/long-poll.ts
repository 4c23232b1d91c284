import { type KeyRange, onKeys, type ReadOptions } from "@caucus/node";
import { type Server, waitForChange } from "@caucus/server";
import { invalid, quote, revisionOf } from "@caucus/server/http";
import type { FastifyReply } from "fastify";

/** Shorter than the idle timeout of a connection. */
const WAIT_MS_MAX = 60_000;

export interface Wait {
  readonly waitMs: number;
  /** Wait for a change after this one; undefined: after the latest one. */
  readonly revision: number | undefined;
}

interface WaitQuery {
  readonly wait?: string | undefined;
  readonly after_revision?: string | undefined;
  readonly revision?: string | undefined;
}

/** Parses `?wait=` and `?after_revision=`. Undefined: the read must not wait. */
export function waitOf({ after_revision, revision, wait }: WaitQuery): Wait | undefined {
  if (wait === undefined) {
    if (after_revision === undefined) return undefined;
    throw invalid("after_revision needs wait, such as wait=30s");
  }
  if (revision !== undefined) throw invalid("wait can't be combined with revision: the past stays");
  const [, digits, unit] = /^(\d{1,5})(ms|s)$/.exec(wait) ?? [];
  const waitMs = digits === undefined ? Number.NaN : Number(digits) * (unit === "s" ? 1_000 : 1);
  if (waitMs >= 1 && waitMs <= WAIT_MS_MAX) {
    return { waitMs, revision: revisionOf(after_revision, "after_revision") };
  }
  throw invalid(`wait must be a time from 1ms to 60s, such as 30s, not ${quote(wait)}`);
}

/** H46: waits as {@link waitForChange} does, for a read with these options. */
export async function longPoll(
  server: Server,
  reply: FastifyReply,
  range: KeyRange,
  rules: Wait & ReadOptions,
): Promise<void> {
  const { revision = 0, waitMs } = rules;
  const { caller } = reply.request;
  await server.waits.run(reply, rules, async (signal) => {
    await caller.require([onKeys("read", range)]);
    await waitForChange(caller.keyValues, range, { revision, waitMs, signal });
  });
}
