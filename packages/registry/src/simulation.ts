/** `@caucus/registry/simulation`: the registry of a node on ports of the caller's own. */
export type { Rumour } from "./core/presence/suspicions.ts";
export type { ClusterLink, Probe, Timers, Witness } from "./driver/ports.ts";
export type { Leadership } from "./driver/presence-keeper.ts";
export { Registry } from "./driver/registry.ts";
