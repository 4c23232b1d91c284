import { refuseAsConsul, registerConsul } from "@caucus/consul";
import type { FastifyInstance } from "fastify";
import type { HttpServerConfig } from "../options.ts";
import type { Dialect, RouteContext } from "../route-context.ts";
import { dialectPrefix, dialectTag } from "../schemas/dialect-names.ts";
import type { SchemaTypes } from "../schemas/schema-types.ts";
import { gossipKv } from "./gossip-kv.ts";
import { raftCluster } from "./raft-cluster.ts";
import { raftKeyValue } from "./raft-key-value.ts";
import { serviceRegistry } from "./service-registry.ts";

const consul: Dialect = {
  name: "consul",
  isOfGossip: false,
  register: registerConsul,
  refuse: refuseAsConsul,
};
const ALL: readonly Dialect[] = [gossipKv, serviceRegistry, raftCluster, raftKeyValue, consul];

/** The enabled dialects. On a node without gossip, those that need gossip are left out. */
export function servedDialects({ dialects, gossip }: HttpServerConfig): Dialect[] {
  return ALL.filter(
    ({ isOfGossip, name }) => dialects.includes(name) && (gossip !== undefined || !isOfGossip),
  );
}

/** Registers each dialect at the root and again under its own prefix. */
export async function registerDialects(app: FastifyInstance, context: RouteContext): Promise<void> {
  for (const dialect of context.dialects) {
    for (const prefix of ["", dialectPrefix(dialect.name)]) {
      // Each registration gets its own scope, because dialects have their own parsers and error
      // formats.
      await app.register(async (scope) => {
        scope.addHook("onRoute", (route) => {
          const listing = dialect.summary === undefined ? { hide: true } : {};
          route.schema = { ...route.schema, ...listing, tags: [dialectTag(dialect)] };
        });
        dialect.register(scope.withTypeProvider<SchemaTypes>(), context, prefix);
      });
    }
  }
}
