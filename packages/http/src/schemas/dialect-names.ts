/**
 * The APIs that this server offers in addition to its own, named after the programs that they come
 * from.
 */
export type DialectName =
  | "gossip-kv"
  | "service-registry"
  | "raft-cluster"
  | "raft-key-value"
  | "consul";

export const DIALECTS: readonly DialectName[] = [
  "gossip-kv",
  "service-registry",
  "raft-cluster",
  "raft-key-value",
  "consul",
];

/** The path prefix under which a dialect is served, in addition to the root. */
export function dialectPrefix(name: DialectName): string {
  return `/dialects/${name}`;
}

/** The tag of all routes of a dialect, both at the root and under its prefix. */
export function dialectTag({ name }: { readonly name: string }): string {
  return `dialect ${name}`;
}
