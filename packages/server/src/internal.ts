/** What other packages of Caucus need from this one. It is not offered, and may change. */
export { Connections, QUIET_MS } from "./admission/connections.ts";
export {
  BACKLOG,
  Listener,
  type ListenerParts,
  listenOn,
  type Newcomer,
} from "./admission/listener.ts";
export type { RateLimit } from "./admission/rate-limiter.ts";
export { type AuthChange, changeAuth } from "./auth/change-auth.ts";
export { isTokenText, type Passwords } from "./auth/passwords.ts";
export type { Sample } from "./metrics/series.ts";
export { KeyList } from "./streams/key-list.ts";
