export {
  type AclRights,
  type Check,
  type CheckStatus,
  encodeCommand,
  FEED_CURSOR,
  FEED_PAGE,
  FEED_START,
  foldCase,
  type Instance,
  newerContentOf,
  nodeProblem,
  REGISTRY_LIMITS,
  type Registration,
  type RegistryCommand,
  type RegistryEvent,
  type RegistryNode,
  STATE_LEVEL,
  undatedRows,
} from "@caucus/kv";
export { isImplicit, isOwnApi, MEMBERS } from "./core/announced.ts";
export type { Catalog, CatalogChange } from "./core/catalog.ts";
export { clipOutput, newCheck, newRegistration, nodeNameOf } from "./core/definitions.ts";
export { registrationOf } from "./core/given-instance.ts";
export { aclIn, mayReadGossiper, probingNodeOf } from "./core/grants.ts";
export { listedService } from "./core/listed-services.ts";
export { hostIn, placeOf } from "./core/places.ts";
export { factsOf, metaOfFacts } from "./core/presence/fleet-agents.ts";
export { FLEET_RENEW_EVERY_MS } from "./core/presence/presences.ts";
export type { Rumour } from "./core/presence/suspicions.ts";
export {
  argsProblem,
  checkTypeOf,
  SCRIPT,
  SCRIPT_INTERVAL_MS_MIN,
  withArgs,
} from "./core/script-checks.ts";
export { entriesOfName, registeredName } from "./core/servers-alias.ts";
export { addressOf, type ServiceEntry, type ServiceView, weightOf } from "./core/service-view.ts";
export { countStatuses } from "./core/status-counts.ts";
export type { AttachedCheck } from "./driver/attached-checks.ts";
export type { AgentLink, GrantsAnswer } from "./driver/known-users.ts";
export type {
  ClusterLink,
  FeedAnswer,
  FeedPosition,
  RegistryUser,
  Timers,
} from "./driver/ports.ts";
export type { Leadership } from "./driver/presence-keeper.ts";
export { Registry } from "./driver/registry.ts";
export type { RegistryWrites } from "./driver/registry-writes.ts";
export { indexOfTopic, type Topic } from "./driver/waiters.ts";
export { decodeSharedPage, encodeSharedPage, packRows, unpacked } from "./member/packed-pages.ts";
export { SharedFeed, type SharedPage } from "./member/shared-feed.ts";
export type { RunScript, ScriptResult } from "./probes/script-probe.ts";
export {
  type NodeWithoutGossip,
  type RegistryOptions,
  type RunningRegistry,
  startRegistry,
  startRegistryOf,
} from "./start-registry.ts";
