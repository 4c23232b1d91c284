/** The service registry, one call at a time. Nothing here sends heartbeats by itself. */
import type { Read } from "../answers/json.ts";
import {
  type FoundService,
  type HeartbeatReceipt,
  type InstancePage,
  type InstanceReceipt,
  type OwnNode,
  type RegistryReceipt,
  readNodeInstancePage,
  readNodePage,
  readOwnNode,
  readRegistryReceipt,
  readServiceEventPage,
  readServicePage,
  type ServiceEvent,
  type ServiceInstance,
  type ServiceNode,
} from "../answers/service-answers.ts";
import type { CallOptions } from "../client-config.ts";
import { RequestLoop } from "../requests/request-loop.ts";
import { pathSegment, type Query } from "../transport/transport.ts";
import type { DiscoverOptions } from "./balancer.ts";
import {
  beating,
  deregistering,
  homesOf,
  type InstanceName,
  type InstanceOptions,
  maintaining,
  readInstances,
  registering,
  registryRequest,
  type Status,
} from "./service-requests.ts";
import { type ServiceUpdate, type ServiceWatchOptions, watchServices } from "./service-watch.ts";

type With<Fields> = CallOptions & { readonly [Name in keyof Fields]?: Fields[Name] | undefined };
type Reads<Fields = object> = With<Fields> & Pick<DiscoverOptions, "consistency">;

/** Lists are whole: each of their pages gets the timeout. */
export interface ServiceCalls {
  /**
   * `search` finds a text in the name, or in the id, node, address or a tag of an instance, and the
   * services with an `exact` match come first. `hidden` adds the services whose instances are all hidden.
   */
  list(
    options?: Reads<{ prefix: string; search: string; hidden: boolean }>,
  ): Promise<readonly FoundService[]>;
  /**
   * Its instances with their checks, also those that are critical unless `available` is true. `hidden`
   * gives instead those whose nodes have been down for long.
   */
  show(
    service: string,
    options?: Reads<{ available: boolean; hidden: boolean; tags: readonly string[] }>,
  ): Promise<Omit<InstancePage, "more">>;
  /** On the node that is asked, unless `node` names another. The default `id` is the service's name. */
  register(
    service: string,
    options?: InstanceOptions & With<{ node: string }>,
  ): Promise<InstanceReceipt>;
  deregister(instance: InstanceName, options?: With<{ reason: string }>): Promise<RegistryReceipt>;
  /** Renews a TTL check once. A node that does not have the instance says `not_found`. */
  heartbeat(
    instance: InstanceName,
    options?: With<{ status: Status; output: string; check: string }>,
  ): Promise<HeartbeatReceipt>;
  /** An undefined reason ends the maintenance. */
  setMaintenance(
    instance: InstanceName,
    reason: string | undefined,
    options?: CallOptions,
  ): Promise<RegistryReceipt>;
  nodes(options?: Reads): Promise<readonly ServiceNode[]>;
  instancesOn(
    node: string,
    options?: Reads<{ hidden: boolean }>,
  ): Promise<readonly ServiceInstance[]>;
  /** The name of the node that answers, and whether it is cut off. */
  ownNode(options?: CallOptions): Promise<OwnNode>;
  setNodeMaintenance(
    node: string,
    reason: string | undefined,
    options?: CallOptions,
  ): Promise<RegistryReceipt>;
  /** With its instances. */
  removeNode(node: string, options?: With<{ reason: string }>): Promise<RegistryReceipt>;
  /** One page, newest first; by default 100 events. `before` is an index. */
  history(
    options?: Reads<{ service: string; node: string; before: number; limit: number }>,
  ): Promise<readonly ServiceEvent[]>;
  /** Every service, and then each one that changes. A slow loop skips states, but never the last. */
  watch(options?: ServiceWatchOptions): AsyncIterable<ServiceUpdate>;
}

export function servicesOf(loop: RequestLoop): ServiceCalls {
  async function all<Page extends { readonly more: boolean }, Item>(
    [path, read, query]: readonly [string, Read<Page>, Query],
    itemsOf: (page: Page) => readonly Item[],
    nameOf: (item: Item) => string,
    call: CallOptions,
  ): Promise<readonly Item[]> {
    const items: Item[] = [];
    for (let after: string | undefined; ; after = nameOf(items.at(-1) as Item)) {
      const page = await loop.run(
        registryRequest("GET", path, read, { query: { ...query, after } }),
        call,
      );
      items.push(...itemsOf(page));
      if (!page.more) return items;
    }
  }
  const byName = ({ name }: { readonly name: string }): string => name;
  return {
    list: ({ consistency, hidden, prefix, search, ...call } = {}) =>
      all(
        ["/api/services", readServicePage, { consistency, hidden, prefix, search }],
        (page) => page.services,
        byName,
        call,
      ).then(exactFirst),
    async show(service, { available, consistency, hidden, tags, ...call } = {}) {
      const query = { available, consistency, hidden, tag: tags };
      const { more: _, ...whole } = await readInstances(
        (one) => loop.run(one, call),
        service,
        query,
      );
      return whole;
    },
    async register(service, options = {}) {
      const { id = service, node } = options;
      const endpoints = node === undefined ? homesOf(loop, options) : loop.config.endpoints;
      const cluster = loop.cluster === undefined ? {} : { cluster: loop.cluster };
      const isAnywhere = endpoints.length === loop.config.endpoints.length;
      const own = isAnywhere
        ? loop
        : new RequestLoop({ ...loop.config, ...cluster, endpoints }, loop.queue);
      return own.run(registering({ service, id, node }, options), options);
    },
    deregister: async (instance, { reason, ...call } = {}) =>
      loop.run(deregistering(instance, reason), call),
    heartbeat: async (instance, { check, output, status, ...call } = {}) =>
      loop.unqueued.run(beating(instance, { check, output, status }), call),
    setMaintenance: async (instance, reason, call) =>
      loop.run(maintaining({ ...instance }, reason), call),
    nodes: ({ consistency, ...call } = {}) =>
      all([NODES, readNodePage, { consistency }], (page) => page.nodes, byName, call),
    instancesOn: async (node, { consistency, hidden, ...call } = {}) =>
      all(
        [pathOf(node), readNodeInstancePage, { consistency, hidden }],
        (page) => page.instances,
        ({ id }) => id,
        call,
      ),
    ownNode: (call) => loop.run(registryRequest("GET", "/api/registry/self", readOwnNode), call),
    setNodeMaintenance: async (node, reason, call) =>
      loop.run(maintaining(pathOf(node), reason), call),
    removeNode: async (node, { reason, ...call } = {}) =>
      loop.run(
        registryRequest("DELETE", pathOf(node), readRegistryReceipt, { query: { reason } }),
        call,
      ),
    async history({ before, consistency, limit, node, service, ...call } = {}) {
      const query = { before, consistency, limit, node, service };
      const request = registryRequest("GET", "/api/registry/history", readServiceEventPage, {
        query,
      });
      return (await loop.run(request, call)).events;
    },
    watch: (options) => watchServices(loop.unqueued, options),
  };
}

/** The pages themselves are in the order of names, so that a change between two of them loses no service. */
function exactFirst(services: readonly FoundService[]): readonly FoundService[] {
  return services.toSorted((a, b) => Number(b.exact === true) - Number(a.exact === true));
}

const NODES = "/api/registry/nodes";

function pathOf(node: string): string {
  return `${NODES}/${pathSegment("node", node)}`;
}
