/** How a read of the catalog or of health is answered: rights, waiting, headers and the shared body. */

import { CaucusError } from "@caucus/base";
import { type AclRights, aclAllows, spellingOf } from "@caucus/kv";
import {
  type Catalog,
  entriesOfName,
  foldCase,
  indexOfTopic,
  isImplicit,
  isOwnApi,
  type RegistryNode,
  registeredName,
  type ServiceEntry,
  type Topic,
} from "@caucus/registry";
import { ELECTION_WAIT_MS } from "@caucus/server";
import { invalid, OF_REGISTRY, registryOf, sendLong, userOf } from "@caucus/server/http";
import { OF_BLOCKING, type Query } from "../calls/query.ts";
import {
  type ConsulCall,
  type ConsulConfig,
  type ConsulContext,
  type ConsulRoutes,
  JSON_TYPE,
  setFiltered,
  setIndex,
} from "../calls/routes.ts";
import { BEYOND_WAIT_MS } from "../calls/waiting.ts";
import { compileFilter, type Filter, type Shape } from "../filter/compile-filter.ts";
import { writePieces } from "./text-pieces.ts";

/** An empty name stands for all services. */
export type MayDiscover = (service: string) => boolean;

/** One request, at one moment. */
export interface Scene {
  readonly catalog: Catalog;
  readonly may: MayDiscover;
  /** A token of Consul sees nodes by their own rules, and an instance only together with its node. */
  readonly acl: AclRights | undefined;
  readonly query: Query;
  readonly filter: Filter;
  /** The rest of the path. */
  readonly name: string;
  /** The node whose entries come first; empty for none. */
  readonly near: string;
}

export interface RegistryRead {
  /** What the rest of the path names, if the route has one. */
  readonly of?: "service" | "node" | "state";
  readonly takes: readonly string[];
  readonly showsOnly?: "nodes";
  /** Of what `filter` looks at. */
  readonly shape: Shape;
  /** Every change of the answer raises its index. Default: that of the service in the path. */
  readonly topic?: Topic;
  /** For an answer that changes less often than its topic. */
  indexOf?(scene: Scene): number;
  /** Takes from the catalog what it needs before it returns, because the parts are taken later. */
  write(scene: Scene): Iterable<string>;
}

export function addRead(
  routes: ConsulRoutes,
  context: ConsulContext,
  path: string,
  read: RegistryRead,
): void {
  const { config } = context;
  const takes = [...OF_BLOCKING, "filter", ...read.takes];
  routes.add(`GET ${path}`, { ...OF_REGISTRY, kind: "wait", takes }, async (call) => {
    const { query, request, rest: name } = call;
    if (read.of !== undefined && name === "") throw invalid(`the path must end with a ${read.of}`);
    const { registry } = registryOf(config);
    const user = userOf(request, config);
    const filter = await compileFilter(query.text("filter"), read.shape);
    const near = query.text("near") === "_agent" ? registry.nodeName : foldCase(query.text("near"));
    const sceneNow = async (): Promise<Scene> => {
      const [rights, acl] = [await user.rights(), config.security && (await user.acl?.())];
      const may: MayDiscover = (service) =>
        acl
          ? aclAllows(acl, { resource: "service", access: "read", name: service || undefined })
          : rights("discover", service);
      return { catalog: registry.catalog(), may, acl, query, filter, name, near };
    };
    await waitAsAsked(call, context, read, sceneNow, config.security && user.discoverable);
    return answerRead(call, context, path, read, sceneNow);
  });
}

/** H150: those who may see the same share an answer. One that waits for memory is written from a later scene. */
async function answerRead(
  call: ConsulCall,
  context: ConsulContext,
  path: string,
  read: RegistryRead,
  sceneNow: () => Promise<Scene>,
): Promise<unknown> {
  const { query, reply } = call;
  const { config, server } = context;
  const { registry } = registryOf(config);
  const { slices } = config;
  const asked = await sceneNow();
  const [sight, stamp, index] = [sightOf(read, asked), stampOf(read, asked), indexOf(read, asked)];
  const answer = await server.longResponses.get(call.request.context, {
    permissions: [],
    name: sight && `${sight} ${stamp} ${path} ${query.variant()} ${asked.near}/${asked.name}`,
    isCached: true,
    async build(memory) {
      const scene = await sceneNow();
      return slices.callFor(call.request.context, "ordinary", async () => {
        const isLater = stampOf(read, scene) !== stamp;
        // The stamp of a service without instances comes back, so it must not name another answer.
        const isPrivate = sightOf(read, scene) !== sight || (isLater && stamp === 0);
        const laterIndex = isLater || isPrivate ? indexOf(read, scene) : undefined;
        const pieces = await writePieces(read.write(scene), memory, slices);
        return { revision: 0, pieces, isPrivate, laterIndex };
      });
    },
  });
  // H151: a right may have ended while another request was building the answer.
  if (sightOf(read, await sceneNow()) !== sight && answer.built.isPrivate === false)
    return answerRead(call, context, path, read, sceneNow);
  setIndex(reply, answer.built.laterIndex ?? index, !registry.isCutOff, registry.sinceContactMs);
  if (!seesAll(read, asked)) setFiltered(reply);
  return sendLong(reply.type(JSON_TYPE), answer);
}

