/** The changes of keys as a program sees them: one by one, with values of its own type. */
import { CaucusError } from "@caucus/base";
import type { EventAnswer } from "../answers/state-answers.ts";
import { checkFields } from "../call-options.ts";
import { checkNumber } from "../client-config.ts";
import type { RequestLoop } from "../requests/request-loop.ts";
import { Scope } from "../requests/scope.ts";
import { type LastingOptions, latestRevision } from "../requests/subscription.ts";
import { followRevisions } from "./follow-revisions.ts";
import type { KeySelection } from "./reads.ts";
import { type Decoded, decodeRecord, type ValueFormat } from "./value-format.ts";

export interface WatchOptions extends LastingOptions {
  /** The first revision whose changes are wanted. Default and maximum: the one after `start`. */
  readonly from?: number | undefined;
  /** The loop ends after this revision. Default: never. */
  readonly until?: number | undefined;
  /** Leaves out the other changes. Default: all. */
  readonly only?: "puts" | "deletes" | undefined;
  /** Whether changes tell what the key had before. Default false. */
  readonly previous?: boolean;
}

type WatchedRecord<Value> = Decoded<NonNullable<EventAnswer["record"]>, Value>;

/** `expired` and `revoked` are deletions by the end of a lease. */
export type Change<Value = string> = Pick<EventAnswer, "key" | "keyEncoding"> & {
  readonly revision: number;
  /** Whether this completes its revision. If so, a later watch can go on from the next one. */
  readonly isLast: boolean;
  /** Undefined if nobody asked, the key did not exist, or that is no longer kept. */
  readonly previous: WatchedRecord<Value> | undefined;
  /** Present if `previous` was asked for and the key existed, but that record is no longer kept. */
  readonly previousCompacted?: true;
  /** Present beside `previousCompacted` if that record is kept, but this client may not see old values. */
  readonly previousWithheld?: true;
} & (
    | ({ readonly type: "put" } & WatchedRecord<Value>)
    | { readonly type: "delete" | "expired" | "revoked"; readonly value?: undefined }
  );

/**
 * For one `for await`. It throws CaucusError `compacted` with the `oldestRevision` if the next
 * changes are no longer kept, and `wrong_cluster` if the cluster was replaced.
 */
export interface Watch<Value = string> extends AsyncIterable<Change<Value>>, AsyncDisposable {
  /** The revision that counts as "now". Whatever is written after this has resolved is reported. */
  readonly start: Promise<number>;
  /** Ends the loop without an error, as `break` does. */
  close(): void;
}

export function openWatch<Out>(
  loop: RequestLoop,
  format: ValueFormat<never, Out>,
  keys: KeySelection,
  options: WatchOptions,
): Watch<Out> {
  const { from, only, previous, until = Number.MAX_SAFE_INTEGER } = options;
  checkNumber("from", from ?? 1, {});
  checkNumber("until", until, {});
  if (typeof keys !== "object" || Object.values(keys ?? {}).every((text) => text === undefined)) {
    throw new CaucusError("invalid_argument", "a watch needs a prefix, a key or a range");
  }
  checkFields("the keys of watch", keys, { names: ["key", "prefix", "from", "to"] }, "immediate");
  const scope = new Scope(options.signal);
  const { signal } = scope;
  const start = latestRevision(loop, { ...options, signal });
  // The loop reports a failure, if there ever is a loop.
  start.catch(() => scope.detach());
  let isClosed = false;
  const close = (): void => {
    isClosed = true;
    scope.end();
  };

  async function* changes(): AsyncGenerator<Change<Out>> {
    try {
      const fields = { ...keys, only, prev_kv: previous };
      const revisions = followRevisions(loop, fields, { ...options, signal, latest: await start });
      for await (const { events, revision } of revisions) {
        for (const event of revision > until ? [] : events) {
          signal.throwIfAborted();
          yield await changeOf(format, event, revision, event === events.at(-1));
        }
        if (revision >= until) return;
      }
    } catch (thrown) {
      if (!isClosed) throw thrown;
    } finally {
      close();
    }
  }

  const iterator = changes();
  return {
    start,
    close,
    [Symbol.asyncIterator]: () => iterator,
    [Symbol.asyncDispose]: async () => close(),
  };
}

async function changeOf<Out>(
  format: ValueFormat<never, Out>,
  event: EventAnswer,
  revision: number,
  isLast: boolean,
): Promise<Change<Out>> {
  const { key, keyEncoding, type } = event;
  const record = event.record && (await decodeRecord(format, key, event.record));
  const previous = event.previous && (await decodeRecord(format, key, event.previous));
  const withheld = event.previousWithheld === true ? { previousWithheld: true } : {};
  const lost = event.previousCompacted === true ? { previousCompacted: true, ...withheld } : {};
  return { type, key, keyEncoding, revision, isLast, ...record, previous, ...lost } as Change<Out>;
}
