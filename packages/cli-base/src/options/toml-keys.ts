/**
 * The keys of a configuration file: the names of the flags in snake_case, and the keys of other
 * programs whose files Caucus accepts. The latter are in sections.
 */
import { type AnySchema, namesOf } from "./option-schema.ts";

/** Maps the keys that are not derived from a flag to their fields. */
export const FURTHER_KEYS: ReadonlyMap<string, string> = new Map([
  // In a file, node_id is the integer label. The flag --node_id sets the gossip name, which is
  // node_name in a file.
  ["node_id", "id"],
  ["raft.addr", "rpcAddr"],
  ["raft.address", "rpcAddr"],
  ["raft.advertise_host", "publicAddr"],
  ["raft.single", "bootstrap"],
  ["raft.join", "join"],
  ["raft.heartbeat_interval", "heartbeatMs"],
  ["raft.election_timeout_min", "electionTimeoutMs"],
  ["rocksdb.data_path", "dataDir"],
  ["rocksdb.max_open_files", "maxOpenFiles"],
  ["log.level", "logLevel"],
  ["log.file", "logFile"],
]);

/** Keys of other programs that Caucus refuses, each with the reason. */
export const REFUSED_KEYS: ReadonlyMap<string, string> = new Map([
  [
    "raft.grpc_max_message_size",
    "messages between nodes have a fixed limit of 16 MiB; remove the line",
  ],
]);

export interface ImpliedKey {
  readonly field: string;
  readonly factor: number;
  readonly why: string;
}

/**
 * Keys whose value Caucus derives from another key. They are accepted only if they match that
 * value.
 */
export const IMPLIED_KEYS: ReadonlyMap<string, ImpliedKey> = new Map([
  [
    "raft.election_timeout_max",
    {
      field: "electionTimeoutMs",
      factor: 2,
      why: "election timeouts are random, between election_timeout_min and twice that",
    },
  ],
]);

/** Maps every key that a file may have to its field. */
export function keysOf(schema: AnySchema): ReadonlyMap<string, string> {
  const keys = new Map<string, string>();
  for (const [name, field] of namesOf(schema)) {
    if (schema[field]?.settableBy === undefined) keys.set(name.replaceAll("-", "_"), field);
  }
  for (const [key, field] of FURTHER_KEYS) {
    if (schema[field] !== undefined) keys.set(key, field);
  }
  return keys;
}