/** Names the rights that decide what an answer shows. Undefined if they have no name. */
function sightOf(read: RegistryRead, scene: Scene): string | undefined {
  // Even one who may read a service may be kept from another spelling of it.
  if (scene.acl) return `rules ${scene.acl.id}`;
  return seesAll(read, scene) ? "all" : undefined;
}

async function waitAsAsked(
  { query, reply, waits }: ConsulCall,
  { config }: ConsulContext,
  read: RegistryRead,
  sceneNow: () => Promise<Scene>,
  sight: (() => Promise<string>) | undefined,
): Promise<void> {
  const { registry } = registryOf(config);
  const { index, waitMs } = query.blocking();
  await catchUpAsAsked(query, config, index);
  if (index === 0) return;
  const scene = await sceneNow();
  const { catalog } = scene;
  const first = indexOf(read, scene);
  if (first > index) return;
  const rules = {
    waitMs,
    consistency: "local",
    followsRegistry: !query.has("stale"),
    sight,
  } as const;
  await waits.run(reply, rules, async (signal) => {
    // An index that the cluster never had is not waited for. One that falls means that a right has ended.
    while (!signal.aborted && index <= catalog.head.index && indexOf(read, scene) === first) {
      const topic = topicOf(read, scene);
      const seen = Math.max(index, indexOfTopic(catalog, topic));
      await registry.wait(topic, seen, BEYOND_WAIT_MS, signal);
    }
  });
  if (registry.isCutOff) await catchUpAsAsked(query, config, 0);
}

/** V32: a node that is cut off answers from its copy only those who have accepted an old answer. */
async function catchUpAsAsked(query: Query, config: ConsulConfig, index: number): Promise<void> {
  const { registry } = registryOf(config);
  const ageMs = registry.sinceContactMs ?? Number.POSITIVE_INFINITY;
  const askedMs = query.durationMs("max_stale");
  const mustCatchUp =
    index > registry.catalog().head.index ||
    (askedMs > 0 && ageMs > askedMs) ||
    query.has("consistent") ||
    query.has("leader");
  const takesOld =
    askedMs > 0 || query.has("stale") || query.has("cached") || ageMs <= config.consul.staleMsMax();
  try {
    if (registry.isCutOff && (mustCatchUp || !takesOld))
      await registry.regainContact(ELECTION_WAIT_MS);
    if (mustCatchUp) await registry.catchUp();
  } catch (thrown) {
    throw new CaucusError("no_leader", `No cluster leader: ${CaucusError.from(thrown).message}`);
  }
}

function topicOf({ topic }: RegistryRead, scene: Scene): Topic {
  if (topic !== undefined) return topic;
  const { acl, catalog, may, name } = scene;
  // H105: the index of a service would tell that it exists on nodes which the token may not read.
  const mayBeHidden =
    acl !== undefined && may(name) && !aclAllows(acl, { resource: "node", access: "read" });
  if (mayBeHidden && !entriesOfName(catalog, name).some((entry) => isShown(scene, entry)))
    return "services";
  return { service: registeredName(catalog, serviceOf(scene)) };
}

/** To whoever may not discover it, a service is like one that never existed, also in its index. */
function serviceOf(scene: Scene): string {
  const { acl, catalog, may, name } = scene;
  const isKnown =
    may(name) || (acl && catalog.service(name).entries.some((entry) => isShown(scene, entry)));
  return isKnown ? name : "";
}

function seesAll({ of, showsOnly }: RegistryRead, { acl, may, name }: Scene): boolean {
  const ofServices = may(of === "service" ? name : "");
  if (acl === undefined) return ofServices;
  return (
    (ofServices || showsOnly === "nodes") && aclAllows(acl, { resource: "node", access: "read" })
  );
}

