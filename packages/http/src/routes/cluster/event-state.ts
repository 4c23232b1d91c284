import { type ClusterEventBody, clusterEventSchema } from "@caucus/api";
import type { GossipService, NodeApi, NodeInspection } from "@caucus/node";
import { hasRaft } from "@caucus/server";
import { clusterState } from "./cluster.ts";

type State = ClusterEventBody["state"];

/** The parts of JSON schema that describe the state. */
interface Schema {
  readonly type?: unknown;
  readonly items?: Schema;
  readonly properties?: Readonly<Record<string, Schema>>;
}

/** The state sent to clients, as JSON. It has only the fields of {@link clusterEventSchema}. */
export function eventState(service: NodeApi, gossip: GossipService | undefined): string {
  const state: State = {
    cluster: hasRaft(service) ? clusterState(service, service, gossip) : null,
    gossip: gossip === undefined ? null : gossipBody(gossip),
  };
  return JSON.stringify(withoutOthers(clusterEventSchema.properties.state, state));
}

/** The gossip need not be the service's own. */
export function eventMark(service: NodeInspection, gossip: GossipService | undefined): string {
  return `${service.changeMark()},${gossip?.changeMark()}`;
}

/** Returns a copy of `value` without the fields that `schema` does not have. */
function withoutOthers({ items, properties }: Schema, value: unknown): unknown {
  if (Array.isArray(value)) {
    return items === undefined ? value : value.map((item) => withoutOthers(items, item));
  }
  if (typeof value !== "object" || value === null || properties === undefined) return value;
  const fields = value as Readonly<Record<string, unknown>>;
  return Object.fromEntries(
    Object.entries(properties).map(([name, field]) => [name, withoutOthers(field, fields[name])]),
  );
}

function gossipBody(gossip: GossipService): NonNullable<State["gossip"]> {
  const idBody = (id: { node_id: string; gossip_advertise_addr: string }) => ({
    node_id: id.node_id,
    gossip_addr: id.gossip_advertise_addr,
  });
  return { live: gossip.liveNodes().map(idBody), dead: gossip.deadNodes().map(idBody) };
}
