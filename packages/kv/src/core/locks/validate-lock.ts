import {
  CLAIM_VALUE_BYTES_MAX,
  type FencingToken,
  LOCK_NAME_BYTES_MAX,
  type LockCommand,
} from "../../model/lock-command.ts";
import { idProblem } from "../leases/validate-lease.ts";
import { numberProblem } from "../validate-fields.ts";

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
    ("lease" in fields ? idProblem(fields.lease, 1n) : undefined) ??
    ("token" in fields ? numberProblem("token", fields.token, 1) : undefined) ??
    ("attempt" in fields ? numberProblem("attempt", fields.attempt, 1) : undefined)
  );
}
