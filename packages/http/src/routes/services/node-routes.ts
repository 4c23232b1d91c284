/** The routes for the nodes of the registry. */
import {
  beginNodeMaintenanceSchema,
  endNodeMaintenanceSchema,
  listNodesSchema,
  ownNodeSchema,
  removeNodeSchema,
  SERVICE_PAGE_MAX,
  showNodeSchema,
} from "@caucus/api";
import { CaucusError, compareTexts } from "@caucus/base";
import {
  foldCase,
  type RegistryNode,
  type RegistryWrites,
  type ServiceEntry,
} from "@caucus/registry";
import { OF_REGISTRY, quote, registryOf, userOf } from "@caucus/server/http";
import type { FastifyRequest } from "fastify";
import type { HttpServerConfig } from "../../options.ts";
import type { TypedApp } from "../../schemas/schema-types.ts";
import { BODY_IS_OPTIONAL, indexOf } from "./instance-routes.ts";
import { from, Reading, type Steps } from "./reading.ts";
import { instanceBody, nodeBody } from "./service-bodies.ts";

const NODES = "/api/registry/nodes";
const PATH = `${NODES}/:node`;

export function registerNodeReads(app: TypedApp, config: HttpServerConfig): void {
  app.get("/api/registry/self", { ...OF_REGISTRY, schema: ownNodeSchema }, async () => {
    const { registry } = registryOf(config);
    registry.catalog();
    return { name: registry.nodeName, cut_off: registry.isCutOff };
  });
  app.get(NODES, { ...OF_REGISTRY, schema: listNodesSchema }, async (request, reply) => {
    const [after, limit] = [
      foldCase(request.query.after ?? ""),
      Number(request.query.limit ?? SERVICE_PAGE_MAX),
    ];
    const reading = new Reading(request, config);
    await reading.begin(request.query);
    const { registry } = reading;
    const nodes = registry.catalog().nodes();
    function* steps(): Steps {
      for (const node of from(nodes, ({ name }) => compareTexts(name, after) > 0)) {
        const entries = visibleOn(reading, node.name);
        yield entries && JSON.stringify(nodeBody(node, entries, hiddenOn(reading, node)));
      }
    }
    const head = (): object => ({ cut_off: registry.isCutOff });
    return reading.sendPage(reply, { field: "nodes", head, limit }, steps());
  });
  app.get(PATH, { ...OF_REGISTRY, schema: showNodeSchema }, async (request, reply) => {
    const { after = "", compact, hidden } = request.query;
    const [name, limit] = [
      foldCase(request.params.node),
      Number(request.query.limit ?? SERVICE_PAGE_MAX),
    ];
    const reading = new Reading(request, config);
    await reading.begin(request.query);
    const { registry } = reading;
    const [node, entries] = [registry.catalog().node(name), visibleOn(reading, name)];
    if (node === undefined || entries === undefined) {
      throw new CaucusError("not_found", `there is no node ${quote(name)}`);
    }
    const left = from(
      hidden === "true" ? hiddenOn(reading, node) : entries,
      ({ instance }) => compareTexts(instance.id, after) > 0,
    );
    function* steps(): Steps {
      for (const entry of left) yield JSON.stringify(instanceBody(entry, compact === "true"));
    }
    const head = (): object => ({
      node: nodeBody(node, entries, hiddenOn(reading, node)),
      cut_off: registry.isCutOff,
    });
    return reading.sendPage(reply, { field: "instances", head, limit }, steps());
  });
}

/** Undefined if the client may not know of the node. */
export function visibleOn(reading: Reading, node: string): readonly ServiceEntry[] | undefined {
  const all = reading.registry.catalog().entriesOf(node);
  if (reading.sees("")) return all;
  const visible = all.filter(({ instance }) => reading.sees(instance.service));
  return visible.length > 0 ? visible : undefined;
}

function hiddenOn(reading: Reading, { name, state }: RegistryNode): readonly ServiceEntry[] {
  const all = state === "down" ? reading.registry.catalog().entriesOf(name, true) : [];
  return all.filter(({ instance }) => reading.sees(instance.service));
}

export function registerNodeWrites(app: TypedApp, config: HttpServerConfig): void {
  const change = async (
    request: FastifyRequest,
    write: (writes: RegistryWrites) => Promise<void>,
  ) => {
    const [{ registry }, user] = [registryOf(config), userOf(request, config)];
    // Before the node is looked up, so that the answer does not tell whether it exists.
    await user.require("register", "");
    await write(registry.writes(user));
    return indexOf(registry);
  };
  app.delete(PATH, { ...OF_REGISTRY, schema: removeNodeSchema }, (request) =>
    change(request, (writes) => writes.removeNode(request.params.node, request.query.reason)),
  );
  const begin = { ...OF_REGISTRY, ...BODY_IS_OPTIONAL, schema: beginNodeMaintenanceSchema };
  app.put(`${PATH}/maintenance`, begin, (request) =>
    change(request, (writes) =>
      writes.setMaintenance({ node: request.params.node, id: "" }, request.body.reason ?? ""),
    ),
  );
  app.delete(
    `${PATH}/maintenance`,
    { ...OF_REGISTRY, schema: endNodeMaintenanceSchema },
    (request) =>
      change(request, (writes) =>
        writes.setMaintenance({ node: request.params.node, id: "" }, undefined),
      ),
  );
}
