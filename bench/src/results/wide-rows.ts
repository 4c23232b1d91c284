/** The rows of the wide benchmark, as the manual names them. */
import { type Results, ratioOf, rowsOf } from "./results.ts";

const FEATURE_NAMES: Readonly<Record<string, string>> = {
  keys: "single keys",
  secured: "single keys, with TLS and a token",
  ranges: "ranges",
  "secured-ranges": "ranges, with TLS and a token",
  "50k": "a range of 50,000 keys",
  transactions: "transactions",
  watches: "watches",
  leases: "leases and sessions",
  locks: "locks",
  instances: "service instances",
  discovery: "service discovery",
  store: "the whole store",
};

/** The other steps keep their names. */
const STEP_NAMES: Readonly<Record<string, string>> = {
  "get-and-swap": "get, then compare and swap",
  "list-first": "list, for the first time",
  "list-again": "list again",
  "list-beside-writer": "list while a client writes",
  "count-beside-writer": "count while a client writes",
  "one-page": "many lists of one page",
  names: "list the keys only",
  folders: "list the folders",
  export: "read all in one call",
  "list-past": "list at a past revision",
  "delete-range": "delete the range",
  "count-past": "count at a past revision",
  "list-deleted": "list after the deletion",
  "txn-range": "with a range",
  "txn-puts": "with puts",
  "txn-mixed": "some with a range, some with puts",
  "txn-range-and-puts": "with a range and puts",
  "watch-fan-out": "many of one key",
  "watch-prefix-previous": "many of one prefix, with previous values",
  "watch-many-keys": "each of another key",
  "watch-past": "many that begin in the past",
  "watch-replay": "one that replays the history",
  "blocking-key": "blocking queries of one key",
  "grant-and-revoke": "grant and revoke",
  "revoke-with-keys": "revoke one with many keys",
  lock: "lock and unlock",
  heartbeat: "pass a TTL check",
  health: "list the healthy instances",
  catalog: "list the services",
  "dns-a": "DNS, A records",
  "dns-srv": "DNS, SRV records",
  "blocking-service": "blocking queries of one service",
  "fail-until-dns": "from a failed check until DNS drops its instance",
  hash: "hash it",
  backup: "back it up",
  compact: "compact it",
};

export interface WideRatio {
  readonly step: string;
  readonly peer: "etcd" | "Consul";
  readonly isSmall: boolean;
  readonly ratio: number;
}

/** By the name of the feature. Every row that was measured is there. */
export function wideRatios(results: Results): Map<string, WideRatio[]> {
  const features = new Map(Object.values(FEATURE_NAMES).map((name) => [name, [] as WideRatio[]]));
  for (const [row, runs] of Object.entries(rowsOf(results, "wide"))) {
    const [feature = "", step = "", size, way] = row.split(" ");
    const name = FEATURE_NAMES[feature] ?? feature;
    const ratio: WideRatio = {
      step: STEP_NAMES[step] ?? step,
      peer: way === "grpc" ? "etcd" : "Consul",
      isSmall: size === "small",
      ratio: ratioOf(runs),
    };
    features.set(name, [...(features.get(name) ?? []), ratio]);
  }
  return features;
}
