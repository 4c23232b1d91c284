/** Finds the claims to locks, and Consul's sessions, whose owners could not make them any more. */

import { ACL_USER_PREFIX } from "../../model/consul-acl.ts";
import { type ConsulCommand, leaseOfSession } from "../../model/consul-command.ts";
import { leaseId, PLACE_BOUNDS, placeLock } from "../../model/key-layout.ts";
import { keyAfter } from "../../model/key-range.ts";
import { LOCK_NAME_BYTES_MAX, type ReleaseLock } from "../../model/lock-command.ts";
import { type Principal, USER_PREFIXES } from "../../model/rights.ts";
import type { LeaseRecord } from "../../model/state-records.ts";
import type { StateReader } from "../../model/state-store.ts";
import { PLACE_RECORD } from "../../wire/lock-codec.ts";
import { readAcl } from "../acl/acl-records.ts";
import { listConsulSessions } from "../consul/session-records.ts";
import { readLease } from "../leases/lease-records.ts";
import { claimKey } from "../locks/lock-queue.ts";
import { readAuthRecord } from "./auth-records.ts";
import { authorize } from "./authorize.ts";
import { keysOfLease } from "./leased-keys.ts";
import { type AuthView, hasEtcdUsers } from "./permissions.ts";
import { onKeys, TO_HAVE_LEASES, toLock } from "./required-permission.ts";

const PAGE_CLAIMS = 500;
const PAGE_SESSIONS = 100;
/** A session is judged by so many of the keys that it holds. */
const JUDGED_KEYS_MAX = 16;

/** The ids of all tokens, by their label. */
export type TokensByLabel = ReadonlyMap<string, readonly string[]>;

export interface LapsedClaims {
  readonly releases: readonly ReleaseLock[];
  /** Pass it as `from` to look at the next claims; undefined after the last one. */
  readonly next: Uint8Array | undefined;
}

/** Looks at one page of all claims. */
export function findLapsedClaims(
  view: AuthView & { readonly state: StateReader },
  tokens: TokensByLabel,
  from: Uint8Array = PLACE_BOUNDS.from,
): LapsedClaims {
  const rows = view.state.scan({ from, to: PLACE_BOUNDS.to, limit: PAGE_CLAIMS });
  const releases = rows.flatMap(({ key, value }): ReleaseLock[] => {
    const [lease, lock] = [leaseId(key), placeLock(key)];
    // Such a key only looks like a claim: no command can name its lock.
    if (lock.length > LOCK_NAME_BYTES_MAX) return [];
    const record = readLease(view.state, lease);
    const { attempt, token } = PLACE_RECORD.decode(value);
    // A claim for which nobody has asked was written as an ordinary key.
    const demands = attempt > 0 ? toLock(lock) : [onKeys("write", { key: claimKey(lock, lease) })];
    const stands = (principal: Principal): boolean =>
      authorize(view, principal, demands) === undefined;
    if (record === undefined || principalsOf(view, record, tokens).some(stands)) return [];
    return [{ kind: "release-lock", lock, lease, token }];
  });
  const last = rows[PAGE_CLAIMS - 1];
  return { releases, next: last && keyAfter(last.key) };
}

/** Like {@link findLapsedClaims}. A session without a time to live would otherwise hold its keys for ever. */
export function findLapsedSessions(
  view: AuthView & { readonly state: StateReader },
  tokens: TokensByLabel,
  from?: Uint8Array,
): { readonly releases: readonly ConsulCommand[]; readonly next: Uint8Array | undefined } {
  const { next, sessions } = listConsulSessions(view.state, {}, PAGE_SESSIONS, from);
  const releases = sessions.flatMap((record): ConsulCommand[] => {
    // As in Consul, a session outlasts the token that has created it.
    if (record.owner.startsWith(ACL_USER_PREFIX)) return [];
    const { id } = record.consulSession;
    const demands = [TO_HAVE_LEASES];
    for (const key of keysOfLease(view.state, leaseOfSession(id), undefined, JUDGED_KEYS_MAX))
      if (demands.push(onKeys("write", { key })) > JUDGED_KEYS_MAX) break;
    const stands = (principal: Principal): boolean =>
      authorize(view, principal, demands) === undefined;
    return principalsOf(view, record, tokens).some(stands)
      ? []
      : [{ kind: "destroy-consul-session", id }];
  });
  return { releases, next };
}

/**
 * The credentials that the owner of a lease may have now. The cluster can't know whether a JWT or a
 * certificate has been replaced by a newer one. If not, the lease can't be renewed, and expires.
 */
function principalsOf(
  view: AuthView,
  { jwtRoles, owner }: LeaseRecord,
  tokens: TokensByLabel,
): readonly Principal[] {
  const prefix = owner.slice(0, owner.indexOf(":") + 1);
  const name = owner.slice(prefix.length);
  const certificates = [undefined, ...jwtRoles].map(
    (role): Principal => ({ kind: "certificate", name, expiresAtMs: 0, role }),
  );
  switch (prefix) {
    case USER_PREFIXES.token:
      return (tokens.get(name) ?? []).map((id) => ({ kind: "token", id }));
    case USER_PREFIXES.password: {
      const password = readAuthRecord(view.state, "user", owner)?.password;
      if (hasEtcdUsers(view)) return certificates;
      return password === undefined ? [] : [{ kind: "password", name, passwordId: password.id }];
    }
    case USER_PREFIXES.certificate:
      return certificates;
    case USER_PREFIXES.jwt:
      return [{ kind: "jwt", name, roles: jwtRoles, expiresAtMs: 0 }];
    case ACL_USER_PREFIX: {
      const alias = readAcl(view.state, `token/${name}`)?.alias;
      return alias === undefined ? [] : [{ kind: "acl", hash: alias.slice("token/".length) }];
    }
    default:
      // The lease is root's, or older than authentication.
      return [{ kind: "root" }];
  }
}
