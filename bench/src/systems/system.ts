import type { Address } from "@caucus/base";
import type { NodeProcess } from "@caucus/cli/testing";
import type { HttpRequest } from "../load/http-load.ts";

/**
 * Processes on this machine, usually three, that serve keys over HTTP and sync every confirmed write
 * to disk.
 */
export interface System {
  readonly name: string;
  /** The leader comes first. */
  readonly nodes: readonly SystemNode[];
  readonly requests: Requests;
  /** Time from starting the processes until all of them serve. */
  readonly startMs: number;
  /** Whether it needs no warm-up, because its code is compiled before it runs. */
  readonly isCompiled?: boolean;
  /** Only Caucus has these. They are in the order of `nodes`. */
  readonly processes?: readonly NodeProcess[];
  /** Ends all nodes, by default with SIGTERM, and starts them again. Resolves with the ms that the start took. */
  restart?(signal?: NodeJS.Signals): Promise<number>;
  /** Launches an empty learner, and resolves with its `etcdPort` without waiting for it. */
  addLearner?(): Promise<number>;
  /** Kills all nodes, and starts the first from a backup. Resolves with the ms of the restore command. */
  restore?(file: string): Promise<number>;
  stop(): Promise<void>;
}

export interface SystemNode extends Address {
  readonly pid: number;
  readonly dataDirectory?: string;
  /** Where it serves the gRPC API of etcd, if it does. */
  readonly etcdPort?: number | undefined;
}

/** Builds the HTTP requests of a system. Keys need no escaping in a path. */
export interface Requests {
  write(key: string, value: string): HttpRequest;
  /** Writes all keys in one revision. */
  batch(pairs: readonly { key: string; value: string }[]): HttpRequest;
  /** Opens a stream with the changes of a key, as JSON. */
  watch(key: string): HttpRequest;
  /** Reads the latest value, whichever node receives the request. */
  linearizableRead(key: string): HttpRequest;
  /** Reads the value that the node itself has, which may be stale. */
  localRead(key: string): HttpRequest;
}

export function portOf({ nodes }: System): number {
  return nodes[0]?.etcdPort ?? 0;
}
