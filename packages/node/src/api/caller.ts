import type { CaucusError } from "@caucus/base";
import type { Permissions, Principal, RefusedResult, RequiredPermission } from "@caucus/kv";
import type { KeyValues } from "./key-values.ts";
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
  /** Undefined if the client has shown no credential, or needs none. */
  readonly principal: Principal | undefined;
  /** As they were when the credential was last found to be genuine; undefined if it never was. */
  readonly permissions: Permissions | undefined;
  /** In ms since the epoch; undefined unless its credential is the token of a sign-in. */
  readonly acceptedUntilMs: number | undefined;
  /** What was judged last. */
  readonly demands: readonly RequiredPermission[];
  /** Set by whoever wants to be told. */
  readonly used: ((use: KeyUse) => void) | undefined;
  /** Judges by what this node has applied, however old that is. */
  denial(demands: readonly RequiredPermission[]): RefusedResult | undefined;
  /** Whether {@link require} would succeed without waiting for anything. */
  hasAtOnce(demands: readonly RequiredPermission[]): boolean;
  /** Like {@link require}, but always catches up first. */
  checkAnew(demands: readonly RequiredPermission[]): Promise<void>;
  /** Rejects unless the client may have all that is demanded. */
  require(demands: readonly RequiredPermission[]): Promise<void>;
  /**
   * For whatever lasts longer than one answer, after `require`: calls `end` once the client may no
   * longer have it. Unless it `isStream`, the default, it does not count towards the streams of its user.
   * @throws CaucusError if that is so already, or if its user has too many streams
   */
  hold(
    demands: readonly RequiredPermission[],
    end: (error: CaucusError) => void,
    isStream?: boolean,
  ): Hold;
  /** Counts one more stream of its user, and returns what ends it. */
  countStream(): (() => void) | undefined;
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
  return {
    keyValues: service,
    leases: service,
    principal: undefined,
    permissions: undefined,
    acceptedUntilMs: undefined,
    demands: [],
    used: undefined,
    denial: () => undefined,
    hasAtOnce: () => true,
    checkAnew: async () => {},
    require: async () => {},
    hold: () => hold,
    countStream: () => undefined,
    countRequest: () => {},
  };
}

/** Judges by what this node has applied, however old that is. */
export function may(caller: Caller, ...demands: readonly RequiredPermission[]): boolean {
  return caller.denial(demands) === undefined;
}
