/** E12: what etcd calls our users and roles, and the other way round. */
import { BUILT_IN_ROLES, isUserName, USER_PREFIXES } from "@caucus/kv";

export const ROOT = "root";

/**
 * In each of these cycles, a name in etcd's calls means our role with the next name. A script that adds its
 * own `reader` or `admin` must not get our built-in role, which has all keys.
 */
const CYCLES: readonly (readonly string[])[] = BUILT_IN_ROLES.map(({ name }) =>
  name === "admin"
    ? [ROOT, name, `etcd.${name}`, `caucus.${ROOT}`]
    : [name, `etcd.${name}`, `caucus.${name}`],
);

export function ourRoleName(name: string): string {
  return stepped(name, 1);
}

export function etcdRoleName(name: string): string {
  return stepped(name, -1);
}

function stepped(name: string, step: number): string {
  const cycle = CYCLES.find((each) => each.includes(name));
  return cycle?.at((cycle.indexOf(name) + step) % cycle.length) ?? name;
}

/** The users of tokens, JWTs and certificates keep their whole names. */
export function ourUserName(name: string): string {
  return isUserName(name) ? name : USER_PREFIXES.password + name;
}

export function etcdUserName(name: string): string {
  const rest = name.slice(USER_PREFIXES.password.length);
  return ourUserName(rest) === name ? rest : name;
}
