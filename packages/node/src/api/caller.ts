import type { CaucusError } from "@caucus/base";
import type { Principal, RequiredPermission } from "@caucus/kv";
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
  return {
    keyValues: service,
    leases: service,
    require: async () => {},
    hold: () => hold,
    countRequest: () => {},
  };
}
