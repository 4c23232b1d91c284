import type { CaucusError } from "@caucus/base";
import { JWT_REFUSALS } from "@caucus/security";
import type { Access, Call } from "../admission/call.ts";
import type { Auditor } from "../audit/auditor.ts";

const FAILURES: readonly string[] = [
  ...["no_credential", "malformed", "in_url", "invalid_token", "credential_expired"],
  ...["permission_revoked", "certificate", "password", "throttled", ...JWT_REFUSALS],
];
const LIMITS: readonly string[] = ["rate_limited", "quota_exceeded"];

/**
 * Learns of each refusal for lack of a credential, a right or room within a limit: of a request, of a
 * message on a WebSocket, or of an open stream. All keys of its counts come from closed lists.
 */
export class AccessRefusals {
  /** By what was wrong with the credential. */
  readonly failures: Map<string, number> = new Map();
  /** By the right that the call needs; `keys` if that depends on the request. */
  readonly denials: Map<string, number> = new Map();
  /** By error code. */
  readonly limits: Map<string, number> = new Map();
  readonly #auditor: Auditor | undefined;

  constructor(auditor: Auditor | undefined) {
    this.#auditor = auditor;
  }

  /** Lets counts exist before their first event: monitoring sees no rise in a series that begins at 1. */
  expect(access: Access): void {
    const keep = (counts: Map<string, number>, key: string): void => raise(counts, key, 0);
    for (const failure of FAILURES) keep(this.failures, failure);
    for (const code of LIMITS) keep(this.limits, code);
    keep(this.denials, actionOf(access));
  }

  /** Returns the error. `failure` says what was wrong with the credential, which the error may hide. */
  note(
    call: Call,
    error: CaucusError,
    failure: string | undefined = error.code === "unauthenticated" ? error.reason : undefined,
  ): CaucusError {
    if (failure !== undefined) raise(this.failures, failure);
    else if (error.code !== "permission_denied") raise(this.limits, error.code);
    else raise(this.denials, actionOf(call.arrival.access));
    call.isRefused = true;
    this.#auditor?.refused(call, error, failure);
    return error;
  }
}

function actionOf(access: Access): string {
  return access === "credential" ? "keys" : access;
}

function raise(counts: Map<string, number>, key: string, by = 1): void {
  counts.set(key, (counts.get(key) ?? 0) + by);
}
