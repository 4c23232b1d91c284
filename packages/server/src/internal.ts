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
export { KeyList } from "./streams/key-list.ts";
