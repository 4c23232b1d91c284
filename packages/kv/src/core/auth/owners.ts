/** K83: a lease or a session belongs to the user that has asked for it. */
import { assert, type Steps } from "@caucus/base";
import type { Command } from "../../model/command.ts";
import type { RestrictedTxn } from "../../model/consul-command.ts";
import { type Principal, ROLES_MAX } from "../../model/rights.ts";
import { STATE_LEVEL } from "../../model/state-level.ts";
import type { StateCounters } from "../../model/state-records.ts";
import { type Executed, type Execution, inSteps, refused } from "../command-type.ts";
import { readConsulSession } from "../consul/session-records.ts";
import { disposableLeaseOf, readLease, writeLease } from "../leases/lease-records.ts";
import type { PendingState } from "../pending-state.ts";
import { readSession, writeSession } from "../sessions.ts";
import { mayAttach, mayDestroy, mayRevoke } from "./leased-keys.ts";
import { permissionsOf } from "./permissions.ts";
import { changeHoldings, readHoldings } from "./quota-records.ts";
import { executeWithinQuotas } from "./quotas.ts";
import type { RequiredPermission } from "./required-permission.ts";

/** A command that `authorize` has allowed. */
export interface Allowed {
  readonly command: Command;
  readonly principal: Principal | undefined;
  readonly required: readonly RequiredPermission[];
}

/** Executes a command within the limits of its user, who then owns what it has made. */
export function executeAllowed(
  state: PendingState,
  counters: StateCounters,
  allowed: Allowed,
): Execution {
  const { command, principal, required } = allowed;
  if (
    command.kind === "consul-txn" &&
    principal?.kind === "acl" &&
    counters.level >= STATE_LEVEL.guards
  ) {
    const readable = permissionsOf({ state, ...counters }, principal)?.ranges.read ?? [];
    const restricted: RestrictedTxn = {
      kind: command.kind,
      operations: command.operations,
      readable,
    };
    return executeWithinQuotas(state, counters, restricted);
  }
  if (principal?.kind === "jwt" || principal?.kind === "certificate")
    noteRoles(state, counters, principal, required);
  const inner = command.kind === "fenced" ? command.command : command;
  const concernsOwner =
    inner.kind === "end-lease" ||
    inner.kind === "destroy-consul-session" ||
    required.some(({ kind }) => kind === "another") ||
    (putsKeys(inner) && required.some(({ kind }) => kind === "lease"));
  return principal !== undefined && concernsOwner
    ? executeAsOwner(state, counters, allowed, principal)
    : executeWithinQuotas(state, counters, command);
}

function* executeAsOwner(
  state: PendingState,
  counters: StateCounters,
  { command, required }: Allowed,
  principal: Principal,
): Steps<Executed> {
  const inner = command.kind === "fenced" ? command.command : command;
  if (inner.kind === "end-lease" && counters.level >= STATE_LEVEL.leasedKeys) {
    const revoker = permissionsOf({ state, ...counters }, principal);
    if (revoker !== undefined && !(yield* mayRevoke(state, revoker, inner.lease))) {
      const message = `${revoker.user} may not revoke lease ${inner.lease}, because it may not delete all of its keys`;
      return refused(counters, "permission-denied", message);
    }
  }
  const writer = putsKeys(inner) && permissionsOf({ state, ...counters }, principal);
  if (writer && writer.isOfEtcd === true) {
    for (const lease of leasesIn(required)) {
      if (yield* mayAttach(state, writer, lease)) continue;
      const message = `${writer.user} may not use lease ${lease}, because it may not write all of its keys`;
      return refused(counters, "permission-denied", message);
    }
  }
  const doomed = inner.kind === "destroy-consul-session" && readConsulSession(state, inner.id);
  const destroyer = doomed && permissionsOf({ state, ...counters }, principal);
  if (doomed && destroyer && !(yield* mayDestroy(state, destroyer, doomed))) {
    const message = `${destroyer.user} may not destroy session ${doomed.consulSession.id}: that takes leases:manage, or the rights to acquire all of its keys, of which it must have one`;
    return refused(counters, "permission-denied", message);
  }
  const of = required.find((permission) => permission.kind === "another")?.of;
  if (of === undefined) {
    return yield* inSteps(executeWithinQuotas(state, counters, command));
  }
  const permissions = permissionsOf({ state, ...counters }, principal);
  assert(permissions !== undefined, "a principal that is allowed something has permissions");
  const { limits, user: owner } = permissions;
  const held = readHoldings(state, owner)[of];
  const isFull = limits[of] > 0 && held >= limits[of];
  // K55: a lease that replaces another one needs no room.
  if (
    isFull &&
    (inner.kind !== "leased-put" || disposableLeaseOf(state, inner.key)?.owner !== owner)
  ) {
    return refused(counters, "quota", `${owner} has ${held} ${of}, allowed are ${limits[of]}`);
  }
  const executed = yield* inSteps(executeWithinQuotas(state, counters, command));
  const { result } = executed;
  if (result.kind === "lease") {
    const lease = readLease(state, result.lease);
    assert(lease !== undefined, "a lease that was just granted exists");
    writeLease(state, result.lease, { ...lease, owner, jwtRoles: rolesShownBy(principal) });
  } else if (result.kind === "session") {
    const session = readSession(state, result.session);
    assert(session !== undefined, "a session that was just opened exists");
    writeSession(state, result.session, { ...session, owner });
  } else return executed;
  changeHoldings(state, owner, of, 1);
  return executed;
}

function putsKeys({ kind }: Command): boolean {
  return kind === "transact" || kind === "leased-put";
}

function leasesIn(required: readonly RequiredPermission[]): ReadonlySet<bigint> {
  return new Set(required.flatMap((each) => (each.kind === "lease" ? each.lease : [])));
}

/** The roles that the state does not know of. */
function rolesShownBy(principal: Principal): readonly string[] {
  if (principal.kind === "jwt") return principal.roles;
  return principal.kind === "certificate" && principal.role !== undefined ? [principal.role] : [];
}

/** A newer credential may show more roles, and make a claim by them. The lease must know, or that would lapse. */
function noteRoles(
  state: PendingState,
  counters: StateCounters,
  principal: Principal,
  required: readonly RequiredPermission[],
): void {
  const roles = rolesShownBy(principal);
  for (const lease of roles.length > 0 ? leasesIn(required) : []) {
    const record = readLease(state, lease);
    if (record === undefined || roles.every((role) => record.jwtRoles.includes(role))) continue;
    if (record.owner !== permissionsOf({ state, ...counters }, principal)?.user) continue;
    const jwtRoles = [...new Set([...roles, ...record.jwtRoles])].slice(0, ROLES_MAX);
    writeLease(state, lease, { ...record, jwtRoles });
  }
}
