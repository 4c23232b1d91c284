/** `GET /v1/catalog/…`: what is registered, whatever its health. */

import { listedService, type ServiceEntry } from "@caucus/registry";
import { OF_REGISTRY } from "@caucus/server/http";
import type { ConsulContext, ConsulRoutes } from "../calls/routes.ts";
import {
  FLAT_SHAPE,
  flatBody,
  NODE_SHAPE,
  nodeBody,
  SERVICE_SHAPE,
  serviceBody,
} from "./records.ts";
import {
  addRead,
  chosenEntries,
  chosenNodes,
  indexOfNode,
  isShown,
  listOf,
  metaTest,
  namedNode,
  type Scene,
  seenEntries,
} from "./registry-reads.ts";

export function registerCatalogReads(routes: ConsulRoutes, context: ConsulContext): void {
  routes.add("GET catalog/datacenters", { ...OF_REGISTRY, access: "public" }, async ({ query }) => [
    query.datacenter,
  ]);
  // `ModifyIndex` also rises with health, which does not concern this list.
  const { ModifyIndex: _, ...ofServices } = FLAT_SHAPE as Record<string, string>;
  addRead(routes, context, "catalog/services", {
    takes: ["node-meta"],
    shape: ofServices,
    topic: "services",
    write(scene) {
      const { acl, catalog, may } = scene;
      const names = catalog.serviceNames().filter((name) => acl || may(name));
      return tagsOf(
        scene,
        names.map((name) => listedService(catalog, name).entries),
      );
    },
  });
  addRead(routes, context, "catalog/service/*", {
    of: "service",
    takes: ["tag", "node-meta", "near"],
    shape: FLAT_SHAPE,
    write: (scene) =>
      listOf(scene, chosenEntries(scene), (entry) => [flatBody(entry, scene.query.datacenter)]),
  });
  addRead(routes, context, "catalog/nodes", {
    takes: ["node-meta", "near"],
    shape: NODE_SHAPE,
    topic: "health",
    showsOnly: "nodes",
    // Which nodes a client with fewer rights sees depends on their instances.
    indexOf: ({ acl, catalog, may }) =>
      catalog
        .nodes()
        .reduce(
          (index, { modifyIndex }) => Math.max(index, modifyIndex),
          acl || may("") ? catalog.head.nodesIndex : catalog.head.servicesIndex,
        ),
    write: (scene) =>
      listOf(scene, chosenNodes(scene), (node) => [nodeBody(node, scene.query.datacenter)]),
  });
  for (const [path, servicesOf] of [
    ["node", servicesById],
    ["node-services", servicesInList],
  ] as const) {
    addRead(routes, context, `catalog/${path}/*`, {
      of: "node",
      takes: [],
      shape: SERVICE_SHAPE,
      topic: "health",
      indexOf: indexOfNode,
      write(scene) {
        const node = namedNode(scene);
        if (node === undefined) return ["null"];
        const head = `{"Node":${scene.query.json(nodeBody(node, scene.query.datacenter))},"Services":`;
        return between(head, servicesOf(scene, seenEntries(scene, node)), "}");
      },
    });
  }
}

function* between(head: string, parts: Iterable<string>, tail: string): Generator<string> {
  yield head;
  yield* parts;
  yield tail;
}

function servicesInList(scene: Scene, entries: readonly ServiceEntry[]): Iterable<string> {
  return listOf(scene, entries, ({ instance }) => [serviceBody(instance)]);
}

function* servicesById(
  { filter, query }: Scene,
  entries: readonly ServiceEntry[],
): Generator<string> {
  let before = "{";
  for (const { instance } of entries) {
    const body = serviceBody(instance);
    const isKept = filter(body);
    yield isKept ? `${before}${JSON.stringify(instance.id)}:${query.json(body)}` : "";
    if (isKept) before = ",";
  }
  yield before === "{" ? "{}" : "}";
}

/** Maps each service, spelt as by its first instance, to the tags of all. */
function* tagsOf(scene: Scene, services: readonly (readonly ServiceEntry[])[]): Generator<string> {
  const { filter, query } = scene;
  const hasMeta = metaTest(query);
  const isFiltered = query.has("filter");
  let before = "{";
  for (const entries of services) {
    const tags = new Set<string>();
    let name: string | undefined;
    for (const entry of entries) {
      yield "";
      if (!isShown(scene, entry) || !hasMeta(entry.node)) continue;
      if (isFiltered && !filter(flatBody(entry, query.datacenter))) continue;
      name ??= entry.instance.service;
      for (const tag of entry.instance.tags) tags.add(tag);
    }
    if (name === undefined) continue;
    yield `${before}${JSON.stringify(name)}:${query.json([...tags])}`;
    before = ",";
  }
  yield before === "{" ? "{}" : "}";
}
