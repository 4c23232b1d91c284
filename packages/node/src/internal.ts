/** What other packages of Caucus need from this one. It is not offered, and may change. */

export { lockDelayMsOf } from "@caucus/kv/internal";
export { type CallerRights, may, rightsOf } from "./api/caller.ts";
export {
  type ConsulReads,
  type ConsulSessionListing,
  type ConsulSessionQuery,
  consulReadsOf,
  type ListedConsulSession,
} from "./api/consul-reads.ts";
export {
  ASKS_OTHERS_HEADER,
  CLIENT_FAULT_HEADER,
  RETRY_FOR_HEADER,
} from "./requests/agent-headers.ts";
