/** E12: etcd's permissions as a view of the grants of a role. What etcd can't express stays as it is. */
import { compareBytes, type GrantVerb, type KeyGrant, type KeyRange, keyAfter } from "@caucus/kv";
import { type Permission, Permission_Type } from "../../generated/rpc_pb.ts";

export type EtcdPermission = Pick<Permission, "key" | "permType" | "rangeEnd">;
type EtcdRange = Pick<Permission, "key" | "rangeEnd">;

const { READ, READWRITE, WRITE } = Permission_Type;
const OF_WRITE: readonly GrantVerb[] = ["write", "delete", "lock"];
const VERBS: ReadonlyMap<Permission_Type, readonly GrantVerb[]> = new Map([
  [READ, ["read"]],
  [WRITE, OF_WRITE],
  [READWRITE, ["read", ...OF_WRITE]],
]);
const NOTHING = new Uint8Array(0);
/** As the first key and as the end of a range, it means no bound. */
export const NO_BOUND: Uint8Array = Uint8Array.of(0);

/** Undefined if the permission has an unknown type, or no key in its range. */
export function grantOf(permission: EtcdPermission): KeyGrant | undefined {
  const [verbs, { from, to }] = [VERBS.get(permission.permType), rangeOf(permission)];
  const isEmpty = to !== undefined && compareBytes(from.length > 0 ? from : NO_BOUND, to) >= 0;
  return verbs === undefined || isEmpty ? undefined : { verbs, from, to };
}

/** In the order of their keys, and one for each range. */
export function permissionsIn(grants: readonly KeyGrant[]): EtcdPermission[] {
  return grants
    .filter((grant, at) => grants.findIndex((other) => isSame(grant, other)) === at)
    .sort((a, b) => compareBytes(a.from, b.from))
    .flatMap(({ from, to }) => {
      const permType = typeOn(grants, { from, to });
      if (permType === undefined) return [];
      const isOneKey = to !== undefined && compareBytes(keyAfter(from), to) === 0;
      const rangeEnd = isOneKey ? NOTHING : (to ?? NO_BOUND);
      return { permType, key: from.length > 0 ? from : NO_BOUND, rangeEnd };
    });
}

/** The grants without the permission on exactly this range; undefined if they show none there. */
export function withoutPermission(
  grants: readonly KeyGrant[],
  keys: EtcdRange,
): readonly KeyGrant[] | undefined {
  const range = rangeOf(keys);
  const type = typeOn(grants, range);
  if (type === undefined) return undefined;
  return grants.flatMap((grant) => {
    if (!isSame(grant, range)) return grant;
    const verbs = grant.verbs.filter((verb) => !VERBS.get(type)?.includes(verb));
    return verbs.length === 0 ? [] : { ...grant, verbs };
  });
}

/** Whoever may write and delete can do all that `WRITE` allows in etcd, whose locks are plain keys. */
function typeOn(grants: readonly KeyGrant[], range: KeyRange): Permission_Type | undefined {
  const verbs = grants.flatMap((grant) => (isSame(grant, range) ? grant.verbs : []));
  const writes = verbs.includes("write") && verbs.includes("delete");
  if (verbs.includes("read")) return writes ? READWRITE : READ;
  return writes ? WRITE : undefined;
}

function rangeOf({ key, rangeEnd }: EtcdRange): KeyRange {
  if (rangeEnd.length === 0) return { from: key, to: keyAfter(key) };
  const isBound = (bytes: Uint8Array): boolean => compareBytes(bytes, NO_BOUND) !== 0;
  return { from: isBound(key) ? key : NOTHING, to: isBound(rangeEnd) ? rangeEnd : undefined };
}

function isSame(a: KeyRange, b: KeyRange): boolean {
  // No range ends at the empty key, so that can stand for no end.
  return compareBytes(a.from, b.from) === 0 && compareBytes(a.to ?? NOTHING, b.to ?? NOTHING) === 0;
}
