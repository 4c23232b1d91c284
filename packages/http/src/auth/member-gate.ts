import { setTimeout as sleep } from "node:timers/promises";
import { CaucusError } from "@caucus/base";
import {
  type AccessControl,
  CheckedCaller,
  commandError,
  type Demand,
  EXPIRED_CREDENTIAL,
  INVALID_CREDENTIAL,
  NO_CREDENTIAL,
  type Right,
  toHave,
} from "@caucus/node";
import type { JwtVerifier, NodeSecurity } from "@caucus/security";
import type { FastifyRequest } from "fastify";
import type { AccessRefusals } from "../hooks/access-refusals.ts";
import { isWatching } from "../hooks/rate-limit.ts";
import { FailureThrottle } from "./failure-throttle.ts";
import type { Gate } from "./gate.ts";
import { type BadCredential, type Shown, shownCredential } from "./shown-credential.ts";

const THROTTLED_PAUSE_MS = 20;

export interface MemberGateParts {
  readonly access: AccessControl;
  readonly security: Pick<NodeSecurity, "mode">;
  readonly jwt: JwtVerifier | undefined;
  readonly refusals: AccessRefusals;
}

/** H101: the gate of a member with a secret, which knows the rights itself. */
export class MemberGate implements Gate {
  readonly #parts: MemberGateParts;
  readonly #throttle = new FailureThrottle();
  #nextCatchUp: Promise<unknown> | undefined;

  constructor(parts: MemberGateParts) {
    this.#parts = parts;
  }

  admit(request: FastifyRequest, demands: readonly Demand[]): Promise<void> | undefined {
    const shown = shownCredential(request, this.#parts.jwt);
    if (shown instanceof Promise)
      return shown.then((found) => this.#judge(request, found, demands));
    return this.#judge(request, shown, demands);
  }

  async reveals(request: FastifyRequest, right: Right): Promise<boolean> {
    const shown = await shownCredential(request, this.#parts.jwt);
    if ("failure" in shown || this.#isMissing(shown)) return false;
    return new CheckedCaller(this.#parts.access, shown, () => {}).hasAtOnce([toHave(right)]);
  }

  #judge(
    request: FastifyRequest,
    shown: Shown,
    demands: readonly Demand[],
  ): Promise<void> | undefined {
    const { access, refusals } = this.#parts;
    if ("failure" in shown)
      throw refusals.note(request, this.#errorOf(request, shown), shown.failure);
    if (this.#isMissing(shown)) throw refusals.note(request, commandError(NO_CREDENTIAL));
    const caller = new CheckedCaller(access, shown, (error) => {
      if (error.reason === "invalid_token") this.#throttle.failed(request);
      refusals.note(request, error);
    });
    request.caller = caller;
    if (!caller.hasAtOnce(demands)) return this.#judgeAnew(request, caller, demands);
    if (!isWatching(request)) caller.countRequest();
    return undefined;
  }

  async #judgeAnew(
    request: FastifyRequest,
    caller: CheckedCaller,
    demands: readonly Demand[],
  ): Promise<void> {
    const isUnknown = (): boolean => caller.objection([]) === INVALID_CREDENTIAL;
    if (isUnknown() && this.#throttle.objection(request) !== undefined) {
      await this.#catchUpLater();
      if (isUnknown()) this.#throttleNow(request);
    }
    // A credential that has expired must not use up what its successor is allowed.
    if (caller.objection([]) === undefined && !isWatching(request)) caller.countRequest();
    await caller.require(demands);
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
  #isMissing({ principal }: Exclude<Shown, BadCredential>): boolean {
    return principal === undefined && this.#parts.security.mode === "required";
  }

  #errorOf(request: FastifyRequest, { failure, hint }: BadCredential): CaucusError {
    if (failure === "jwt_expired") return commandError(EXPIRED_CREDENTIAL);
    if (failure === "jwt_busy") {
      return CaucusError.overloaded("too many JWTs wait to be verified", {
        outcome: "not_applied",
      });
    }
    this.#throttleNow(request);
    this.#throttle.failed(request);
    return commandError({ ...INVALID_CREDENTIAL, message: hint ?? INVALID_CREDENTIAL.message });
  }

  #throttleNow(request: FastifyRequest): void {
    const error = this.#throttle.objection(request);
    if (error !== undefined) throw this.#parts.refusals.note(request, error, "throttled");
  }
}
