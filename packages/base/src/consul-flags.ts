/** Consul's clients mark locks and semaphores so. A semaphore's key lists its holders, but has none itself. */
export const FLAGS_OF_LOCKS: readonly bigint[] = [0x2ddccbc058a50c18n, 0xe0f69a2baa414de0n];

export function isFlagOfLock(flags: bigint | string | undefined): boolean {
  return FLAGS_OF_LOCKS.includes(BigInt(flags ?? 0));
}
