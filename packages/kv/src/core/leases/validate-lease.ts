import {
  CHECKPOINT_LEASES_MAX,
  EXPIRED_LEASES_MAX,
  LEASE_ID_MAX,
  LEASE_TTL_MAX_MS,
  LEASE_TTL_MIN_MS,
  type LeaseCommand,
} from "../../model/lease-command.ts";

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
    case "expire-leases":
      return countProblem(command.leases.length, EXPIRED_LEASES_MAX);
    case "checkpoint-leases":
      return countProblem(command.leases.length, CHECKPOINT_LEASES_MAX);
  }
}

function countProblem(count: number, max: number): string | undefined {
  return count >= 1 && count <= max
    ? undefined
    : `leases must have 1 to ${max} items, not ${count}`;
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
