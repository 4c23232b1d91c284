import type { ServiceInstance } from "@caucus/client";

/**
 * A node that gossips announces one service, by default `api_gateway`, and the registry mirrors that
 * as an instance. Lists of services leave out the default, since nobody asked for it.
 */
export const ANNOUNCED_ID = "caucus-announced";
export const DEFAULT_SERVICE = "api_gateway";

/** Whether a node has registered it unasked, so that lists of services leave it out. */
export function isOwnApi({ declared, id, meta, service }: ServiceInstance): boolean {
  if (id === ANNOUNCED_ID) return service === DEFAULT_SERVICE && !("chosen" in meta);
  return declared && id === "caucus" && service === "caucus";
}
