/** Which part of the registry DNS shows: what a role may discover, or what a token of Consul may read. */
import { type Registry, registeredName, type ServiceEntry } from "@caucus/registry";

export interface Visibility {
  /** The available instances of a service. The array is the same for as long as its content is. */
  entries(service: string): readonly ServiceEntry[];
  hasNode(node: string): boolean;
  hasInstance(node: string, service: string): boolean;
}

/** The rules of a token. When they change, it is another function. */
export type MayRead = (resource: "node" | "service", name: string) => boolean;

type Source = Pick<Registry, "available" | "catalog">;

/** For `mayDiscover`, an empty name stands for all services. A node is shown with any of its instances. */
export function visibleToRole(
  registry: Source,
  mayDiscover: (service: string) => boolean | undefined,
): Visibility {
  return {
    entries: (service) =>
      mayDiscover(service) ? registry.available(registeredName(registry.catalog(), service)) : [],
    hasInstance: (_node, service) => mayDiscover(service) === true,
    hasNode(node) {
      if (mayDiscover("")) return true;
      for (const { service } of registry.catalog().instancesOf(node))
        if (mayDiscover(service)) return true;
      return false;
    },
  };
}

/** As in Consul, an instance takes the rights to read both its service and its node. */
export function visibleToToken(registry: Source, mayRead: MayRead): Visibility {
  const filtered = new WeakMap<readonly ServiceEntry[], readonly ServiceEntry[]>();
  const hasNode = (node: string): boolean => mayRead("node", node);
  const hasInstance = (node: string, service: string): boolean =>
    mayRead("service", service) && hasNode(node);
  return {
    hasNode,
    hasInstance,
    entries(service) {
      const registered = registeredName(registry.catalog(), service);
      const all = registry.available(registered);
      // An alias is judged by its own name.
      if (registered !== service) return all.filter(({ node }) => hasInstance(node.name, service));
      const shown =
        filtered.get(all) ??
        all.filter(({ instance, node }) => hasInstance(node.name, instance.service));
      filtered.set(all, shown);
      return shown;
    },
  };
}
