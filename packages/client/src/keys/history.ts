import type { Partially } from "@caucus/base";
import {
  type CompactionReceipt,
  type Retention,
  readCompactionReceipt,
  readRetention,
} from "../answers/state-answers.ts";
import type { CallOptions } from "../client-config.ts";
import { type RequestLoop, stateRequest } from "../requests/request-loop.ts";

/** Omitted fields keep their values, and 0 means no limit. */
export type RetentionChange = Partially<Pick<Retention, "ageMaxMs" | "bytesMax" | "revisionsMax">>;

/** How much of the past the cluster keeps. */
export interface HistoryCalls {
  /** The limits, and which revisions can be read now. */
  retention(options?: CallOptions): Promise<Retention>;
  setRetention(change: RetentionChange, options?: CallOptions): Promise<Retention>;
  /** Makes all revisions before this one unreadable, and frees their space. */
  compact(revision: number, options?: CallOptions): Promise<CompactionReceipt>;
}

export function historyOf(loop: RequestLoop): HistoryCalls {
  return {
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
