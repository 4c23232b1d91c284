import { CaucusError } from "@caucus/base";
import type { NodeSecurity } from "@caucus/security";
import type { AccessControl } from "../auth/access-control.ts";
import type { Lifecycle } from "./lifecycle.ts";

const LOOK_EVERY_MS = 100;

const NEEDS_SECRET =
  "this node's cluster requires security, and no member can go below that, not even with --insecure: start it with the cluster's secret in --secret-file";

/**
 * N120: once the replicated state says that the cluster requires security, a node in mixed mode
 * requires it too, and a node without a secret ends.
 *
 * @throws CaucusError `invalid_argument` if the state says so already, and there is no secret
 */
export function keepSecurityFloor(
  security: NodeSecurity | undefined,
  access: Pick<AccessControl, "auth">,
  lifecycle: Lifecycle,
): void {
  if (security === undefined && access.auth.isRequired) {
    throw new CaucusError("invalid_argument", NEEDS_SECRET);
  }
  const follow = async (): Promise<void> => {
    while (!access.auth.isRequired) {
      await lifecycle.sleep(LOOK_EVERY_MS);
      if (lifecycle.signal.aborted) return;
    }
    if (security !== undefined) security.require();
    else
      lifecycle.giveUp(new CaucusError("conflict", NEEDS_SECRET, { reason: "refused_by_cluster" }));
  };
  lifecycle.background(follow());
}
