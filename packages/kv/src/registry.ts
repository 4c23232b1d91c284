/** `@caucus/kv/registry`: the replicated part of the service registry, for the nodes' copies of it. */
export { readRole } from "./core/auth/auth-records.ts";
export { mergeRegistration, onService } from "./core/registry/instance-commands.ts";
export {
  FEED_CURSOR,
  FEED_PAGE,
  FEED_START,
  type FeedCursor,
  type FeedPage,
  readFeedPage,
} from "./core/registry/registry-feed.ts";
export {
  changesRegistry,
  decodeRegistryRow,
  isSame,
  type RegistryRow,
  readRegistryEvent,
  readRegistryHead,
  readRegistryNode,
} from "./core/registry/registry-records.ts";
export {
  nodeNameProblem,
  nodeProblem,
  registrationProblem,
} from "./core/registry/validate-registry.ts";
export type {
  CheckReport,
  MarkNode,
  RegistryCommand,
  RemoveNode,
  Subject,
} from "./model/registry-command.ts";
export {
  CHECK_STATUSES,
  type Check,
  type CheckDefinition,
  type CheckResult,
  type CheckStatus,
  type CheckType,
  EMPTY_REGISTRY,
  foldCase,
  hiddenAfterMs,
  type Instance,
  isNews,
  type NodeDefinition,
  type Pairs,
  REGISTRY_LIMITS,
  type Registration,
  type RegistryEvent,
  type RegistryHead,
  type RegistryNode,
  type ServiceName,
  worstOf,
} from "./model/registry-record.ts";
export { CHECK_DEFINITION, REGISTRATION } from "./wire/registry-codec.ts";
