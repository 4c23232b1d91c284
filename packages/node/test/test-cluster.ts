/**
 * Whole nodes in one process, with memory storage and real gRPC on 127.0.0.1. Each address belongs
 * to a socket server of the test, which passes its connections to the node, as the HTTP port does.
 */

import { createServer, type Server, type Socket } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { CaucusError } from "@caucus/base";
import { eventually, steadyTime } from "@caucus/base/testing";
import type { RaftOptions } from "@caucus/raft";
import type { GrpcNodeCalls, Identity } from "@caucus/rpc";
import { NodeSecurity, type NodeSecurityOptions } from "@caucus/security";
import type { OpenedStorage } from "@caucus/storage";
import { ClusterNode } from "../src/assembly/cluster-node.ts";
import { type NodeOptions, resolveNodeConfig } from "../src/assembly/node-options.ts";
import { SYSTEM_RUNTIME } from "../src/assembly/start-node.ts";
import { DurableMemory } from "./durable-memory.ts";

/** These tests spend most of their time waiting for elections, so a few run at once. */
export const CONCURRENTLY = { concurrency: 3 } as const;

export const FAST_RAFT: RaftOptions = { electionTimeoutMs: 300, heartbeatIntervalMs: 50 };

/** An address and its node, if one is running. */
export class TestNode {
  readonly label: number;
  readonly address: string;
  disk: DurableMemory;
  readonly #server: Server;
  readonly #sockets = new Set<Socket>();
  #node: ClusterNode | undefined;

