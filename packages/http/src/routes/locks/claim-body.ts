import type { ClaimBody } from "@caucus/api";
import { type AcquireLock, CLAIM_VALUE_BYTES_MAX, type ClaimResult, claimKey } from "@caucus/node";
import { leaseId, lockBytes, textBytes } from "@caucus/server/http";

interface AcquireFields {
  readonly name: string;
  readonly lease: string;
  readonly value?: string | undefined;
}

/** @throws CaucusError `invalid_argument` */
export function acquireOf(
  { lease, name, value = "" }: AcquireFields,
  mayWait: boolean,
): AcquireLock {
  const claim = { lock: lockBytes(name), lease: leaseId(lease, "lease") };
  return { kind: "acquire-lock", ...claim, value: claimValue(value), mayWait };
}

/** @throws CaucusError `invalid_argument` */
export function claimValue(value: string): Uint8Array {
  return textBytes(value, "value", CLAIM_VALUE_BYTES_MAX);
}

export function claimBody(
  { lease, lock }: AcquireLock,
  { revision, token }: ClaimResult,
): ClaimBody {
  const key = Buffer.from(claimKey(lock, lease)).toString();
  return { key, lease: lease.toString(), token, revision };
}
