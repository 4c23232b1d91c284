/**
 * V28: what a list of all services shows. Gateways make a route to each service in such a list, so it
 * lacks the instances that lead to the API of a node. A query by name still finds them.
 */
import { DEFAULT_SERVICE, isImplicit, MEMBERS } from "./announced.ts";
import type { Catalog } from "./catalog.ts";
import type { ServiceEntry, ServiceView } from "./service-view.ts";

const listed = new WeakMap<ServiceView, ServiceView>();

/** `name` is in lower case. A service that is not listed has no entries. */
export function listedService(catalog: Catalog, name: string): ServiceView {
  const view = catalog.service(name);
  if (name !== MEMBERS && name !== DEFAULT_SERVICE) return view;
  // If any instance made the members' name appear, a gateway would ask for it, and get the members too.
  const isListed = ({ instance }: ServiceEntry): boolean =>
    name !== MEMBERS && !isImplicit(instance);
  const shown = listed.get(view) ?? {
    ...view,
    entries: view.entries.filter(isListed),
    hidden: view.hidden.filter(isListed),
  };
  listed.set(view, shown);
  return shown;
}
