/** What loads a cluster: the calls of its clients, and the sizes of its keys. */

export const TRAFFIC_MEASURES = ["calls", "received", "sent", "time", "errors", "watches"] as const;
export type TrafficMeasure = (typeof TRAFFIC_MEASURES)[number];

/** `received` and `sent` are bytes, and `time` is in ms. In a report, all but `watches` are per second. */
export type TrafficRow = Record<TrafficMeasure, number> & { readonly name: string };

export const TRAFFIC_DEPTH_MAX = 3;
export const TRAFFIC_ROWS_MAX = 100;

export interface TrafficQuery {
  readonly depth: number;
  readonly sort: TrafficMeasure;
}

/** The heaviest rows of one member. */
export interface TrafficReport {
  readonly total: TrafficRow;
  readonly callers: readonly TrafficRow[];
  readonly prefixes: readonly TrafficRow[];
}

export interface UsageQuery {
  readonly prefix: string;
  readonly depth: number;
  readonly limit: number;
}

export interface UsageRow {
  readonly prefix: string;
  keys: number;
  bytes: number;
  versions: number;
  historyBytes: number;
}

export interface KeyUsage {
  readonly total: UsageRow;
  /** The largest ones, by their bytes and history together. */
  readonly prefixes: readonly UsageRow[];
}
