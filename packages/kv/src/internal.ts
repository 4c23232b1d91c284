/** What other packages of Caucus need from this one. It is not offered, and may change. */
export { readClientAddress } from "./core/client-addresses.ts";
export { INTERVAL_MS_MIN, TIME_MS_MAX } from "./core/registry/validate-registry.ts";
