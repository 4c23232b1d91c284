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
import { isWatching } from "../rate-limit.ts";
import type { AccessRefusals } from "./access-refusals.ts";
import { FailureThrottle } from "./failure-throttle.ts";
import type { Gate } from "./gate.ts";
import { type BadCredential, type Shown, shownCredential } from "./shown-credential.ts";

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
    const hasAtOnce = caller.hasAtOnce(demands);
    // Refusing a credential that this node does not know takes a round of heartbeats.
    if (shown.principal !== undefined && caller.permissions === undefined)
      this.#throttleNow(request);
    if (!isWatching(request)) caller.countRequest();
    return hasAtOnce ? undefined : caller.require(demands);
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
