/** What other packages of Caucus need from this one. It is not offered, and may change. */

export { CallSlots, ClientCounts } from "./admission/call-slots.ts";
export { drainHttp1, drainOf } from "./admission/certificate-drain.ts";
export {
  ADDRESS_PREFIX,
  addressCaller,
  clientAddress,
  clientNetwork,
} from "./admission/client-network.ts";
export { Connections, QUIET_MS } from "./admission/connections.ts";
export {
  BACKLOG,
  Listener,
  type ListenerParts,
  listenOn,
  type Newcomer,
} from "./admission/listener.ts";
export type { RateLimit, RateVerdict } from "./admission/rate-limiter.ts";
export { Ticket } from "./admission/ticket.ts";
export type { AnswerMemory, Recipient } from "./answers/answer-memory.ts";
export type { AnswerPlan, Built, LongAnswer } from "./answers/long-answers.ts";
export { type ListSource, PagedList } from "./answers/paged-list.ts";
export type { CallEnd } from "./audit/auditor.ts";
export { type AuthChange, changeAuth } from "./auth/change-auth.ts";
export type { Passwords } from "./auth/passwords.ts";
export type { Channel } from "./memory/memory-pool.ts";
export { Reservation } from "./memory/reservation.ts";
export type { Sample } from "./metrics/series.ts";
export type { Applicant } from "./requests/admission.ts";
export { mergeRows, sumOfRows } from "./requests/heavy-hitters.ts";
export { UNTHROTTLED_RIGHTS } from "./requests/throttles.ts";
export { hasChanged } from "./streams/wait-for-change.ts";
export { ELECTION_WAIT_MS, type LeaderContact } from "./waits/leader-contact.ts";
export type { Waits } from "./waits/waits.ts";
