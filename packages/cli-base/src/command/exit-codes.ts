/** The exit codes of `caucus`, and which error leads to which. */
import { constants } from "node:os";
import { CaucusError } from "@caucus/base";
import { denialIn } from "@caucus/base/denied-access";

/** All exit codes of `caucus`; `caucus help` prints this table. */
export const EXIT_CODES = {
  ok: { code: 0, doc: "success, or a clean stop after a signal" },
  failure: { code: 1, doc: "an error while running" },
  usage: {
    code: 2,
    doc: "an unknown command, option or key, an invalid value, or an unreadable configuration file",
  },
  addressInUse: { code: 3, doc: "can't listen on an address, for example because it is in use" },
  storage: {
    code: 4,
    doc: "can't use the data directory: locked, damaged, restored from an old copy, …",
  },
  unsupported: { code: 5, doc: "not available on this platform or in this version" },
  unavailable: { code: 6, doc: "no node responded in time" },
  refused: {
    code: 7,
    doc: "the cluster refused: session gone, node id in use, node removed, another change in progress, too few live voters, …",
  },
  notFound: { code: 8, doc: "the key, lease or instance does not exist" },
  unknownOutcome: { code: 9, doc: "a write or a change failed, but may have taken effect" },
  diskFull: {
    code: 10,
    doc: "a disk is full, here or in the cluster: free some space, then try again",
  },
  conditionFailed: { code: 11, doc: "a condition does not hold, or somebody else holds the lock" },
  lost: { code: 12, doc: "the lock or lease was lost" },
  compacted: { code: 13, doc: "the revision is no longer kept" },
  denied: { code: 14, doc: "the credential is missing or refused, or lacks the permission" },
  unhealthy: { code: 15, doc: "caucus doctor has found a problem" },
  cannotRun: {
    code: 127,
    doc: "the command that was to run under a lock, as a service or for a change can't be started",
  },
  interrupted: {
    code: 130,
    doc: "ended by a second signal, or by one during a backup or the wait for a lock",
  },
} as const;

export type ExitName = keyof typeof EXIT_CODES;

/** One of the codes above by name, or the code of another program that is passed on. */
export type Exit = ExitName | number;

/** Ends a command with one line on standard error and a documented code. */
export class ExitError extends Error {
  override readonly name = "ExitError";
  readonly exit: ExitName;

  /** The bundle has its own copy of this class, and catches the errors of the other one. */
  static override [Symbol.hasInstance](value: unknown): boolean {
    return value instanceof Error && value.name === "ExitError";
  }

  constructor(exit: ExitName, message: string, cause?: unknown) {
    super(message, cause === undefined ? undefined : { cause });
    this.exit = exit;
  }
}

/** The exit name for a thrown value. */
export function exitNameOf(thrown: unknown): ExitName {
  if (thrown instanceof ExitError) return thrown.exit;
  if (denialIn(thrown) !== undefined) return "usage";
  const code = systemCode(thrown);
  if (code === "EADDRINUSE" || code === "EADDRNOTAVAIL" || code === "EACCES") return "addressInUse";
  if (isDiskFull(thrown)) return "diskFull";
  if (!(thrown instanceof CaucusError)) return "failure";
  if (thrown.outcome === "unknown") return "unknownOutcome";
  switch (thrown.code) {
    case "invalid_argument":
      // A node's own name may resolve later, and systemd does not restart after a usage error.
      return code === "ENOTFOUND" || code === "EAI_AGAIN" ? "addressInUse" : "usage";
    case "future_revision":
      return "usage";
    case "unauthenticated":
    case "permission_denied":
      return "denied";
    case "lock_held":
      return "conditionFailed";
    case "lock_lost":
    case "lease_lost":
      return "lost";
    case "compacted":
      return "compacted";
    case "aborted":
      return "interrupted";
    case "unsupported":
      return "unsupported";
    case "disk_full":
      return "diskFull";
    case "poisoned":
      return "storage";
    case "conflict":
    case "unsafe_change":
    case "session_expired":
    case "wrong_cluster":
    case "quota_exceeded":
      return "refused";
    case "not_found":
      return "notFound";
    case "unavailable":
    case "timeout":
    case "no_leader":
    case "not_leader":
    case "overloaded":
    case "rate_limited":
      return "unavailable";
    default:
      return "failure";
  }
}

/**
 * Distinguishes a full disk, which only needs space, from other storage errors, which need a
 * decision by the operator.
 */
export function isDiskFull(thrown: unknown): boolean {
  const code = systemCode(thrown);
  return code === "ENOSPC" || code === "EDQUOT";
}

/** The `code` of a system error, even if other errors wrap it. */
export function systemCode(thrown: unknown): string | undefined {
  if (!(thrown instanceof Error)) return undefined;
  if (!(thrown instanceof CaucusError) && "code" in thrown && typeof thrown.code === "string") {
    // Node.js has no name for the error of a quota.
    return "errno" in thrown && thrown.errno === -constants.errno.EDQUOT ? "EDQUOT" : thrown.code;
  }
  return systemCode(thrown.cause);
}
