import {
  CHECKPOINT_LEASES_MAX,
  LEASE_ID_MAX,
  LEASE_TTL_MAX_MS,
  LEASE_TTL_MIN_MS,
  type LeaseCommand,
} from "./lease-command.ts";

/** Returns what is wrong with a command on leases, apart from its key and value. */
export function leaseProblem(command: LeaseCommand): string | undefined {
  switch (command.kind) {
    case "grant-lease":
      return idProblem(command.lease, 0n) ?? ttlProblem(command.ttlMs);
    case "end-lease":
      return idProblem(command.lease, 1n);
    case "leased-put":
      return command.ttlMs === undefined
        ? idProblem(command.lease, 1n)
        : (idProblem(command.lease, 0n) ?? ttlProblem(command.ttlMs));
    case "checkpoint-leases": {
      const { length } = command.leases;
      if (length >= 1 && length <= CHECKPOINT_LEASES_MAX) return undefined;
      return `leases must have 1 to ${CHECKPOINT_LEASES_MAX} items, not ${length}`;
    }
  }
}

export function idProblem(lease: bigint, min: bigint): string | undefined {
  if (lease >= min && lease <= LEASE_ID_MAX) return undefined;
  return `lease must be an integer from ${min} to 2^64 - 1, not ${lease}`;
}

function ttlProblem(ttlMs: number): string | undefined {
  if (Number.isSafeInteger(ttlMs) && ttlMs >= LEASE_TTL_MIN_MS && ttlMs <= LEASE_TTL_MAX_MS) {
    return undefined;
  }
  return `ttlMs must be an integer from ${LEASE_TTL_MIN_MS} to ${LEASE_TTL_MAX_MS}, not ${ttlMs}`;
}
