import type { CaucusError } from "@caucus/base";
import { JWT_REFUSALS } from "@caucus/security";
import type { FastifyInstance, FastifyRequest } from "fastify";

const FAILURES: readonly string[] = [
  ...["no_credential", "malformed", "in_url", "invalid_token", "credential_expired"],
  ...["permission_revoked", "certificate", "throttled", ...JWT_REFUSALS],
];
const LIMITS: readonly string[] = ["rate_limited", "quota_exceeded"];

/** `failure` says what was wrong with the credential, if anything; it may be more than the error tells. */
export type RefusalListener = (
  request: FastifyRequest,
  error: CaucusError,
  failure: string | undefined,
) => void;

/**
 * Learns of each refusal for lack of a credential, a right or room within a limit: of a request, of a
 * message on a WebSocket, or of an open stream. All keys of its counts come from closed lists.
 */
export class AccessRefusals {
  /** By what was wrong with the credential. */
  readonly failures: Map<string, number> = new Map();
  /** By what the route needs; `keys` if that depends on the request. */
  readonly denials: Map<string, number> = new Map();
  /** By error code. */
  readonly limits: Map<string, number> = new Map();
  readonly #listeners: RefusalListener[] = [];

  /**
   * Lets every count exist before its first event: monitoring sees no rise in a series that begins at 1.
   * Call this before the routes are registered.
   */
  countFromZero(app: FastifyInstance): void {
    for (const failure of FAILURES) this.failures.set(failure, 0);
    for (const code of LIMITS) this.limits.set(code, 0);
    app.addHook("onRoute", ({ access = "public" }) => {
      if (access !== "public") this.denials.set(actionOf(access), 0);
    });
  }

  listen(listener: RefusalListener): void {
    this.#listeners.push(listener);
  }

  /** Returns the error, for throwing. */
  note(
    request: FastifyRequest,
    error: CaucusError,
    failure: string | undefined = error.code === "unauthenticated" ? error.reason : undefined,
  ): CaucusError {
    const { access = "credential" } = request.routeOptions.config;
    if (failure !== undefined) raise(this.failures, failure);
    else if (error.code !== "permission_denied") raise(this.limits, error.code);
    else raise(this.denials, actionOf(access));
    for (const listener of this.#listeners) listener(request, error, failure);
    return error;
  }
}

function actionOf(access: string): string {
  return access === "credential" ? "keys" : access;
}

function raise(counts: Map<string, number>, key: string): void {
  counts.set(key, (counts.get(key) ?? 0) + 1);
}