function indexOf(read: RegistryRead, scene: Scene): number {
  return read.indexOf?.(scene) ?? indexOfTopic(scene.catalog, topicOf(read, scene));
}

const stamps = new WeakMap<object, number>();
let lastStamp = 0;

/** Names the state that an answer comes from. An index would not: a node can move to another cluster. */
function stampOf({ topic }: RegistryRead, { catalog, name }: Scene): number {
  const view = topic === undefined ? catalog.service(registeredName(catalog, name)) : undefined;
  if (view?.entries.length === 0) return 0;
  const state = view ?? catalog.head;
  if (!stamps.has(state)) stamps.set(state, ++lastStamp);
  return stamps.get(state) ?? 0;
}

/** The entries of the service in the path that `tag` and `node-meta` choose. */
export function chosenEntries(scene: Scene): readonly ServiceEntry[] {
  const tags = scene.query.all("tag").map(foldCase);
  const hasMeta = metaTest(scene.query);
  const chosen = entriesOfName(scene.catalog, serviceOf(scene)).filter(
    (entry) =>
      isShown(scene, entry) &&
      hasMeta(entry.node) &&
      tags.every((tag) => entry.instance.tags.some((own) => foldCase(own) === tag)),
  );
  return nearFirst(scene, chosen, ({ node }) => node);
}

/** For an entry of a service whose name the client may discover. */
export function isShown(scene: Scene, { instance, node }: ServiceEntry): boolean {
  if (isImplicit(instance)) return false;
  return scene.acl === undefined || (scene.may(instance.service) && isSeen(scene, node));
}

/** The nodes that `node-meta` chooses, of those that the client may see. */
export function chosenNodes(scene: Scene): readonly RegistryNode[] {
  const hasMeta = metaTest(scene.query);
  const chosen = scene.catalog.nodes().filter((node) => hasMeta(node) && isSeen(scene, node));
  return nearFirst(scene, chosen, (node) => node);
}

/** The node in the path, if the client may see it. */
export function namedNode(scene: Scene): RegistryNode | undefined {
  const node = scene.catalog.node(foldCase(scene.name));
  return node && isSeen(scene, node) ? node : undefined;
}

/** `servicesIndex` stands for instances that have left the node. */
export function indexOfNode(scene: Scene): number {
  const { catalog } = scene;
  const node = namedNode(scene);
  let index = Math.max(catalog.head.servicesIndex, node?.modifyIndex ?? 0);
  for (const { modifyIndex, service } of catalog.instancesOf(node?.name ?? "")) {
    if (modifyIndex > index && scene.may(service)) index = modifyIndex;
  }
  return index;
}

export function seenEntries({ catalog, may }: Scene, node: RegistryNode): readonly ServiceEntry[] {
  return catalog
    .entriesOf(node.name)
    .filter(({ instance }) => may(instance.service) && !isOwnApi(instance));
}

/** Apart from tokens of Consul, a node is shown to whoever may discover one of its instances. */
function isSeen({ acl, catalog, may }: Scene, node: RegistryNode): boolean {
  if (acl !== undefined)
    return aclAllows(acl, { resource: "node", access: "read", name: spellingOf(node) });
  if (may("")) return true;
  for (const { service } of catalog.instancesOf(node.name)) if (may(service)) return true;
  return false;
}

export function metaTest(query: Query): (node: RegistryNode) => boolean {
  const wanted = query.all("node-meta").map((pair) => /^([^:]*):?(.*)$/s.exec(pair) ?? []);
  return ({ meta }) =>
    wanted.every(([, key, value]) => meta.some((own) => own[0] === key && own[1] === value));
}

/** Caucus measures no distances, so only a node itself is near. */
function nearFirst<Item>(
  { near }: Scene,
  items: readonly Item[],
  nodeOf: (item: Item) => RegistryNode,
): readonly Item[] {
  if (near === "") return items;
  const isNear = (item: Item): boolean => nodeOf(item).name === near;
  return [...items.filter(isNear), ...items.filter((item) => !isNear(item))];
}

/** The JSON array of those bodies that pass the filter. */
export function* listOf<Item>(
  { filter, query }: Scene,
  items: Iterable<Item>,
  shown: (item: Item) => readonly object[],
): Generator<string> {
  let before = "[";
  for (const item of items) {
    for (const body of shown(item)) {
      const isKept = filter(body);
      yield isKept ? before + query.json(body) : "";
      if (isKept) before = ",";
    }
    yield "";
  }
  yield before === "[" ? "[]" : "]";
}
