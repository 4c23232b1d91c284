/** Changes roles and users on the basis of what they are, without losing a change made meanwhile. */
import { CaucusError } from "@caucus/base";
import type { AccessControl, Caller, Command, WriteOptions } from "@caucus/node";

export type AuthChange = Partial<
  Pick<Extract<Command, { readonly kind: "change-auth-records" }>, "puts" | "deletions">
>;

const TIMEOUT_MS = 5_000;

/** The last change that each node was asked for. A node makes one at a time, or they would undo each other's reads. */
const lastChanges = new WeakMap<AccessControl, Promise<unknown>>();

/**
 * `plan` reads from `access` and says what to change, or throws. It is called again if rights have
 * changed before its change is applied. Resolves with the revision. Needs state level 10.
 */
export function changeAuth(
  access: AccessControl,
  caller: Caller,
  options: WriteOptions,
  plan: () => AuthChange,
): Promise<number> {
  const endMs = performance.now() + (options.timeoutMs ?? TIMEOUT_MS);
  const leftMs = (): number => Math.max(1, Math.ceil(endMs - performance.now()));
  const change = async (): Promise<number> => {
    while (performance.now() < endMs) {
      await access.service.history({ timeoutMs: leftMs() });
      const ifVersion = access.auth.version;
      const { deletions = [], puts = [] } = plan();
      const { result } = await caller.keyValues.write(
        { kind: "change-auth-records", ifVersion, puts, deletions },
        { ...options, timeoutMs: leftMs() },
      );
      if (result.kind === "done" && result.count === 1) return result.revision;
    }
    const message = "other changes of roles and users have kept this one waiting";
    throw new CaucusError("timeout", message, { outcome: "not_applied" });
  };
  const changed = lastChanges.get(access)?.then(change, change) ?? change();
  lastChanges.set(access, changed);
  return changed;
}
