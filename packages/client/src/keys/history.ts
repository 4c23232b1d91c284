import type { Partially } from "@caucus/base";
import {
  type CompactionReceipt,
  type DatedRevision,
  type Retention,
  type RevisionChanges,
  readChangesAnswer,
  readCompactionReceipt,
  readDatedRevision,
  readRetention,
} from "../answers/state-answers.ts";
import type { CallOptions } from "../client-config.ts";
import { type RequestLoop, stateRequest } from "../requests/request-loop.ts";

/** Omitted fields keep their values, and 0 means no limit. */
export type RetentionChange = Partially<Pick<Retention, "ageMaxMs" | "bytesMax" | "revisionsMax">>;

export interface ChangesOptions extends CallOptions {
  /** The first revision. Default: the oldest one that is kept. */
  readonly from?: number | undefined;
  /** The last revision. Default: the latest one. */
  readonly until?: number | undefined;
}

/** The past, and how much of it the cluster keeps. */
export interface HistoryCalls {
  /** When these keys were changed, and by whom, oldest first. A text is a prefix. The timeout is for each page. */
  changes(
    keys: string | { readonly key: string },
    options?: ChangesOptions,
  ): AsyncIterable<RevisionChanges>;
  /**
   * The revision that was the latest one then. Fails with `compacted` for a time before the dated history.
   * With `{ from }`, it is the first revision from that one on that has a date.
   */
  revisionAt(
    time: Date | number | { readonly from: number },
    options?: CallOptions,
  ): Promise<DatedRevision>;
  /** The limits, and which revisions can be read now. */
  retention(options?: CallOptions): Promise<Retention>;
  setRetention(change: RetentionChange, options?: CallOptions): Promise<Retention>;
  /** Makes all revisions before this one unreadable, and frees their space. */
  compact(revision: number, options?: CallOptions): Promise<CompactionReceipt>;
}

export function historyOf(loop: RequestLoop): HistoryCalls {
  return {
    async *changes(keys, { from, until, ...call } = {}) {
      const selection = typeof keys === "string" ? { prefix: keys } : keys;
      let query = { ...selection, revision: from?.toString(), until };
      do {
        const page = await loop.run(
          stateRequest("read", "GET /api/changes", readChangesAnswer, { query }),
          call,
        );
        yield* page.revisions;
        query = { ...selection, revision: page.next, until: page.until };
      } while (query.revision !== undefined);
    },
    revisionAt(time, call) {
      const query =
        typeof time === "object" && "from" in time
          ? { time_ms: "0", from: `${time.from}` }
          : { time_ms: `${Number(time)}` };
      return loop.run(
        stateRequest("read", "GET /api/revision", readDatedRevision, { query }),
        call,
      );
    },
    retention: (call) =>
      loop.run(stateRequest("read", "GET /api/kv/retention", readRetention), call),
    setRetention({ ageMaxMs, bytesMax, revisionsMax }, call) {
      const body = { age_max_ms: ageMaxMs, bytes_max: bytesMax, revisions_max: revisionsMax };
      return loop.run(
        stateRequest("write", "PUT /api/kv/retention", readRetention, { body }),
        call,
      );
    },
    compact(revision, call) {
      const body = { revision };
      return loop.run(
        stateRequest("write", "POST /api/kv/compact", readCompactionReceipt, { body }),
        call,
      );
    },
  };
}
