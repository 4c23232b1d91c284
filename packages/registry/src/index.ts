export { encodeCommand } from "@caucus/kv";
export {
  type Check,
  type CheckResult,
  type CheckStatus,
  FEED_CURSOR,
  FEED_PAGE,
  FEED_START,
  foldCase,
  type Instance,
  type Pairs,
  REGISTRY_LIMITS,
  type Registration,
  type RegistryCommand,
  type RegistryEvent,
  type RegistryNode,
  registrationProblem,
  worstOf,
} from "@caucus/kv/registry";
export type { Catalog, CatalogChange } from "./core/catalog.ts";
export { clipOutput, newCheck, newRegistration } from "./core/definitions.ts";
export { type GivenInstance, registrationOf } from "./core/given-instance.ts";
export { addressOf, type ServiceEntry, type ServiceView, weightOf } from "./core/service-view.ts";
export { countStatuses } from "./core/status-counts.ts";
export type { AgentLink, GrantsAnswer } from "./driver/known-users.ts";
export type { FeedAnswer, FeedPosition, RegistryUser } from "./driver/ports.ts";
export type { Registry } from "./driver/registry.ts";
export type { RegistryWrites } from "./driver/registry-writes.ts";
export { indexOfTopic, type Topic } from "./driver/waiters.ts";
export { type RegistryOptions, type RunningRegistry, startRegistry } from "./start-registry.ts";
