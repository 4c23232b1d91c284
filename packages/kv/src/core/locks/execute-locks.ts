/**
 * Executes the commands on locks. They write and delete ordinary keys, which the queue follows.
 * Sessions store refusals, so their texts must never change (K4).
 */
import { assertNever } from "@caucus/base";
import type {
  AcquireLock,
  FencingToken,
  LockCommand,
  Proclaim,
  ReleaseLock,
  WithdrawClaim,
} from "../../model/lock-command.ts";
import type { PlaceRecord, StateCounters } from "../../model/state-records.ts";
import { done, type Executed, refused } from "../keys/execute-keys.ts";
import { KeyChanges } from "../keys/key-changes.ts";
import { objectionToPuts } from "../leases/execute-leases.ts";
import { readLease } from "../leases/lease-records.ts";
import type { PendingState } from "../pending-state.ts";
import { changePlace, claimKey, holdsLock, readPlace, readQueue } from "./lock-queue.ts";

type ClaimName = Pick<AcquireLock, "lock" | "lease">;

export function executeLockCommand(
  state: PendingState,
  counters: StateCounters,
  command: LockCommand,
): Executed {
  if (command.kind === "proclaim") return proclaim(state, counters, command);
  const { lease, lock } = command;
  if (readLease(state, lease) === undefined) {
    return refused(counters, "lease-not-found", `lease ${lease} does not exist`);
  }
  const place = readPlace(state, lock, lease);
  switch (command.kind) {
    case "acquire-lock":
      return acquire(state, counters, command, place);
    case "confirm-claim":
      return place?.token === command.token
        ? tell(state, counters, command, place)
        : refused(counters, "lock-lost", `token ${command.token} was removed from the queue`);
    case "withdraw-claim":
      return isAbandoned(place, command) ? remove(state, counters, command) : done(counters, 0);
    case "release-lock":
      return release(state, counters, command, place);
    default:
      return assertNever(command);
  }
}

/** The refusal of a write whose token does not hold the lock. */
export function fencedOut(counters: StateCounters, { token }: FencingToken): Executed {
  return refused(counters, "lock-lost", `token ${token} does not hold the lock`);
}

/** K73: a lease that asks again finds its own claim. */
function acquire(
  state: PendingState,
  counters: StateCounters,
  command: AcquireLock,
  place: PlaceRecord | undefined,
): Executed {
  const { lease, lock, mayWait, value } = command;
  const { first, length } = readQueue(state, lock);
  if (!mayWait && length > 0 && first !== lease) {
    return refused(counters, "lock-held", `the lock is held by lease ${first}`);
  }
  if (place !== undefined) {
    return tell(state, counters, command, { token: place.token, attempt: place.attempt + 1 });
  }
  const key = claimKey(lock, lease);
  const objection = objectionToPuts(state, [{ key, lease }]);
  if (objection !== undefined) return refused(counters, objection.reason, objection.message);
  const changes = new KeyChanges(state, counters);
  // A key of this name that is no claim would pass on its old create revision.
  changes.delete(key);
  const token = changes.put(key, value, lease).createRevision;
  return tell(state, changes.finish(), command, { token, attempt: 1 });
}

/** Answers whether the claim holds the lock, and remembers what was answered. */
function tell(
  state: PendingState,
  counters: StateCounters,
  { lease, lock }: ClaimName,
  { attempt, token }: Pick<PlaceRecord, "attempt" | "token">,
): Executed {
  const isHolder = readQueue(state, lock).first === lease;
  changePlace(state, lock, lease, { attempt, isConfirmed: isHolder });
  const { revision } = counters;
  return { result: { kind: "claim", revision, token, isHolder, attempt }, counters };
}

/** K74: a withdrawal can be delayed for any time, while the client goes on through another node. */
function isAbandoned(place: PlaceRecord | undefined, { attempt, token }: WithdrawClaim): boolean {
  return place?.token === token && place.attempt === attempt && !place.isConfirmed;
}

/** K75: only the token and the lease of one claim together release it. */
function release(
  state: PendingState,
  counters: StateCounters,
  command: ReleaseLock,
  place: PlaceRecord | undefined,
): Executed {
  const { lease, token } = command;
  if (place?.token === token) return remove(state, counters, command);
  if (place !== undefined || holdsLock(state, command)) {
    return refused(counters, "wrong-token", `token ${token} is not that of lease ${lease}`);
  }
  const message = `lease ${lease} neither holds the lock nor waits for it`;
  return refused(counters, "no-claim", message);
}

function remove(state: PendingState, counters: StateCounters, claim: ClaimName): Executed {
  const changes = new KeyChanges(state, counters);
  changes.delete(claimKey(claim.lock, claim.lease));
  return done(changes.finish(), 1);
}

function proclaim(state: PendingState, counters: StateCounters, command: Proclaim): Executed {
  if (!holdsLock(state, command)) return fencedOut(counters, command);
  const { first } = readQueue(state, command.lock);
  const changes = new KeyChanges(state, counters);
  changes.put(claimKey(command.lock, first), command.value, first);
  return done(changes.finish(), 1);
}
