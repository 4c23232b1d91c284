/** What other packages of Caucus need from this one. It is not offered, and may change. */
export { readClientAddress } from "./core/client-addresses.ts";
export { type EventRecords, recordsOf } from "./core/history/event-records.ts";
export { KeyCounts } from "./core/keys/key-counts.ts";
export { INTERVAL_MS_MIN, TIME_MS_MAX } from "./core/registry/validate-registry.ts";
export type { Tally } from "./model/state-store.ts";
