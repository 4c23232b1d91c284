/** The ways in which programs write the id of a lease. The API takes only the decimal one. */

/** As `etcdctl` and the key of a claim have it, but for leading zeros. */
export function hexOf(id: string): string {
  return BigInt.asIntN(64, BigInt(id)).toString(16);
}

/** The id of a session begins with that of its lease. */
export function leaseOfSession(text: string): string | undefined {
  const parts = /^([\da-f]{8})-([\da-f]{4})-([\da-f]{4})-[\da-f]{4}-[\da-f]{12}$/i.exec(text);
  return parts === null ? undefined : String(BigInt(`0x${parts.slice(1).join("")}`));
}

/** The leases that a text, or the end of a key, may mean. Mere digits can be decimal or hexadecimal. */
export function readingsOf(given: string): readonly string[] {
  const text = given.slice(given.lastIndexOf("/") + 1);
  const ofSession = leaseOfSession(text);
  if (ofSession !== undefined) return [ofSession];
  const [, sign, hex] = /^(-?)(?:0x)?0*([\da-f]{1,16})$/i.exec(text) ?? [];
  const ids = [
    /^[1-9]\d*$/.test(text) ? BigInt(text) : 0n,
    hex === undefined ? 0n : BigInt.asUintN(64, (sign ? -1n : 1n) * BigInt(`0x${hex}`)),
  ];
  return [...new Set(ids.filter((id) => id > 0n && id < 2n ** 64n).map(String))];
}

/** The table shows the first eight digits of a session's id. */
export function isShortId(text: string): boolean {
  return /^[\da-f]{8}$/i.test(text);
}

/** The lock of a claim's key, as `etcdctl lock` prints it. A short ending, such as `db`, is rather part of a name. */
export function lockOfKey(text: string): string | undefined {
  return /^(.+)\/(?:-?[\da-f]{11,16}|[\da-f]{8}-[\da-f-]{27})$/s.exec(text)?.[1];
}
