import { type AclRights, ANONYMOUS } from "@caucus/kv";
import type { Caller } from "../api/caller.ts";

/**
 * H104: how a caller counts in the limits of a node. A `user` has a credential, or needs none. A
 * `stranger` has none, and gets a small share. A `guest` is a stranger to whom an admin has given rights:
 * it may also use what users leave free, until they need it.
 */
export type Standing = "user" | "guest" | "stranger";

/** For a caller that a member has authenticated. */
export function standingOf({
  permissions,
  principal,
}: Pick<Caller, "permissions" | "principal">): Standing {
  // Only the clients of a port's anonymous role have a certificate without an end.
  if (principal?.kind === "certificate") return principal.expiresAtMs === 0 ? "guest" : "user";
  return principal?.kind === "acl" && principal.hash === ANONYMOUS
    ? anonymousStanding(permissions?.acl)
    : "user";
}

/** The standing of Consul's anonymous token, if it has these rules. */
export function anonymousStanding(acl: AclRights | undefined): Standing {
  return Object.values(acl?.spelled ?? {}).some(({ read }) => read.length > 0)
    ? "guest"
    : "stranger";
}
