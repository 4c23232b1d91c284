/**
 * K80: the one function that decides about access. Nodes call it when a request arrives and while a
 * stream is open, and every replica calls it again when it applies the entry. It sees the principal
 * and the replicated state, and nothing of the node (docs/design/security.md).
 */
import { assertNever, utf8At } from "@caucus/base";
import { covers, describeKeys } from "../../model/key-range.ts";
import type { RefusedResult } from "../../model/result.ts";
import { isServiceVerb, type Principal, USER_PREFIXES } from "../../model/rights.ts";
import type { LeaseRecord } from "../../model/state-records.ts";
import type { PointReader } from "../../model/state-store.ts";
import { type AclRights, aclAllows, describeAclDemand } from "../acl/acl-rights.ts";
import { readConsulSession } from "../consul/session-records.ts";
import { readLease } from "../leases/lease-records.ts";
import { isFirstClaim, readQueue } from "../locks/lock-queue.ts";
import { readRegistryNode, spelledNode } from "../registry/registry-records.ts";
import { readSession } from "../sessions.ts";
import { type AuthView, expiryOf, type Permissions, permissionsOf } from "./permissions.ts";
import type { AclPermission, RequiredPermission } from "./required-permission.ts";

/** One text for all that is wrong with a credential, so that it helps nobody who guesses. */
export const INVALID_CREDENTIAL: RefusedResult = refusal(
  "invalid-credential",
  "the credential is not valid: it is malformed or unknown, or has been revoked",
);
export const NO_CREDENTIAL: RefusedResult = refusal(
  "no-credential",
  "this request needs a credential: a token, a JWT or a client certificate",
);
export const EXPIRED_CREDENTIAL: RefusedResult = refusal(
  "expired-credential",
  "the credential has expired",
);

/** Returns why the principal can't have what is required; undefined if it can. */
export function authorize(
  view: AuthView,
  principal: Principal | undefined,
  required: readonly RequiredPermission[],
): RefusedResult | undefined {
  if (principal === undefined) {
    return view.auth.isRequired || required.some(outlastsAnonymity) ? NO_CREDENTIAL : undefined;
  }
  if (principal.kind === "root" || principal.kind === "member") return undefined;
  const permissions = permissionsOf(view, principal);
  if (permissions === undefined) return INVALID_CREDENTIAL;
  const expiresAtMs = expiryOf(principal, permissions);
  if (expiresAtMs !== 0 && expiresAtMs <= view.dateMs) return EXPIRED_CREDENTIAL;
  const unmet = required.find((permission) => !meets(view.state, permissions, permission));
  if (unmet === undefined) return undefined;
  return refusal(
    "permission-denied",
    `${permissions.user} ${(permissions.acl && describeAclLack(unmet)) ?? describeLack(unmet)}`,
  );
}

/** While anybody may write, nobody must be able to make a token for the time after that. */
function outlastsAnonymity(permission: RequiredPermission): boolean {
  return (
    permission.kind === "secret" ||
    (permission.kind === "right" && permission.right === "auth:manage")
  );
}

