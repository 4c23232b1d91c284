import type { Access } from "../limits/call.ts";

/**
 * - `probe`: a health check, or metrics.
 * - `renewal`: keeps a lease, a session, a check or an agent alive, or has to be asked before that.
 * - `wait`: its client may ask it to wait for a change, or for a lock.
 * - `stream`: lasts until its client goes.
 */
export type RouteKind = "probe" | "renewal" | "wait" | "stream" | "plain";

/** What an HTTP route or a method of etcd declares. Admission derives all exemptions from it. */
export interface Route<Request = never> {
  readonly access: Access | "public";
  readonly kind: RouteKind;
  /**
   * `member`, the default: an agent passes the request on. `node`: it concerns the node that is asked.
   * `registry`: each node responds from its copy, and the handler checks the permissions.
   */
  readonly servedBy?: "member" | "node" | "registry";
  /** The key under whose prefixes `caucus top` counts a request. */
  readonly keyOf?: (request: Request) => unknown;
}

/** The clients of an agent share its address, and must not use up what keeps the agent present. */
export function isAgentsOwn({ access }: Route): boolean {
  return access === "registry:node";
}

/** H23: whether its requests count towards the rate of their address. */
export function isRated(route: Route): boolean {
  return route.kind !== "probe" && !isAgentsOwn(route);
}

/** H241: leases stay alive, agents stay present, and operators can undo a throttle. */
export function isThrottled(route: Route): boolean {
  const { access, kind } = route;
  const isOfOperator = access === "cluster:operate" || access === "auth:manage";
  return isRated(route) && kind !== "renewal" && !isOfOperator;
}
