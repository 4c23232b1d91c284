/** What other packages of Caucus need from this one. It is not offered, and may change. */

export { newerContentOf } from "@caucus/kv";
export type { AclRights } from "@caucus/kv/internal";
export { checksProblem, INTERVAL_MS_MIN, nodeChecksMax, TIME_MS_MAX } from "@caucus/kv/internal";
export { nodeProblem } from "@caucus/kv/registry";
export { isImplicit, isOwnApi, MEMBERS } from "./core/announced.ts";
export { nodeNameOf } from "./core/definitions.ts";
export { aclIn, mayReadGossiper, probingNodeOf } from "./core/grants.ts";
export { listedService } from "./core/listed-services.ts";
export { hostIn, placeOf } from "./core/places.ts";
export { factsOf, metaOfFacts } from "./core/presence/fleet-agents.ts";
export { FLEET_RENEW_EVERY_MS } from "./core/presence/presences.ts";
export { entriesOfName, registeredName } from "./core/servers-alias.ts";
export type { AttachedCheck } from "./driver/attached-checks.ts";
export { decodeSharedPage, encodeSharedPage, packRows, unpacked } from "./member/packed-pages.ts";
export { SharedFeed, type SharedPage } from "./member/shared-feed.ts";
export { type NodeWithoutGossip, startRegistryOf } from "./start-registry.ts";
