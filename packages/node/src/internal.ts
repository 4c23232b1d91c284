/** What other packages of Caucus need from this one. It is not offered, and may change. */
export {
  type ConsulReads,
  type ConsulSessionListing,
  type ConsulSessionQuery,
  consulReadsOf,
  type ListedConsulSession,
} from "./api/consul-reads.ts";
