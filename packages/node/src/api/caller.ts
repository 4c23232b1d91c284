import type { CaucusError } from "@caucus/base";
import {
  INVALID_CREDENTIAL,
  type Permissions,
  type Principal,
  type RefusedResult,
  type RequiredPermission,
} from "@caucus/kv";
import type { KeyValues } from "./kv-service.ts";
import type { Leases } from "./lease-service.ts";

/** What a client has shown. JWTs and certificates are verified already; a token is not. */
export interface Credential {
  /** Undefined if it has shown nothing. */
  readonly principal: Principal | undefined;
  /** With a token: its SHA-256, in hexadecimal. */
  readonly tokenHash?: string;
  /** With the token of a sign-in: no call begins with it after this date, but open streams go on. */
  readonly acceptedUntilMs?: number;
  /** Whether it has ended for a reason that only this node knows, such as a removed signing key. */
  readonly isWithdrawn?: () => boolean;
}

/**
 * One client of a node. It reaches keys and leases only through this, so no route can forget a
 * check. Refusals are CaucusError `unauthenticated`, `permission_denied` or `rate_limited`.
 */
export interface Caller {
  /** `watch` can't wait for newer rights, so `require` the reading of its range first. */
  readonly keyValues: KeyValues;
  readonly leases: Leases;
  /** Rejects unless the client may have all that is demanded. */
  require(demands: readonly RequiredPermission[]): Promise<void>;
  /**
   * For whatever lasts longer than one answer, after `require`: calls `end` once the client may no
   * longer have it.
   * @throws CaucusError if that is so already, or if its user has too many streams
   */
  hold(demands: readonly RequiredPermission[], end: (error: CaucusError) => void): Hold;
  /** @throws CaucusError `rate_limited` if its user sends too many */
  countRequest(): void;
}

/** A read, watch or write that was permitted. */
export interface KeyUse {
  readonly demands: readonly RequiredPermission[];
  readonly isWrite: boolean;
  readonly revision?: number;
  readonly error?: CaucusError;
}

export interface Hold {
  /** Asks now. After a no, `end` follows. */
  stands(): boolean;
  /** Call this when the stream has ended. */
  release(): void;
}

/** Any client of a node that has no secret. */
export function uncheckedCaller(service: KeyValues & Leases): Caller {
  const hold: Hold = { stands: () => true, release: () => {} };
  const caller: Caller = {
    keyValues: service,
    leases: service,
    require: async () => {},
    hold: () => hold,
    countRequest: () => {},
  };
  return withRights(caller, ALL_RIGHTS);
}

/** What the packages of Caucus ask about a caller. `CheckedCaller` describes the fields. */
export interface CallerRights {
  denial(demands: readonly RequiredPermission[]): RefusedResult | undefined;
  hasAtOnce(demands: readonly RequiredPermission[]): boolean;
  checkAnew?(demands: readonly RequiredPermission[]): Promise<void>;
  readonly used?: ((use: KeyUse) => void) | undefined;
  countStream?(): (() => void) | undefined;
  readonly principal?: Principal | undefined;
  readonly permissions?: Permissions | undefined;
  readonly acceptedUntilMs?: number | undefined;
  readonly demands?: readonly RequiredPermission[];
}

const ALL_RIGHTS: CallerRights = { denial: () => undefined, hasAtOnce: () => true };
const NO_RIGHTS: CallerRights = { denial: () => INVALID_CREDENTIAL, hasAtOnce: () => false };

const RIGHTS = Symbol("rights");
/** It names its caller, so that a copy or a wrapper of that inherits no right. */
type Marked = Caller & { [RIGHTS]?: { readonly of: Caller; readonly rights: CallerRights } };

export function withRights(caller: Caller, rights: CallerRights): Caller {
  (caller as Marked)[RIGHTS] = { of: caller, rights };
  return caller;
}

/** A caller that this package has not made has no rights. */
export function rightsOf(caller: Caller | undefined): CallerRights {
  const mark = (caller as Marked | undefined)?.[RIGHTS];
  return mark !== undefined && mark.of === caller ? mark.rights : NO_RIGHTS;
}

/** Judges by what this node has applied, however old that is. */
export function may(caller: Caller, ...demands: readonly RequiredPermission[]): boolean {
  return rightsOf(caller).denial(demands) === undefined;
}
