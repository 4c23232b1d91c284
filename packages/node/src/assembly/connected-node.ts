import { type NodeCallHandler, PeerReleases } from "@caucus/rpc";
import type { GossipService } from "../api/gossip-service.ts";
import { type RunningGossip, startGossip } from "../gossip/start-gossip.ts";
import { Joiner } from "../membership/join/joiner.ts";
import type { NodeContext } from "../runtime/node-context.ts";
import type { NodeRpc } from "../runtime/node-rpc.ts";
import type { LocalNode } from "./local-node.ts";
import { createNodeCallHandler } from "./node-call-handler.ts";

/** The second phase of a node: it can call other nodes and answer them, but does not listen yet. */
export interface ConnectedNode extends LocalNode, NodeContext {
  readonly handler: NodeCallHandler;
  readonly rpc: NodeRpc;
  readonly joiner: Joiner;
  readonly gossip: NodeGossip;
}

/** `admin` answers the requests that other members send to their leader. */
export function connectNode(local: LocalNode, admin: NodeCallHandler["admin"]): ConnectedNode {
  const { alarm, config, lifecycle, logger, receipts, runtime } = local;
  const handler = createNodeCallHandler(local, admin);
  const releases = new PeerReleases();
  const rpc = runtime.openRpc({
    handler,
    receipts,
    releases,
    rng: runtime.rng,
    logger,
    security: config.security,
    woken: () => alarm.tickIfNear(),
  });
  const { calls } = rpc;
  const lastIndex = (): number => lifecycle.active?.raft.driver.view().lastIndex ?? 0;
  const joiner = new Joiner({ ...local, calls, releases, lastIndex });
  return { ...local, calls, handler, rpc, joiner, releases, gossip: new NodeGossip(local) };
}

/** The gossip of a member, which begins when the node starts. */
export class NodeGossip {
  readonly #node: LocalNode;
  #running: RunningGossip | undefined;

  constructor(node: LocalNode) {
    this.#node = node;
  }

  /** Undefined before `start`, and on a node that does not gossip. */
  get service(): GossipService | undefined {
    return this.#running?.service;
  }

  async start(): Promise<void> {
    const { gossip, logger, security, version } = this.#node.config;
    if (gossip === undefined) return;
    const { apiAddress, key, label, rpcAddress } = this.#node.self;
    this.#running = await startGossip(
      {
        security,
        ...gossip,
        nodeName: gossip.nodeName ?? `node-${label}`,
        logger: gossip.logger ?? logger,
      },
      { apiAddress, version, raft: { label, key, rpcAddress, cluster: undefined } },
      this.#node.runtime.gossip,
    );
    this.#running.onChange?.(() => this.#node.rests.changed());
    this.announceCluster();
  }

  /** Call when the node has joined a cluster, and when its cluster has yielded. */
  announceCluster(): void {
    const { promises, shutdown } = this.#node;
    if (shutdown.yielding !== undefined) this.#running?.yieldsTo(shutdown.yielding.to);
    else if (promises.cluster !== undefined) this.#running?.joinedCluster(promises.cluster);
  }

  announceRemoval(): void {
    this.#running?.wasRemoved();
  }

  leave(): Promise<void> | undefined {
    return this.#running?.leave();
  }
}
