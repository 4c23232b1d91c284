import { createSeededRng, type Logger, silentLogger } from "@caucus/base";
import { eventually, steadyTime } from "@caucus/base/testing";
import type { ClusterId, Member, MemberKey, PeerHandler, ReceiptTable } from "@caucus/raft";
import type { NodeSecurity } from "@caucus/security";
import type { NodeCallHandler } from "../src/calls/node-calls.ts";
import { GrpcPeerTransport } from "../src/peers/grpc-peer-transport.ts";
import { PeerRegistry } from "../src/receipts/peer-registry.ts";
import { ReceiptBook } from "../src/receipts/receipt-book.ts";
import { RPC_DEFAULTS, type RpcConfig } from "../src/rpc-config.ts";
import { createRpcServer, type RpcServer } from "../src/rpc-server.ts";

export const CLUSTER: ClusterId = "c0000000000000000000000000000001";

export function keyOf(label: number): MemberKey {
  return label.toString(16).padStart(32, "0");
}

export interface TestNodeOptions {
  readonly label: number;
  readonly handler?: PeerHandler;
  readonly cluster?: ClusterId;
  readonly key?: MemberKey;
  readonly startCounter?: number;
  /** The receipts that the node's disk holds. Default: none. */
  readonly receipts?: ReceiptTable;
  /** Called when another node reports that this node's disk is an old copy. */
  readonly outdated?: () => void;
  /** Default: any free port. */
  readonly address?: string;
  readonly config?: Partial<RpcConfig>;
  readonly security?: NodeSecurity | undefined;
  readonly logger?: Logger;
  readonly calls?: Partial<NodeCallHandler>;
}

/** One node's server and transport on loopback. Time is steady until it stops. */
export interface TestNode {
  readonly member: Member;
  readonly server: RpcServer;
  readonly transport: GrpcPeerTransport;
  readonly registry: PeerRegistry;
  stop(): Promise<void>;
}

export async function startNode(options: TestNodeOptions): Promise<TestNode> {
  const { label, cluster = CLUSTER, startCounter = 1, logger = silentLogger } = options;
  const config = { ...RPC_DEFAULTS, ...options.config };
  const key = options.key ?? keyOf(label);
  const { outdated = () => {}, receipts: table = {} } = options;
  const save = (): Promise<void> => Promise.resolve();
  const receipts = new ReceiptBook({ self: key, startCounter, table, save, outdated });
  const registry = new PeerRegistry(receipts);
  let member: Member = { key, label, rpcAddress: "", apiAddress: "127.0.0.1:9" };
  const handler: NodeCallHandler = {
    identify: () => ({
      member,
      cluster,
      startCounter,
      lastIndex: 0,
      leader: undefined,
      wallMs: 0,
      stateLevel: 2,
      members: [],
      yieldsTo: undefined,
      ended: [],
      origins: [],
      receipts: receipts.table,
    }),
    prepareBootstrap: () => Promise.resolve({ kind: "granted" }),
    abortBootstrap: () => Promise.resolve(),
    commitBootstrap: () => Promise.resolve(),
    join: () => Promise.resolve({ kind: "member" }),
    admin: () => Promise.resolve({ kind: "done", result: "{}", appliedIndex: 1 }),
    forward: () => {},
    ...options.calls,
  };
  const { security } = options;
  await security?.certify(key);
  const server = createRpcServer({ handler, registry, config, logger, security });
  server.setPeerHandler(options.handler);
  const rpcAddress = await server.listen(options.address ?? "127.0.0.1:0");
  member = { ...member, rpcAddress };
  const self = { member, cluster, startCounter };
  const rng = createSeededRng(label);
  const transport = new GrpcPeerTransport({ self, registry, rng, config, logger, security });
  const time = steadyTime();
  const stop = async (): Promise<void> => {
    using _time = time;
    transport.close();
    await server.close(200);
  };
  return { member, server, transport, registry, stop };
}

/** Makes all nodes peers of each other, and waits until every stream is open. */
export async function connect(...nodes: readonly TestNode[]): Promise<void> {
  for (const node of nodes) node.transport.setPeers(nodes.map((other) => other.member));
  for (const node of nodes) {
    for (const other of nodes) {
      if (other === node) continue;
      await eventually("a stream stands", () => isOpen(node, other));
    }
  }
}

export function isOpen(node: TestNode, other: TestNode): boolean {
  return node.transport.peerStatus(other.member.key)?.state === "open";
}
