import type { GrpcOperation } from "../etcd-client/etcd-calls.ts";

/** One operation to measure, for each system in turn. */
export interface BenchCase {
  readonly operation: HttpOperation | GrpcOperation | typeof WATCH;
  /** Each connection has one request in flight. */
  readonly connections: number;
  readonly at: "leader" | "all nodes";
  readonly valueBytes: number;
}

const OPERATIONS = ["write", "linearizable read", "local read", "9 reads, 1 write"] as const;

/** Its rate and its CPU time are for keys, and its latencies for requests. */
export const BATCH = "new key, in batches of 500";
/** Its latencies run from the answer to the event. */
export const WATCH = "write, then event on a follower";

export type HttpOperation = (typeof OPERATIONS)[number] | typeof BATCH;

const KIB = 1024;

/** These take about four minutes, including the time to start the systems. */
export const SHORT_CASES: readonly BenchCase[] = [
  { operation: "write", connections: 1, at: "leader", valueBytes: 100 },
  ...OPERATIONS.map(
    (operation): BenchCase => ({
      operation,
      connections: 64,
      at: "all nodes",
      valueBytes: 100,
    }),
  ),
  { operation: "write", connections: 64, at: "leader", valueBytes: 100 },
  { operation: "linearizable read", connections: 64, at: "leader", valueBytes: 100 },
  { operation: "gRPC put", connections: 64, at: "all nodes", valueBytes: 100 },
  { operation: "gRPC linearizable get", connections: 64, at: "all nodes", valueBytes: 100 },
  { operation: "gRPC conditional put", connections: 64, at: "all nodes", valueBytes: 1_200 },
  { operation: "write", connections: 64, at: "all nodes", valueBytes: 8 * KIB },
  { operation: "write", connections: 64, at: "all nodes", valueBytes: 64 * KIB },
  { operation: BATCH, connections: 4, at: "leader", valueBytes: 12 },
  { operation: WATCH, connections: 1, at: "leader", valueBytes: 100 },
  { operation: "gRPC put", connections: 1, at: "leader", valueBytes: 100 },
  {
    operation: "gRPC put, and deletion of its prefix",
    connections: 64,
    at: "all nodes",
    valueBytes: 100,
  },
];

export const COUNTED_CASES: readonly BenchCase[] = SHORT_CASES.filter(
  ({ at, operation }) => operation === "write" && at === "leader",
);

export const FULL_CASES: readonly BenchCase[] = OPERATIONS.flatMap((operation) => [
  ...(["leader", "all nodes"] as const).flatMap((at) =>
    [1, 16, 64, 256].map((connections) => ({ operation, connections, at, valueBytes: 100 })),
  ),
  ...[KIB, 64 * KIB].map((valueBytes) => ({
    ...{ operation, connections: 64, valueBytes },
    at: "all nodes" as const,
  })),
]);
