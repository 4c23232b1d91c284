/** The instance that mirrors the service which a node announces by gossip. */
import type { Pairs, Registration } from "@caucus/kv";

export const ANNOUNCED_ID = "caucus-announced";

/** The service that a node announces unless `--service` or `/update_service` names one. */
export const DEFAULT_SERVICE = "api_gateway";
const CHOSEN_KEY = "chosen";

/** Only the default service needs a mark to show that somebody chose it. */
export function announcedMeta(service: string, shard: number, isChosen: boolean): Pairs {
  const mark: Pairs = isChosen && service === DEFAULT_SERVICE ? [[CHOSEN_KEY, "true"]] : [];
  return [...mark, ["shard", String(shard)]];
}

/**
 * Whether nobody asked for this instance. Consul's API, DNS and all lists leave it out, because their
 * consumers take every listed instance as a target.
 */
export function isImplicit({ id, meta, service }: Registration): boolean {
  return (
    id === ANNOUNCED_ID && service === DEFAULT_SERVICE && !meta.some(([key]) => key === CHOSEN_KEY)
  );
}

/** The service, and the id, under which members register their HTTP API. */
export const MEMBERS = "caucus";

/** V28: whether a node has registered the instance unasked, with the address of its own API. */
export function isOwnApi(instance: Registration): boolean {
  const { id, isDeclared, service } = instance;
  return isImplicit(instance) || (isDeclared && id === MEMBERS && service === MEMBERS);
}
