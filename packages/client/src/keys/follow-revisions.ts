import type { SocketWatchBody } from "@caucus/api";
import { CaucusError } from "@caucus/base";
import { fieldOf, number } from "../answers/json.ts";
import { type EventAnswer, readEventsAnswer } from "../answers/state-answers.ts";
import type { RequestLoop } from "../requests/request-loop.ts";
import { latestRevision, Retries, type RetryOptions, subscribe } from "../requests/subscription.ts";

export interface FollowOptions extends RetryOptions {
  /** The revision of a linearizable answer that the caller has just got. */
  readonly latest: number;
  /** The first revision that is wanted. Default: the one after `latest`. */
  readonly from?: number | undefined;
}

/** All events of one revision. Without any, it says that nothing has happened up to `revision`. */
export interface Progress {
  readonly revision: number;
  readonly events: readonly EventAnswer[];
  /** False while it is catching up with what happened before it connected. */
  readonly isCurrent: boolean;
}

/**
 * Yields each revision once, whole and in order, from one node after another. It reads no faster than
 * its caller.
 * @throws CaucusError `compacted`, `future_revision`, `wrong_cluster`, or that of the signal
 */
export async function* followRevisions(
  loop: RequestLoop,
  fields: Omit<SocketWatchBody, "id" | "kind" | "revision">,
  options: FollowOptions,
): AsyncGenerator<Progress, never> {
  let next = options.from ?? options.latest + 1;
  let known: number | undefined = options.latest;
  if (next > known + 1) throw tooEarly(next, known);
  const retries = new Retries(loop, options);
  for (;;) {
    try {
      const latest: number = known ?? (await latestRevision(loop, options));
      known = undefined;
      const watch = { ...fields, kind: "watch", revision: next } as const;
      let events: EventAnswer[] = [];
      for await (const message of subscribe(loop, watch, loop.config.silenceMs, options)) {
        const kind = fieldOf(message, "kind");
        if (kind === "compacted") throw compacted(next, message);
        if (kind !== "events" && kind !== "mark") continue;
        retries.succeeded();
        const part = kind === "events" ? readEventsAnswer(message, "") : undefined;
        if (part !== undefined) events = events.concat(part.events);
        // A mark can come between two parts of a revision.
        if (part === undefined ? events.length > 0 : part.more) continue;
        const revision = number(fieldOf(message, "revision"), "revision");
        yield { revision, events, isCurrent: revision >= latest };
        next = revision + 1;
        events = [];
      }
    } catch (thrown) {
      retries.failed(thrown);
    }
    await retries.pause();
  }
}

/** A node would wait. But such a position comes from another cluster, or from before a restore. */
function tooEarly(wanted: number, latest: number): CaucusError {
  const message = `from must be at most the next revision, ${latest + 1}, not ${wanted}; was the cluster replaced or restored?`;
  return new CaucusError("future_revision", message);
}

function compacted(wanted: number, message: unknown): CaucusError {
  const oldestRevision = number(fieldOf(message, "oldest_revision"), "oldest_revision");
  const reason = fieldOf(message, "reason");
  const text =
    typeof reason === "string"
      ? reason
      : `revision ${wanted} is compacted; the oldest one that can be read is ${oldestRevision}`;
  return new CaucusError("compacted", text, { oldestRevision });
}
