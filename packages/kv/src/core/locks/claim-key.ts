/**
 * The key of a claim: the name of the lock, a slash, and the id of the lease in hexadecimal. The
 * clients of etcd use the same keys. They read ids as signed numbers, so large ones have a minus.
 */
import { encodeUtf8, latin1 } from "@caucus/base";

export function claimKey(lock: Uint8Array, lease: bigint): Uint8Array {
  const suffix = encodeUtf8(suffixOf(lease));
  const key = new Uint8Array(lock.length + suffix.length);
  key.set(lock);
  key.set(suffix, lock.length);
  return key;
}

/** Returns the lock that a key of this lease would claim, as a view; undefined for other keys. */
export function claimedLock(key: Uint8Array, lease: bigint): Uint8Array | undefined {
  if (lease === 0n) return undefined;
  const suffix = suffixOf(lease);
  const end = key.length - suffix.length;
  return end > 0 && latin1(key.subarray(end)) === suffix ? key.subarray(0, end) : undefined;
}

function suffixOf(lease: bigint): string {
  return `/${BigInt.asIntN(64, lease).toString(16)}`;
}
