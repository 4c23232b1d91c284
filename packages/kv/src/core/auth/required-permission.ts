/** What a request may require of its principal. `authorize.ts` decides whether it has that. */

import type { Holdings } from "../../model/auth-command.ts";
import type { KeySelection } from "../../model/key-range.ts";
import type { FencingToken } from "../../model/lock-command.ts";
import type { GrantVerb, Right } from "../../model/rights.ts";
import type { AclDemand } from "../acl/acl-rights.ts";
import { claimRange } from "../locks/lock-queue.ts";

export type RequiredPermission = Permission & {
  /** K142: a token of Consul needs one of these instead; nothing if there is none. */
  readonly acl?: readonly AclPermission[];
};

/** With `node`, the name is that of this node, as it is spelled in the registry. */
export type AclPermission = AclDemand & { readonly node?: string };

type Permission =
  /** Any credential has this, unless `acl` says otherwise. */
  | { readonly kind: "any" }
  | { readonly kind: "keys"; readonly verb: GrantVerb; readonly keys: KeySelection }
  /** K140: with `isWaivedByEtcd`, a user of etcd does not need the right. */
  | { readonly kind: "right"; readonly right: Right; readonly isWaivedByEtcd?: boolean }
  /** To be its owner. What does not exist has none, and fails later for that reason. */
  | { readonly kind: "lease"; readonly lease: bigint }
  | { readonly kind: "session"; readonly session: number }
  /** To be its creator, and to be allowed what its end would do to `key`. */
  | { readonly kind: "consul-session"; readonly id: string; readonly key?: Uint8Array }
  /** Any user has this. Who may end a session depends on its keys, so `owners.ts` judges that. */
  | { readonly kind: "consul-session-end"; readonly id: string }
  | ({ readonly kind: "holder" } & FencingToken)
  /** To speak for a node of the registry, and to be the `owner` that a claim names. */
  | { readonly kind: "node"; readonly node: string; readonly owner?: string }
  /** To have a use for another one. */
  | { readonly kind: "another"; readonly of: keyof Holdings }
  /** To be a member or root. */
  | { readonly kind: "secret" }
  /** The same once authentication is required; until then, members may be unable to prove it. */
  | { readonly kind: "member" };

export function onKeys(verb: GrantVerb, keys: KeySelection): RequiredPermission {
  return { kind: "keys", verb, keys };
}

export function toHave(right: Right): RequiredPermission {
  return { kind: "right", right };
}

/** To hold a lock or wait for it. Whoever does either learns who else does. */
export function toLock(lock: Uint8Array): RequiredPermission[] {
  const claims = claimRange(lock);
  return [onKeys("lock", claims), onKeys("read", claims)];
}

export const TO_BE_MEMBER: RequiredPermission = { kind: "member" };
export const TO_HAVE_SECRET: RequiredPermission = { kind: "secret" };
export const TO_HAVE_LEASES: RequiredPermission = { kind: "another", of: "leases" };

/** The end of the lease will delete the key. */
export function onLeasedKey(key: KeySelection): RequiredPermission[] {
  return [onKeys("write", key), onKeys("delete", key)];
}

/** Asks nothing of a credential that is no token of Consul. */
export function ofAcl(...acl: readonly AclPermission[]): RequiredPermission {
  return { kind: "any", acl };
}