function meets(
  state: PointReader,
  permissions: Permissions,
  permission: RequiredPermission,
): boolean {
  const { acl, ranges, rights } = permissions;
  if (acl !== undefined && permission.acl !== undefined)
    return permission.acl.length === 0 || permission.acl.some((each) => allows(state, acl, each));
  switch (permission.kind) {
    case "any":
      return true;
    case "keys":
      return covers(ranges[permission.verb] ?? [], permission.keys);
    case "right":
      return (
        rights.has(permission.right) ||
        (permission.right === "history:compact" && rights.has("cluster:operate")) ||
        (permission.isWaivedByEtcd === true && permissions.isOfEtcd === true)
      );
    case "lease":
      return mayUse(state, permissions, readLease(state, permission.lease));
    case "session":
      return owns(permissions, readSession(state, permission.session));
    case "consul-session": {
      const { id, key } = permission;
      const found = readConsulSession(state, id);
      if (found === undefined || acl !== undefined) return true;
      const deletes = key !== undefined && found.consulSession.behavior === "delete";
      return found.owner === permissions.user && (!deletes || covers(ranges.delete, { key }));
    }
    case "consul-session-end":
      return (
        acl === undefined || mayUse(state, permissions, readConsulSession(state, permission.id))
      );
    case "holder": {
      const lease = readLease(state, readQueue(state, permission.lock).first);
      // K191: nothing can be deferred here. A claim behind a deleted one waits when it is executed.
      return !isFirstClaim(state, permission) || owns(permissions, lease);
    }
    case "node": {
      const owners = [
        readRegistryNode(state, permission.node)?.owner || undefined,
        permission.owner,
      ];
      return (
        rights.has("registry:node") &&
        owners.every((owner) => owner === undefined || owner === permissions.user)
      );
    }
    case "another":
      if (acl !== undefined) return acl.folded.session.write.length > 0;
      return (
        rights.has("leases:manage") ||
        (permission.of === "leases" && permissions.isOfEtcd === true) ||
        ranges.write.length + ranges.delete.length + ranges.lock.length > 0
      );
    case "secret":
    case "member":
      return false;
    default:
      return assertNever(permission);
  }
}

function allows(state: PointReader, acl: AclRights, permission: AclPermission): boolean {
  const { access, node, resource } = permission;
  if (node === undefined) return aclAllows(acl, permission);
  return aclAllows(acl, { resource, access, name: spelledNode(state, node) });
}

/** K140: the users of etcd share their leases, and those that an import has left without an owner. */
function mayUse(
  state: PointReader,
  permissions: Permissions,
  lease: LeaseRecord | undefined,
): boolean {
  const node = lease?.consulSession?.node;
  if (permissions.acl !== undefined && node !== undefined)
    return allows(state, permissions.acl, { resource: "session", access: "write", node });
  if (lease === undefined || owns(permissions, lease)) return true;
  const isShared = lease.owner === "" || lease.owner.startsWith(USER_PREFIXES.password);
  return isShared && permissions.isOfEtcd === true && lease.consulSession === undefined;
}

function owns(
  { rights, user }: Permissions,
  thing: { readonly owner: string } | undefined,
): boolean {
  return thing === undefined || thing.owner === user || rights.has("leases:manage");
}

function describeAclLack({ acl: [first] = [], kind }: RequiredPermission): string | undefined {
  if (first !== undefined)
    return `lacks ${describeAclDemand({ resource: first.resource, access: first.access, name: first.node ?? first.name })}`;
  return kind === "another" ? "lacks session:write" : undefined;
}

function describeLack(permission: RequiredPermission): string {
  switch (permission.kind) {
    case "keys":
      return `may not ${permission.verb} ${describeSubject(permission)}`;
    case "node":
      return `may not speak for node ${permission.node}: that takes the right registry:node, and a name that no other user has claimed`;
    case "right":
      return `does not have the right ${permission.right}`;
    case "lease":
      return `does not own lease ${permission.lease}`;
    case "session":
      return `does not own session ${permission.session}`;
    case "consul-session":
      return `has not created session ${permission.id}${permission.key ? ", or may not delete the key as its end would" : ""}`;
    case "consul-session-end":
      return `may not destroy session ${permission.id}`;
    case "holder":
      return `does not own the claim with token ${permission.token}`;
    case "another":
      return `may not have ${permission.of}, because it may not write, delete or lock any key`;
    case "any":
    case "secret":
    case "member":
      return "may not do this: it takes the cluster's secret";
    default:
      return assertNever(permission);
  }
}

function describeSubject({ keys, verb }: Extract<RequiredPermission, { kind: "keys" }>): string {
  if (!isServiceVerb(verb)) return describeKeys(keys);
  if (!("key" in keys)) return "all services";
  return `the service ${JSON.stringify(utf8At(keys.key, 0, keys.key.length))}`;
}

function refusal(reason: RefusedResult["reason"], message: string): RefusedResult {
  return { kind: "refused", reason, message };
}
