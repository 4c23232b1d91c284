/**
 * The commands on locks. They write and delete ordinary keys, which the queue follows.
 * Sessions store refusals, so their texts must never change (K4).
 */

import {
  type AcquireLock,
  CLAIM_VALUE_BYTES_MAX,
  type FencingToken,
  LOCK_NAME_BYTES_MAX,
  type LockCommand,
  type Proclaim,
  type ReleaseLock,
  type WithdrawClaim,
} from "../../model/lock-command.ts";
import { STATE_LEVEL } from "../../model/state-level.ts";
import type { PlaceRecord, StateCounters } from "../../model/state-records.ts";
import { BOOLEAN, U64, VARINT } from "../../wire/field-codec.ts";
import { CLAIM_VALUE, LOCK, TOKEN } from "../../wire/lock-codec.ts";
import { type RequiredPermission, toLock } from "../auth/required-permission.ts";
import {
  type CommandFamily,
  type CommandType,
  done,
  type Executed,
  refused,
} from "../command-type.ts";
import { KeyChanges } from "../keys/key-changes.ts";
import { denialOfPuts } from "../leases/execute-leases.ts";
import { readLease } from "../leases/lease-records.ts";
import type { PendingState } from "../pending-state.ts";
import { leaseIdProblem, numberProblem } from "../validate-fields.ts";
import {
  changePlace,
  checkClaimPassed,
  claimKey,
  holdsLock,
  readPlace,
  readQueue,
} from "./lock-queue.ts";

type ClaimName = Pick<AcquireLock, "lock" | "lease">;

const ON_CLAIM = {
  level: STATE_LEVEL.locks,
  problem: lockProblem,
  permissions: ({ lease, lock }: ClaimName): RequiredPermission[] => [
    ...toLock(lock),
    { kind: "lease", lease },
  ],
};

export const LOCK_COMMANDS: CommandFamily<LockCommand> = {
  "acquire-lock": {
    ...ON_CLAIM,
    number: 23,
    fields: { lock: LOCK, lease: U64, value: CLAIM_VALUE, mayWait: BOOLEAN },
    needsDiskSpace: true,
    execute: onClaim(acquire),
  },
  "confirm-claim": {
    ...ON_CLAIM,
    number: 24,
    fields: { ...TOKEN, lease: U64 },
    needsDiskSpace: false,
    execute: onClaim((state, counters, command, place) =>
      place?.token === command.token
        ? tell(state, counters, command, place)
        : refused(counters, "lock-lost", `token ${command.token} was removed from the queue`),
    ),
  },
  "withdraw-claim": {
    ...ON_CLAIM,
    number: 25,
    fields: { ...TOKEN, lease: U64, attempt: VARINT },
    needsDiskSpace: false,
    execute: onClaim((state, counters, command, place) =>
      isAbandoned(place, command) ? remove(state, counters, command) : done(counters, 0),
    ),
  },
  "release-lock": {
    ...ON_CLAIM,
    number: 26,
    fields: { ...TOKEN, lease: U64 },
    needsDiskSpace: false,
    execute: onClaim(release),
  },
  proclaim: {
    number: 27,
    level: STATE_LEVEL.locks,
    fields: { ...TOKEN, value: CLAIM_VALUE },
    problem: lockProblem,
    permissions: ({ lock, token }) => [...toLock(lock), { kind: "holder", lock, token }],
    needsDiskSpace: true,
    execute: proclaim,
  },
};

/** Returns what is wrong with the fields that concern a lock, or undefined if nothing is. */
export function lockProblem(fields: LockCommand | FencingToken): string | undefined {
  const { length } = fields.lock;
  if (length < 1 || length > LOCK_NAME_BYTES_MAX) {
    return `lock must have 1 to ${LOCK_NAME_BYTES_MAX} bytes, not ${length}`;
  }
  if ("value" in fields && fields.value.length > CLAIM_VALUE_BYTES_MAX) {
    return `value must have at most ${CLAIM_VALUE_BYTES_MAX} bytes, not ${fields.value.length}`;
  }
  return (
    ("lease" in fields ? leaseIdProblem(fields.lease, 1n) : undefined) ??
    ("token" in fields ? numberProblem("token", fields.token, 1) : undefined) ??
    ("attempt" in fields ? numberProblem("attempt", fields.attempt, 1) : undefined)
  );
}

/** Runs a command on the claim of a lease, which must exist. `place` is undefined without a claim. */
function onClaim<C extends ClaimName>(
  run: (
    state: PendingState,
    counters: StateCounters,
    command: C,
    place: PlaceRecord | undefined,
  ) => Executed,
): CommandType<C>["execute"] {
  return (state, counters, command) => {
    const { lease, lock } = command;
    if (readLease(state, lease) === undefined)
      return refused(counters, "lease-not-found", `lease ${lease} does not exist`);
    if (counters.deletion !== undefined)
      for (const each of [lease, readQueue(state, lock).first]) checkClaimPassed(state, lock, each);
    return run(state, counters, command, readPlace(state, lock, lease));
  };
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
  const denial = denialOfPuts(state, [{ key, lease }]);
  if (denial !== undefined) return refused(counters, denial.reason, denial.message);
  const changes = new KeyChanges(state, counters);
  // A key of this name that is no claim would pass on its old create revision.
  const token = changes.create(key, value, lease).createRevision;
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
