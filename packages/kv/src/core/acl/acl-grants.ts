/** K142: what the rules of a token of Consul allow, in the terms of all APIs. */
import type { AclAccess, AclResource } from "../../model/consul-acl.ts";
import type { KeyRange } from "../../model/key-range.ts";
import type { GrantVerb, Right } from "../../model/rights.ts";
import { type AclRights, aclAllows } from "./acl-rights.ts";

/** The rights that follow from an access to all names of each of some resources. */
const RIGHTS_BY_ACCESS: readonly (readonly [Right, AclAccess, ...AclResource[]])[] = [
  ["gossip:read", "read", "node", "service"],
  ["cluster:view", "read", "operator"],
  ["metrics", "read", "agent"],
  // In Consul too, such a token can take a snapshot, and make a token that may do everything.
  ["backup", "write", "acl"],
  ["auth:manage", "write", "acl"],
];

interface AclGrants {
  readonly ranges: Readonly<Record<GrantVerb, readonly KeyRange[]>>;
  readonly rights: ReadonlySet<Right>;
}

const known = new WeakMap<AclRights, AclGrants>();

export function aclGrants(acl: AclRights): AclGrants {
  const before = known.get(acl);
  if (before !== undefined) return before;
  const { read, write } = acl.spelled.key;
  const { service } = acl.folded;
  const discover = aclAllows(acl, { resource: "node", access: "read" }) ? service.read : [];
  const rights = RIGHTS_BY_ACCESS.filter(([, access, ...resources]) =>
    resources.every((resource) => aclAllows(acl, { resource, access })),
  );
  const grants = {
    ranges: { read, write, delete: write, lock: write, register: service.write, discover },
    rights: new Set(rights.map(([right]) => right)),
  };
  known.set(acl, grants);
  return grants;
}
