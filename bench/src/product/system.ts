import type { HttpRequest, HttpTarget } from "../http-load.ts";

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
  /** Ends all nodes with SIGTERM and starts them again. Resolves with the ms that the start took. */
  restart?(): Promise<number>;
  stop(): Promise<void>;
}

export interface SystemNode extends HttpTarget {
  readonly pid: number;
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
