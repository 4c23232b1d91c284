import { setTimeout as sleep } from "node:timers/promises";
import { type Allowance, CaucusError, TokenBuckets } from "@caucus/base";
import { ANONYMOUS, permissionsOf, STATE_LEVEL } from "@caucus/kv";
import {
  type AccessControl,
  type Caller,
  CheckedCaller,
  type Credential,
  commandError,
  EXPIRED_CREDENTIAL,
  INVALID_CREDENTIAL,
  NO_CREDENTIAL,
  type Right,
  toHave,
} from "@caucus/node";
import { identityOf, type JwtVerifier, type NodeSecurity } from "@caucus/security";
import type { Auditor } from "../audit/auditor.ts";
import type { Arrival, Call } from "../limits/call.ts";
import { clientNetwork } from "../limits/client-network.ts";
import type { AccessRefusals } from "./access-refusals.ts";
import type { ClientMistakes } from "./client-mistakes.ts";
import { type BadCredential, credentialOf } from "./credentials.ts";

/**
 * H102: the bad credentials of one address. Only they are throttled, so nobody can lock out a
 * neighbour. The aim is to save work and lines of audit; tokens can't be guessed anyway.
 */
const FAILURES: Allowance = { perSecond: 20 / 60, burst: 20 };
const ADDRESSES_MAX = 10_000;
const THROTTLED_PAUSE_MS = 20;
const ANONYMOUS_CREDENTIAL: Credential = { principal: { kind: "acl", hash: ANONYMOUS } };

export interface AuthenticatorParts {
  readonly access: AccessControl;
  readonly security: Pick<NodeSecurity, "mode"> & Partial<Pick<NodeSecurity, "ring">>;
  readonly jwt: JwtVerifier | undefined;
  readonly refusals: AccessRefusals;
  readonly mistakes: Pick<ClientMistakes, "note">;
  readonly auditor: Auditor | undefined;
}

/** H101: finds out who makes a call, on a member with a secret. */
export class Authenticator {
  readonly #parts: AuthenticatorParts;
  readonly #failures = new TokenBuckets(ADDRESSES_MAX, () => performance.now());
  #nextCatchUp: Promise<unknown> | undefined;

  constructor(parts: AuthenticatorParts) {
    this.#parts = parts;
  }

