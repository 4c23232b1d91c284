/**
 * Measures systems side by side: each round runs all of them in turn, so a busy moment affects all.
 * The order is reversed in every other round, so that going first is no advantage.
 */
import { randomBytes } from "node:crypto";
import { runGrpcLoad } from "../grpc-load.ts";
import { type HttpRequest, type LoadResult, runHttpLoad } from "../http-load.ts";
import { processorMs } from "../process-usage.ts";
import type { BenchCase, HttpOperation } from "./bench-case.ts";
import { grpcCalls, isGrpc } from "./etcd-calls.ts";
import type { Requests, System } from "./system.ts";

const KEYS = 1_000;
const WARM_UP_REQUESTS = 30_000;

/** Length of the warm-up before each measurement, as a fraction of the measurement. */
const WARM_UP = 0.25;

export interface RoundsOptions {
  readonly rounds: number;
  readonly durationMs: number;
}

export interface Measurement extends LoadResult {
  /** CPU time of all three processes per operation, in µs. */
  readonly processorMicros: number;
}

export interface CaseResult {
  readonly measured: BenchCase;
  readonly systems: readonly {
    readonly name: string;
    readonly rounds: readonly Measurement[];
  }[];
}

export async function measureCase(
  systems: readonly System[],
  measured: BenchCase,
  { durationMs, rounds }: RoundsOptions,
): Promise<CaseResult> {
  const results = systems.map(({ name }) => ({ name, rounds: [] as Measurement[] }));
  for (let round = 0; round < rounds; round++) {
    const turns = [...systems.entries()];
    for (const [place, system] of round % 2 === 0 ? turns : turns.reverse()) {
      results[place]?.rounds.push(await measure(system, measured, durationMs));
    }
  }
  return { measured, systems: results };
}

/**
 * V8 needs tens of thousands of requests to optimize their code, and until then a node is up to three
 * times slower. The benches are about nodes that have been running for a while.
 */
export async function warmUp(system: System, operation: BenchCase["operation"]): Promise<void> {
  const warming = { operation, connections: 64, at: "all nodes", valueBytes: 100 } as const;
  for (let answers = 0; answers < WARM_UP_REQUESTS; ) {
    answers += (await load(system, warming, 1_000)).answers;
  }
}

/** Writes the keys that the reads need. */
export async function fill(system: System, valueBytes: number): Promise<void> {
  const value = textOf(valueBytes);
  let next = 0;
  await runHttpLoad({
    targets: system.nodes,
    connections: 16,
    durationMs: Number.POSITIVE_INFINITY,
    request: () => (next < KEYS ? system.requests.write(`key-${next++}`, value) : undefined),
  });
}

export async function measure(
  system: System,
  measured: BenchCase,
  durationMs: number,
): Promise<Measurement> {
  const usedMs = (): number => system.nodes.reduce((sum, { pid }) => sum + processorMs(pid), 0);
  let before = 0;
  const result = await load(system, measured, durationMs, () => {
    before = usedMs();
  });
  return { ...result, processorMicros: ((usedMs() - before) * 1_000) / result.answers };
}

function load(
  { nodes, requests }: System,
  { at, connections, keys = KEYS, operation, valueBytes }: BenchCase,
  durationMs: number,
  began?: () => void,
): Promise<LoadResult> {
  const value = textOf(valueBytes);
  const targets = at === "leader" ? nodes.slice(0, 1) : nodes;
  const timing = { connections, durationMs, warmUpMs: durationMs * WARM_UP, began };
  const randomKey = (): string => `key-${Math.floor(Math.random() * keys)}`;
  if (isGrpc(operation)) {
    const ofEtcd = targets.map(({ etcdPort = 0, host }) => ({ host, port: etcdPort }));
    return runGrpcLoad({ targets: ofEtcd, ...timing, ...grpcCalls(operation, randomKey, value) });
  }
  return runHttpLoad({
    targets,
    ...timing,
    request: (_connection, count) => requestOf(requests, operation, count, randomKey(), value),
  });
}

function requestOf(
  requests: Requests,
  operation: HttpOperation,
  count: number,
  key: string,
  value: string,
): HttpRequest {
  switch (operation) {
    case "write":
      return requests.write(key, value);
    case "linearizable read":
      return requests.linearizableRead(key);
    case "local read":
      return requests.localRead(key);
    case "9 reads, 1 write":
      return count % 10 === 0 ? requests.write(key, value) : requests.linearizableRead(key);
  }
}

const values = new Map<number, string>();

/** Text that compresses badly; the same for all systems. */
function textOf(bytes: number): string {
  const value = values.get(bytes) ?? randomBytes(bytes).toString("base64").slice(0, bytes);
  values.set(bytes, value);
  return value;
}
