/**
 * The state of the gossip cluster as `gossip-kv` and `service-registry` return it. This is
 * Chitchat's own JSON with two additions from the documentation of those programs: each key with
 * its value, and `generation` next to `generation_id`.
 */

import { gossipStateSchema } from "@caucus/api";
import type { Scheduler } from "@caucus/base";
import {
  type GossipService,
  type IdSnapshot,
  type NodeStateSnapshot,
  stringifySnapshot,
} from "@caucus/node";
import { ofNode } from "@caucus/server/http";
import type { TypedApp } from "../../schemas/schema-types.ts";
import { SharedAnswer } from "./shared-answer.ts";

/** Fields of `cluster_state` that no key may replace. */
const STATE_FIELDS: ReadonlySet<string> = new Set(["node_states", "seed_addrs"]);

/**
 * Returns JSON text, because generations and versions are 64-bit numbers. Gossip keys may take
 * hundreds of megabytes, so the text is built node by node, in time slices. `more` returns further
 * fields.
 */
export function gossipStateAnswer(
  gossip: GossipService,
  slices: Scheduler,
  more: () => object = () => ({}),
): SharedAnswer<Buffer> {
  return new SharedAnswer(slices, async () => {
    const pieces = statePieces(gossip, more);
    const made: Buffer[] = [];
    for (;;) {
      const { done, value } = await slices.call("long", () => pieces.next());
      if (done === true) return Buffer.concat(made);
      made.push(Buffer.from(value));
    }
  });
}

/** Serves the state alone, as both gossip dialects do under their own prefix. */
export function registerGossipState(
  app: TypedApp,
  gossip: GossipService,
  slices: Scheduler,
  prefix: string,
): void {
  const state = gossipStateAnswer(gossip, slices);
  for (const path of [prefix, `${prefix}/`]) {
    app.get<{ Reply: Buffer }>(
      path,
      ofNode("gossip:read", gossipStateSchema),
      async (_request, reply) =>
        reply.type("application/json; charset=utf-8").send(await state.get()),
    );
  }
}

function* statePieces(gossip: GossipService, more: () => object): Generator<string, undefined> {
  const { cluster_id, cluster_state, live_nodes, dead_nodes } = gossip.snapshot();
  const { node_states, seed_addrs } = cluster_state;
  const keys = JSON.stringify(visibleKeys(node_states, gossip)).slice(1, -1);
  yield `{"cluster_id":${JSON.stringify(cluster_id)},"cluster_state":{`;
  yield `${keys}${keys === "" ? "" : ","}"node_states":[`;
  for (const [place, state] of node_states.entries()) {
    yield `${place === 0 ? "" : ","}${stringifySnapshot(state)}`;
  }
  yield `],"seed_addrs":${JSON.stringify(seed_addrs)}}`;
  yield `,"live_nodes":${stringifySnapshot(live_nodes.map(withGeneration))}`;
  yield `,"dead_nodes":${stringifySnapshot(dead_nodes.map(withGeneration))}`;
  for (const [name, field] of Object.entries(more())) {
    yield `,${JSON.stringify(name)}:${JSON.stringify(field)}`;
  }
  yield "}";
  return undefined;
}

function withGeneration({ node_id, generation_id, gossip_advertise_addr }: IdSnapshot): IdSnapshot {
  const id = { node_id, generation: generation_id, generation_id, gossip_advertise_addr };
  return id;
}

/**
 * Lists each key once: with this node's value, or else with that of the lowest node id. Leaves out
 * what nodes wrote before their last restart.
 */
function visibleKeys(
  states: readonly NodeStateSnapshot[],
  gossip: GossipService,
): Readonly<Record<string, string>> {
  const values = new Map<string, string>();
  const byId = new Map(states.map((state) => [textOf(state.chitchat_id), state]));
  const present = gossip.members().map(({ id }) => id);
  for (const id of [gossip.self, ...present]) {
    for (const [key, { status, value }] of Object.entries(byId.get(textOf(id))?.key_values ?? {})) {
      if (status === "Delete" || STATE_FIELDS.has(key) || values.has(key)) continue;
      values.set(key, value);
    }
  }
  return Object.fromEntries(values);
}

function textOf({ generation_id, gossip_advertise_addr, node_id }: IdSnapshot): string {
  return `${node_id}\0${generation_id}\0${gossip_advertise_addr}`;
}
