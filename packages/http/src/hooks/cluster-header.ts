/**
 * H17: every answer names the cluster that it comes from. The id is in a header, because the bodies
 * of most dialects have no place for it. A request may name the cluster that it is meant for; nodes
 * of any other cluster then refuse the request.
 */
import { CaucusError } from "@caucus/base";
import type { NodeInspection } from "@caucus/node";
import type { RouteReply, RouteRequest } from "@caucus/server/http";

export const CLUSTER_HEADER = "Caucus-Cluster";
const HEADER_KEY = CLUSTER_HEADER.toLowerCase();

export function nameCluster(
  { cluster }: Pick<NodeInspection, "cluster">,
  { headers, ws }: RouteRequest,
  reply: RouteReply,
): RouteReply | undefined {
  if (cluster !== undefined) reply.header(HEADER_KEY, cluster);
  const meant = headers[HEADER_KEY];
  if (meant === undefined || meant === cluster) return undefined;
  if (cluster !== undefined) return reply.send(misdirected(cluster, String(meant)));
  // An agent sees none of the messages, and this node may join another cluster while they last.
  if (!ws || headers.via === undefined) return undefined;
  return reply.send(new CaucusError("unavailable", "this node belongs to no cluster"));
}

/**
 * H253: an agent's client does not know which member answers, so it would take the data and the rights
 * that a removed one has kept for those of the cluster. The caller may be a stranger, and gets no details.
 */
export function refuseAgentIfRemoved(
  { isRemoved }: Pick<NodeInspection, "isRemoved">,
  reply: RouteReply,
): RouteReply | undefined {
  if (isRemoved !== true) return undefined;
  const message = "the member that was asked can't answer for its cluster; its /readyz says why";
  return reply.send(new CaucusError("unavailable", message, { outcome: "not_applied" }));
}

/**
 * Like {@link nameCluster} for a message on a WebSocket. What it opens lasts, so a node without a cluster refuses it
 * too: it may join another one later.
 * @throws CaucusError `wrong_cluster` or `unavailable`
 */
export function requireCluster(
  { cluster }: Pick<NodeInspection, "cluster">,
  meant: string | undefined,
): void {
  if (meant === undefined || meant === cluster) return;
  if (cluster !== undefined) throw misdirected(cluster, meant);
  throw new CaucusError("unavailable", "this node belongs to no cluster");
}

function misdirected(cluster: string, meant: string): CaucusError {
  const message = `this node belongs to cluster ${cluster}, but the request is for cluster ${meant.slice(0, 40)}`;
  return new CaucusError("wrong_cluster", message, { outcome: "not_applied" });
}

const REFERENCE = "#/components/headers/Cluster";

interface Document {
  readonly components?: object;
  readonly paths?: Readonly<Record<string, unknown>>;
}

/** Adds {@link CLUSTER_HEADER} to every response in the OpenAPI document. */
export function describeClusterHeader<Described extends Document>(document: Described): Described {
  const Cluster = {
    description:
      "The cluster of the node that answers; absent if it belongs to none. A request " +
      "with this header is refused (409, wrong_cluster) by nodes of any other cluster.",
    schema: { type: "string", pattern: "^[0-9a-f]{32}$" },
  };
  const headers = { [CLUSTER_HEADER]: { $ref: REFERENCE } };
  for (const path of Object.values(document.paths ?? {})) {
    for (const operation of Object.values(path as Record<string, OperationObject>)) {
      for (const response of Object.values(operation.responses ?? {})) {
        response.headers = { ...response.headers, ...headers };
      }
    }
  }
  return { ...document, components: { ...document.components, headers: { Cluster } } };
}

interface OperationObject {
  readonly responses?: Readonly<Record<string, { headers?: object }>>;
}

/** Names the latest revision of the store in the answers to reads. */
export const REVISION_HEADER = "Caucus-Revision";
