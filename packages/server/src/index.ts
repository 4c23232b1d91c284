export type { Applicant } from "./admission/admission.ts";
export { mergeRows, sumOfRows } from "./admission/heavy-hitters.ts";
export type { CallEnd } from "./audit/auditor.ts";
export { type AuthChange, changeAuth } from "./auth/change-auth.ts";
export type { Passwords } from "./auth/passwords.ts";
export {
  type Entrance,
  EXPIRING,
  isDismissal,
  RequestContext,
  STOPPING,
  type Transport,
} from "./context/request-context.ts";
export { isAgentsOwn, isUrgent, type Route, type RouteKind } from "./context/route.ts";
export { openBackup } from "./http/bodies/send-backup.ts";
export { parseInTurns, withoutReading } from "./limits/bulk-reading.ts";
export { type Access, Call } from "./limits/call.ts";
export { CallPlaces } from "./limits/call-places.ts";
export { CallSlots } from "./limits/call-slots.ts";
export { drainHttp1, drainOf } from "./limits/certificate-drain.ts";
export {
  ADDRESS_PREFIX,
  addressCaller,
  clientAddress,
  clientNetwork,
} from "./limits/client-network.ts";
export { Connections, QUIET_MS } from "./limits/connections.ts";
export {
  BACKLOG,
  Listener,
  type ListenerParts,
  listenOn,
  type Newcomer,
} from "./limits/listener.ts";
export type { ProbeLane } from "./limits/probe-lane.ts";
export type { RateLimit } from "./limits/rate-limiter.ts";
export { sniff } from "./limits/sniff.ts";
export type { LockRequest } from "./locks/lock-waiter.ts";
export { DOWNLOAD_BYTES } from "./memory/budgets.ts";
export { MemoryBudget } from "./memory/memory-budget.ts";
export { type Channel, followQueue, ReadProgress, unsentBytes } from "./memory/read-progress.ts";
export { Reservation } from "./memory/reservation.ts";
export { standbyMetrics } from "./metrics/disk-series.ts";
export { PROMETHEUS_TYPE } from "./metrics/exporter.ts";
export type { Sample } from "./metrics/series.ts";
export { hasRaft, type ServerOptions } from "./options.ts";
export type { Built, LongResponse, ResponsePlan, Write } from "./responses/long-responses.ts";
export { type ListSource, PagedList } from "./responses/paged-list.ts";
export { PAGE_BYTES, type ResponseMemory } from "./responses/response-memory.ts";
export { Server } from "./server.ts";
export { type JoinedMessages, SMALL_MESSAGE_BYTES } from "./streams/joined-messages.ts";
export { hasChanged, waitForChange } from "./streams/wait-for-change.ts";
export type { WatchOutlet, WatchStream } from "./streams/watch-stream.ts";
export { ELECTION_WAIT_MS, type LeaderContact } from "./waits/leader-contact.ts";
export type { Waits } from "./waits/waits.ts";
