import { CaucusError } from "@caucus/base";
import type { Permissions, Principal, RefusedResult, RequiredPermission } from "@caucus/kv";
import type { Caller, KeyUse } from "../api/caller.ts";
import type { ReadOptions } from "../api/request-options.ts";
import type { Deadlines } from "../runtime/deadlines.ts";
import { byDeadline } from "./request-deadline.ts";

/**
 * Checks the permissions of one client. `CheckedCaller` implements and describes it. A store without one checks
 * nothing: that of a node without a secret, and the one that the node uses itself.
 */
export interface Authorizer extends Pick<Caller, "hold" | "require"> {
  readonly principal: Principal | undefined;
  readonly isUser: boolean;
  readonly used: ((use: KeyUse) => void) | undefined;
  denial(required: readonly RequiredPermission[]): RefusedResult | undefined;
  check(required: readonly RequiredPermission[]): void;
  checkAnew(required: readonly RequiredPermission[]): Promise<void>;
  currentPermissions(): Permissions | undefined;
  withRecentPermissions(options: ReadOptions): ReadOptions;
  countWrite(bytes: () => number): void;
  refused(error: CaucusError): void;
}

/** For a request whose permission this node could not check, because it failed to catch up with this code. */
export function uncheckedError(code: string, retryAfterSeconds?: number): CaucusError {
  const message = `this node can't check the credential now, because its cluster does not answer (${code})`;
  return new CaucusError("unavailable", message, { outcome: "not_applied", retryAfterSeconds });
}

/** N100: this node may be behind, so it catches up before it refuses a request. */
export function checkAnewBy(
  deadlines: Deadlines,
  deadlineMs: number,
  authorizer: Authorizer,
  required: readonly RequiredPermission[],
): Promise<void> {
  const checked = authorizer.checkAnew(required);
  return byDeadline(deadlines, deadlineMs, checked, () => uncheckedError("timeout"));
}
