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