  constructor(label: number, server: Server) {
    this.label = label;
    this.#server = server;
    this.disk = DurableMemory.create(label);
    this.address = `127.0.0.1:${portOf(server)}`;
    server.on("connection", (socket: Socket) => this.#accept(socket));
  }

  get node(): ClusterNode {
    if (this.#node === undefined) throw new Error(`node ${this.label} does not run`);
    return this.#node;
  }

  get service(): ClusterNode["service"] {
    return this.node.service;
  }

  async start(options: Partial<NodeOptions> = {}, storage?: OpenedStorage): Promise<void> {
    const config = resolveNodeConfig({
      label: this.label,
      rpcAddress: this.address,
      apiAddress: this.address,
      storage: "memory",
      raft: FAST_RAFT,
      ...options,
      autopilot: { replaceAfterMs: 700, settleMs: 300, ...options.autopilot },
    });
    const node = new ClusterNode(config, storage ?? this.disk.open(), SYSTEM_RUNTIME);
    if (config.security !== undefined) await node.secure();
    this.#node = node;
    await this.#node.start();
  }

  /** Stops the node. Only its disk is kept for the next start. */
  async stop(): Promise<void> {
    const node = this.#node;
    this.#node = undefined;
    await node?.stop();
    for (const socket of this.#sockets) socket.destroy();
  }

  /** Loses the data directory: the next start is a new member with the old label. */
  wipe(): void {
    this.disk = DurableMemory.create(this.label);
  }

  async close(): Promise<void> {
    // A node stops only after its last write, so a test that fails on a hanging disk would never end.
    this.disk.resume();
    await this.stop();
    await new Promise((resolve) => this.#server.close(resolve));
  }

  #accept(socket: Socket): void {
    this.#sockets.add(socket);
    socket.on("error", () => {});
    socket.on("close", () => this.#sockets.delete(socket));
    if (this.#node === undefined) socket.destroy();
    else this.#node.injectConnection(socket);
  }
}

function listen(): Promise<Server> {
  const server = createServer();
  return new Promise((resolve) => server.listen(0, "127.0.0.1", () => resolve(server)));
}

function portOf(server: Server): number {
  const bound = server.address();
  if (bound === null || typeof bound === "string") throw new Error("no port");
  return bound.port;
}

type Nodes<Count extends 1 | 2 | 3 | 4> = Count extends 1
  ? readonly [TestNode]
  : Count extends 2
    ? readonly [TestNode, TestNode]
    : Count extends 3
      ? readonly [TestNode, TestNode, TestNode]
      : readonly [TestNode, TestNode, TestNode, TestNode];

/**
 * Runs `body` with `count` nodes that have an address but are not started yet. Closes everything
 * afterwards. Time is steady meanwhile, so a busy machine causes no election and no timeout.
 */
export async function withNodes<Count extends 1 | 2 | 3 | 4>(
  count: Count,
  body: (nodes: Nodes<Count>) => Promise<void>,
): Promise<void> {
  using _time = steadyTime();
  const servers = await Promise.all(Array.from({ length: count }, () => listen()));
  // Sort the servers, so that node 1 has the lowest address and creates the cluster (rule 2).
  const sorted = servers.sort((a, b) => portOf(a) - portOf(b));
  const nodes = sorted.map((server, index) => new TestNode(index + 1, server));
  try {
    await body(nodes as unknown as Nodes<Count>);
  } finally {
    await Promise.all(nodes.map((node) => node.close()));
  }
}

/** Starts all nodes with all addresses listed, and waits until every one is ready. */
export async function formCluster(
  nodes: readonly TestNode[],
  options: Partial<NodeOptions> = {},
): Promise<void> {
  const join = nodes.map((node) => node.address);
  await Promise.all(nodes.map((node) => node.start({ join, ...options })));
  await Promise.all(nodes.map((node) => isReady(node)));
}

/** Like {@link formCluster}, with a secret. Returns the security of each node. */
export async function formSecuredCluster(
  nodes: readonly TestNode[],
  secured: NodeSecurityOptions,
  options: Partial<NodeOptions> = {},
): Promise<readonly NodeSecurity[]> {
  const join = nodes.map((node) => node.address);
  const all = await Promise.all(nodes.map(() => NodeSecurity.create(secured)));
  await Promise.all(nodes.map((node, at) => node.start({ join, security: all[at], ...options })));
  await Promise.all(nodes.map((node) => isReady(node)));
  return all;
}

export async function isReady(node: TestNode): Promise<void> {
  await until(
    () => node.service.readiness().isReady,
    () => `node ${node.label} is ready: ${node.service.readiness().reasons.join("; ")}`,
  );
}

/** Waits until a node leads, and returns it. */
export async function leaderOf(nodes: readonly TestNode[]): Promise<TestNode> {
  const find = (): TestNode | undefined =>
    nodes.find((node) => node.service.status().role === "leader");
  await until(
    () => find() !== undefined,
    () => "somebody leads",
  );
  return find() ?? leaderOf(nodes);
}

export async function followersOf(nodes: readonly TestNode[]): Promise<readonly TestNode[]> {
  const leader = await leaderOf(nodes);
  return nodes.filter((node) => node !== leader);
}

/** Polls until `condition` holds; throws after `timeoutMs`. */
export async function until(
  condition: () => boolean | Promise<boolean>,
  what: () => string,
  timeoutMs = 60_000,
): Promise<void> {
  const endMs = performance.now() + timeoutMs;
  while (!(await condition())) {
    if (performance.now() > endMs) throw new Error(`not within ${timeoutMs} ms: ${what()}`);
    await sleep(20);
  }
}

const encoder = new TextEncoder();
const decoder = new TextDecoder();

/** Writes one key. The default timeout is long, because the machine may be busy. */
export async function put(
  node: TestNode,
  key: string,
  value: string,
  timeoutMs = 25_000,
): Promise<void> {
  const command = { kind: "put", key: encoder.encode(key), value: encoder.encode(value) } as const;
  await node.service.write(command, { timeoutMs });
}

export async function get(
  node: TestNode,
  key: string,
  consistency: "linearizable" | "local" = "linearizable",
): Promise<string | undefined> {
  const { record } = await node.service.get(encoder.encode(key), {
    consistency,
    timeoutMs: 25_000,
  });
  return record === undefined ? undefined : decoder.decode(record.value);
}

/** The identity that a node reports to others. A busy machine may need more than one attempt. */
export function identityOf(calls: GrpcNodeCalls, node: TestNode): Promise<Identity> {
  return eventually(`node ${node.label} answers`, () => calls.identify(node.address, 5_000));
}

/** The CaucusError that the promise rejects with, and how long that took. */
export async function failureOf(
  promise: Promise<unknown>,
): Promise<{ readonly error: CaucusError; readonly afterMs: number }> {
  const beginMs = performance.now();
  try {
    await promise;
  } catch (thrown) {
    const error = CaucusError.from(thrown);
    return { error, afterMs: performance.now() - beginMs };
  }
  throw new Error("it did not fail");
}

/** Waits until the reasons that `/readyz` reports match `pattern`. */
export function saysWhy(node: TestNode, pattern: RegExp): Promise<void> {
  const reasons = (): string => node.service.readiness().reasons.join("; ");
  return until(
    () => pattern.test(reasons()),
    () => `node ${node.label} says ${pattern}, it says: ${reasons()}`,
  );
}

export function labelsOf(node: TestNode, role: "voter" | "learner"): readonly number[] {
  const { peers } = node.service.status();
  return peers.filter((peer) => peer.role === role).map((peer) => peer.member.label);
}
