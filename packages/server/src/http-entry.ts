/** What the adapters on Fastify, `@caucus/http` and `@caucus/consul`, share. */
export { prefers } from "./http/accept.ts";
export { ArrivingBody } from "./http/bodies/arriving-body.ts";
export { hasBody, limitBodies, SMALL_BODY_BYTES, wasHeldBack } from "./http/bodies/body-limits.ts";
export { acceptAnyBodyAsJson, acceptJsonBodies, readJsonBody } from "./http/bodies/json-body.ts";
export { acceptAnyBytes } from "./http/bodies/receive-body.ts";
export { backupsOf, sendBackup } from "./http/bodies/send-backup.ts";
export {
  fastifyErrorCode,
  type HttpErrorCode,
  statusOf,
  unsupportedEncoding,
} from "./http/error-to-status.ts";
export type { RouteReply, RouteRequest } from "./http/exchange.ts";
export {
  checkAddress,
  checkLabel,
  encodedValueBytes,
  firstAfter,
  integerOf,
  invalid,
  keyBytes,
  leaseId,
  lockBytes,
  nameType,
  oldKeyBytes,
  positiveInteger,
  quote,
  rangeOf,
  refuseBadEncoding,
  revisionOf,
  textBytes,
  valueBytes,
} from "./http/key-value-input.ts";
export { type KnownNode, knownNodes } from "./http/known-nodes.ts";
export { leaderLabel, raftStatus } from "./http/node-status.ts";
export {
  addErrorHook,
  noteFailure,
  type Problem,
  problemOf,
  problemOfThrown,
  sendProblem,
  sendThrown,
} from "./http/problem.ts";
export {
  hasCertificate,
  OF_REGISTRY,
  registryOf,
  sourceOf,
  userOf,
} from "./http/registry-access.ts";
export {
  isRead,
  limitResponses,
  MEMORY_WAIT_MS_MAX,
  maySend,
  repeaterOf,
  SMALL_RESPONSE_BYTES,
  sendLong,
  sendPieces,
  streamOf,
} from "./http/response-limits.ts";
export {
  BEARER_PROTOCOL,
  bearerOf,
  type HttpRoute,
  ON_KEY,
  ofNode,
  PLAIN,
  plain,
  type RelayedRoute,
} from "./http/route-options.ts";
export { traceFields } from "./http/trace-context.ts";