  authenticate(call: Call): Caller | Promise<Caller> {
    const credential = this.#credentialOf(call);
    if (credential instanceof Promise) return credential.then((found) => this.#judge(call, found));
    return this.#judge(call, credential);
  }

  async hasRight(call: Call, right: Right): Promise<boolean> {
    const credential = await this.#credentialOf(call);
    if ("failure" in credential || this.#isMissing(credential) || this.#isTooOld(credential))
      return false;
    return new CheckedCaller(this.#parts.access, credential, () => {}).hasAtOnce([toHave(right)]);
  }

  #credentialOf({ arrival }: Call): ReturnType<typeof credentialOf> {
    const { access, jwt, security } = this.#parts;
    const shown = credentialOf(arrival, jwt, security, access);
    const isAnonymous =
      arrival.takesAnonymous === true &&
      !(shown instanceof Promise) &&
      this.#lacksOwnRights(arrival, shown) &&
      access.level >= STATE_LEVEL.acls &&
      (security.mode === "required" || access.auth.isRequired);
    return isAnonymous ? ANONYMOUS_CREDENTIAL : shown;
  }

  /** In Consul, a certificate only lets its client connect. So one without a role counts as no credential. */
  #lacksOwnRights({ bearer, socket }: Arrival, shown: Credential | BadCredential): boolean {
    if (bearer !== undefined) return false;
    const { access } = this.#parts;
    const identity = identityOf(socket);
    const isValid = identity.kind === "client" && identity.expiresAtMs > access.dateMs();
    // A valid certificate fails only for lack of a name.
    if ("failure" in shown) return isValid && shown.failure === "certificate";
    if (shown.principal === undefined) return true;
    return isValid && permissionsOf(access.view(), shown.principal)?.roles.length === 0;
  }

  #judge(call: Call, credential: Credential | BadCredential): Caller | Promise<Caller> {
    const { access, auditor, refusals } = this.#parts;
    if ("failure" in credential)
      throw refusals.note(call, this.#errorOf(call, credential), credential.failure);
    if (this.#isMissing(credential)) throw refusals.note(call, commandError(NO_CREDENTIAL));
    if (this.#isTooOld(credential) && call.arrival.isRenewal !== true)
      throw refusals.note(call, commandError(EXPIRED_CREDENTIAL));
    const caller = new CheckedCaller(access, credential, (error) => {
      if (error.reason === "invalid_token" && mayBeGuess(credential)) this.#mayFail(call, 1);
      refusals.note(call, error);
    });
    call.caller = caller;
    auditor?.followKeys(call, caller);
    if (!caller.hasAtOnce(call.required)) return this.#judgeAnew(call, caller);
    if (call.arrival.isProbe !== true) caller.countRequest();
    return caller;
  }

  async #judgeAnew(call: Call, caller: CheckedCaller): Promise<Caller> {
    const isUnknown = (): boolean => caller.denial([]) === INVALID_CREDENTIAL;
    if (mayBeGuess(caller) && isUnknown() && !this.#mayFail(call, 0)) {
      await this.#catchUpLater();
      if (isUnknown() && !this.#mayFail(call, 0)) throw this.#throttled(call);
    }
    // A credential that has expired must not use up what its successor is allowed.
    if (caller.denial([]) === undefined && call.arrival.isProbe !== true) caller.countRequest();
    await caller.require(call.required);
    return caller;
  }

  /** Even a throttled address may have a token that is new. All such requests share one read. */
  #catchUpLater(): Promise<unknown> {
    this.#nextCatchUp ??= sleep(THROTTLED_PAUSE_MS).then(() => {
      this.#nextCatchUp = undefined;
      return this.#parts.access.catchUp().catch(() => {});
    });
    return this.#nextCatchUp;
  }

  /** The state may not require a credential yet, but this node does. */
  #isMissing({ principal }: Credential): boolean {
    return principal === undefined && this.#parts.security.mode === "required";
  }

  #isTooOld({ acceptedUntilMs }: Credential): boolean {
    return acceptedUntilMs !== undefined && acceptedUntilMs <= this.#parts.access.dateMs();
  }

  #errorOf(call: Call, { failure, hint }: BadCredential): CaucusError {
    if (failure === "jwt_expired") return commandError(EXPIRED_CREDENTIAL);
    if (failure === "jwt_busy") {
      return CaucusError.overloaded("too many JWTs wait to be verified", {
        outcome: "not_applied",
      });
    }
    if (failure === "certificate" && hint !== undefined)
      this.#parts.mistakes.note(call.arrival.socket, { of: failure, why: hint, listed: "nothing" });
    if (!this.#mayFail(call, 1)) throw this.#throttled(call, hint);
    return commandError({ ...INVALID_CREDENTIAL, message: hint ?? INVALID_CREDENTIAL.message });
  }

  #mayFail({ peer }: Call, failures: number): boolean {
    return this.#failures.spend(clientNetwork(peer.source), FAILURES, failures);
  }

  /** etcd's client repeats a call until it gets this error, so only here does its user see `hint`. */
  #throttled(call: Call, hint?: string): CaucusError {
    const cause = hint === undefined ? "" : `: ${hint}`;
    const message = `the credential is not valid, like more than ${FAILURES.burst} others from this address within a minute${cause}`;
    const error = new CaucusError("rate_limited", message, {
      reason: "invalid_token",
      outcome: "not_applied",
      retryAfterSeconds: 60 / FAILURES.burst,
    });
    return this.#parts.refusals.note(call, error, "throttled");
  }
}

/** A signed token is none. Its holder must get the error after which it signs in again. */
function mayBeGuess({ principal }: Pick<Credential, "principal">): boolean {
  return principal?.kind !== "password";
}
