/** Written by `npm run fix` from the schemas of @caucus/api: do not edit. */
import { boolean, listOf, number, objectOf, oneOf, type Read, text } from "./json.ts";

export interface TrafficView {
  /** A caller or a prefix; empty in the total. */
  readonly name: string;
  /** Per second. */
  readonly calls: number;
  /** Bytes of requests per second. */
  readonly received: number;
  /** Bytes of answers and events per second. */
  readonly sent: number;
  /** The durations of the calls, in ms per second. Waits and streams don't count. */
  readonly time: number;
  /** Calls per second that failed, or whose client left. A missing key is no error. */
  readonly errors: number;
  /** Open watches and blocking queries. */
  readonly watches: number;
}
export const readTrafficView: Read<TrafficView> = objectOf({
  name: ["name", text],
  calls: ["calls", number],
  received: ["received", number],
  sent: ["sent", number],
  time: ["time", number],
  errors: ["errors", number],
  watches: ["watches", number],
});

/** The traffic. */
export interface TopView {
  readonly total: TrafficView;
  readonly callers: readonly TrafficView[];
  readonly prefixes: readonly TrafficView[];
  /** Whether prefixes are left out: each takes `read` on all of it. */
  readonly isFiltered: boolean;
  /** The members whose calls are not included. */
  readonly missing: readonly {
    readonly id: number;
    readonly reason: "no answer";
  }[];
}
export const readTopView: Read<TopView> = objectOf({
  total: ["total", readTrafficView],
  callers: ["callers", listOf(readTrafficView)],
  prefixes: ["prefixes", listOf(readTrafficView)],
  isFiltered: ["is_filtered", boolean],
  missing: [
    "missing",
    listOf(
      objectOf({
        id: ["id", number],
        reason: ["reason", oneOf("no answer")],
      }),
    ),
  ],
});

export interface PrefixUsage {
  readonly prefix: string;
  readonly keys: number;
  /** Of the keys and their values, before compression. */
  readonly bytes: number;
  /** Replaced and deleted values that are still stored. */
  readonly versions: number;
  /** Of those versions. */
  readonly historyBytes: number;
}
export const readPrefixUsage: Read<PrefixUsage> = objectOf({
  prefix: ["prefix", text],
  keys: ["keys", number],
  bytes: ["bytes", number],
  versions: ["versions", number],
  historyBytes: ["history_bytes", number],
});

/** The largest prefixes. Each key counts in one; writes during the scan count in part. */
export interface UsageView {
  readonly total: PrefixUsage;
  readonly prefixes: readonly PrefixUsage[];
}
export const readUsageView: Read<UsageView> = objectOf({
  total: ["total", readPrefixUsage],
  prefixes: ["prefixes", listOf(readPrefixUsage)],
});

export interface ThrottleView {
  /** As `/api/top` names it. */
  readonly caller: string;
  /** At each member. 0 removes the throttle. */
  readonly callsPerSecond: number;
}
export const readThrottleView: Read<ThrottleView> = objectOf({
  caller: ["caller", text],
  callsPerSecond: ["calls_per_second", number],
});
