/** Consul's clients find its servers as the service `consul`, so its API and DNS take that for `caucus`. */
import { foldCase } from "@caucus/kv";
import { MEMBERS } from "./announced.ts";
import type { Catalog } from "./catalog.ts";
import type { ServiceEntry } from "./service-view.ts";

const SERVERS = "consul";

/** The service that a name stands for. One that is really registered as `consul` keeps that name. */
export function registeredName(catalog: Catalog, name: string): string {
  return foldCase(name) === SERVERS && catalog.service(name).entries.length === 0 ? MEMBERS : name;
}

/** The entries of {@link registeredName}, under the name that was asked for, by which rights count. */
export function entriesOfName(catalog: Catalog, name: string): readonly ServiceEntry[] {
  const registered = registeredName(catalog, name);
  const { entries } = catalog.service(registered);
  if (registered === name) return entries;
  return entries.map((entry) => ({
    ...entry,
    instance: { ...entry.instance, service: SERVERS, id: SERVERS },
  }));
}
