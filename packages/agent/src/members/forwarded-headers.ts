/** The headers of requests and answers that are passed on. */
import type { IncomingHttpHeaders, OutgoingHttpHeaders } from "node:http";

export const CLUSTER_HEADER = "caucus-cluster";

/** Headers of one connection, not of the request (RFC 9110, section 7.6.1). */
const OF_CONNECTION: readonly string[] = [
  "connection",
  "keep-alive",
  "proxy-authenticate",
  "proxy-authorization",
  "proxy-connection",
  "te",
  "trailer",
  "transfer-encoding",
  "upgrade",
];

/**
 * H82: this node has answered `Expect` itself. The others tell which page a browser's request comes
 * from. This node has judged that, and to the member, every such page would be foreign.
 */
const ANSWERED_HERE: readonly string[] = [
  "expect",
  "host",
  "origin",
  "referer",
  "sec-fetch-dest",
  "sec-fetch-mode",
  "sec-fetch-site",
  "sec-fetch-user",
];

const NOT_FORWARDED: readonly string[] = [...OF_CONNECTION, ...ANSWERED_HERE];
const RELAYED: readonly string[] = ["authorization", CLUSTER_HEADER, "traceparent"];

/** How a node that passes requests on names itself in `Via`. */
const PSEUDONYM = "caucus-agent";

/** Whether another node without Raft has already passed this request on. */
export function isForwarded({ via }: IncomingHttpHeaders): boolean {
  return via?.split(",").some((hop) => hop.trim().endsWith(` ${PSEUDONYM}`)) === true;
}

/**
 * The headers for the member. Unless the client names a cluster, the request is meant for `cluster`:
 * by now, a node of another one may have the member's address.
 */
export function forwardedHeaders(
  headers: IncomingHttpHeaders,
  cluster: string | undefined,
): OutgoingHttpHeaders {
  const { "content-length": length, "transfer-encoding": encoding, via } = headers;
  return {
    ...(cluster === undefined ? {} : { [CLUSTER_HEADER]: cluster }),
    ...without(headers, NOT_FORWARDED),
    // Whatever `Connection` names, the member must know where the body ends. Otherwise it would take
    // the body for the next request.
    ...(length === undefined ? {} : { "content-length": length }),
    ...(encoding === undefined ? {} : { "transfer-encoding": "chunked" }),
    via: `${via === undefined ? "" : `${via}, `}1.1 ${PSEUDONYM}`,
  };
}

/** The cluster of the node that answers, if that is not the cluster `meant`. */
export function foreignCluster(
  headers: IncomingHttpHeaders,
  meant: string | undefined,
): string | undefined {
  const found = headers[CLUSTER_HEADER];
  return found === undefined || found === meant ? undefined : String(found).slice(0, 40);
}

/** Like {@link forwardedHeaders} for a relay, which carries only those that a member reads. */
export function relayedHeaders(
  headers: IncomingHttpHeaders,
  cluster: string | undefined,
  ofRoute: readonly string[],
): Record<string, string> {
  const relayed: Record<string, string> = {};
  if (cluster !== undefined) relayed[CLUSTER_HEADER] = cluster;
  for (const name in headers)
    if (RELAYED.includes(name) || ofRoute.includes(name)) relayed[name] = String(headers[name]);
  return relayed;
}

/** The headers for the client. */
export function answeredHeaders(headers: IncomingHttpHeaders): IncomingHttpHeaders {
  return without(headers, OF_CONNECTION);
}

function without(headers: IncomingHttpHeaders, names: readonly string[]): IncomingHttpHeaders {
  const named = headers.connection?.toLowerCase().split(/[\s,]+/) ?? [];
  const kept: IncomingHttpHeaders = {};
  for (const name in headers)
    if (!names.includes(name) && !named.includes(name)) kept[name] = headers[name];
  return kept;
}
