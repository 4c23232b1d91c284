/**
 * One cluster member: builds storage, transport, Raft and services, in this order, and shuts them
 * down. It makes no decisions of its own.
 */

import type { Duplex } from "node:stream";
import { CaucusError, type Scheduler } from "@caucus/base";
import type { ClusterId } from "@caucus/raft";
import type { AdminReply, AdminRequest, JoinReply, JoinRequest } from "@caucus/rpc";
import type { OpenedStorage } from "@caucus/storage";
import type { GossipService } from "../api/gossip-service.ts";
import { AccessControl } from "../auth/access-control.ts";
import { sweepAcls } from "../auth/acl-sweeper.ts";
import { AuthKeeper } from "../auth/auth-keeper.ts";
import { NodeBackups } from "../backup/node-backups.ts";
import { Bootstrap, type Formation } from "../membership/bootstrap/bootstrap.ts";
import { handOverLeadership } from "../membership/hand-over.ts";
import { ListViews } from "../replica/list-views.ts";
import { LateCall } from "../runtime/late-call.ts";
import type { NodeConnections } from "../runtime/node-rpc.ts";
import type { Runtime } from "../runtime/runtime.ts";
import { markIfEmpty } from "../upkeep/first-catch-up.ts";
import { type ConnectedNode, connectNode } from "./connected-node.ts";
import { keepSecurityFloor } from "./lifecycle.ts";
import { openLocalNode } from "./local-node.ts";
import { memberPartsOf } from "./member-parts.ts";
import { MemberService } from "./member-service.ts";
import { NodeMeter } from "./node-meter.ts";
import type { NodeConfig } from "./node-options.ts";
import { createNodeWatches } from "./node-watches.ts";
import { type NodeServices, RaftRunner } from "./raft-runner.ts";
import { NodeRegistryHost } from "./registry-host.ts";
import type { NodeEnd, RunningNode } from "./running-node.ts";

/** Time that pending rpc calls get to finish when the node stops, in ms. */
const RPC_CLOSE_MS = 500;

export class ClusterNode implements RunningNode {
  readonly service: MemberService;
  readonly access: AccessControl;
  readonly backups: NodeBackups;
  readonly metrics: NodeMeter;
  readonly slices: Scheduler;
  readonly registry: NodeRegistryHost;
  readonly #node: ConnectedNode;
  readonly #raftRunner: RaftRunner;
  readonly #bootstrap: Bootstrap;
  readonly #services: NodeServices;
  #handingOver: Promise<void> | undefined;
  #stopping: Promise<void> | undefined;

  constructor(config: NodeConfig, storage: OpenedStorage, runtime: Runtime) {
    const adopted = new LateCall<[ClusterId]>();
    const admin = new LateCall<[AdminRequest], Promise<AdminReply>>();

    // Storage, and then the transport.
    const local = openLocalNode(config, storage, runtime, adopted.call);
    const node = connectNode(local, admin.call);
    const { lifecycle, shutdown } = node;
    this.#node = node;
    this.slices = node.slices;

    // Raft, which starts once the node belongs to a cluster.
    const raftRunner = new RaftRunner(node);
    const bootstrap = new Bootstrap({
      ...node,
      rng: runtime.rng,
      newIdentity: runtime.newIdentity,
      options: config,
      gossip: () => node.gossip.service,
      createLog: (members, settings) => raftRunner.createLog(members, settings),
      campaign: () => lifecycle.active?.raft.driver.campaignNow(),
    });
    this.#raftRunner = raftRunner;
    this.#bootstrap = bootstrap;

    // The services.
    const watches = createNodeWatches(node);
    const views = new ListViews(node, node.state);
    const parts = memberPartsOf({ ...node, bootstrap }, views, watches);
    const service = new MemberService(parts);
    const agreedDateMs = (): number => lifecycle.active?.clocks.dateMs() ?? 0;
    const access = new AccessControl({ ...node, service, storeParts: parts, agreedDateMs });
    this.service = service;
    this.access = access;
    this.backups = new NodeBackups({ ...node, access, service, active: () => lifecycle.active });
    this.metrics = new NodeMeter(node, watches);
    this.registry = new NodeRegistryHost(lifecycle, service.administration);
    const { metrics, registry } = this;
    this.#services = {
      access,
      metrics,
      registry,
      service,
      sessionWaits: parts.sessionWaits,
      deletionWaits: parts.deletionWaits,
      views,
      watches,
    };

    adopted.connect((cluster) => raftRunner.adopt(cluster, this.#services));
    admin.connect((request) => service.answerAdmin(request));
    // A node whose cluster had yielded before this start serves nothing.
    if (shutdown.yielding !== undefined) lifecycle.serveNothing(shutdown.cause);
    // The only timer of a node starts last, so that none keeps running if anything above throws.
    node.alarm.start((dueMs) => this.#tick(dueMs));
  }

  /**
   * Call this before `start`, except in a simulation, which has no TLS.
   * @throws CaucusError `invalid_argument` if the node lacks the secret that it needs
   */
  async secure(): Promise<void> {
    const { config, lifecycle, rest, self } = this.#node;
    keepSecurityFloor(config.security, this.access, lifecycle, rest);
    await config.security?.certify(self.key);
  }

  /** @throws CaucusError if the address is already in use or the stored state can't be used */
  async start(): Promise<void> {
    const { config, gossip, identity, lifecycle, logger, rpc, self, state } = this.#node;
    const { requiresAuth, rpcListenAddress } = config;
    const { cluster, startCounter } = identity.current;
    logger.info("starting the node", { label: self.label, key: self.key, startCounter, cluster });
    await markIfEmpty(identity, state);
    if (cluster !== undefined) this.#raftRunner.comeBack(cluster, this.#services);
    else await this.#finishCreation();
    if (rpcListenAddress !== undefined) await rpc.listen(rpcListenAddress, "--rpc-addr");
    await gossip.start();
    if (lifecycle.active === undefined) lifecycle.background(this.#bootstrap.run());
    const isLeader = (): boolean => lifecycle.active?.routing.route.kind === "self";
    const keeper = new AuthKeeper({ ...this.#node, access: this.access, isLeader, requiresAuth });
    lifecycle.background(keeper.run());
    lifecycle.background(sweepAcls({ ...this.#node, access: this.access, isLeader }));
  }

  get ended(): Promise<NodeEnd> {
    return this.#node.lifecycle.ended;
  }

  get gossip(): GossipService | undefined {
    return this.#node.gossip.service;
  }

  get connections(): NodeConnections {
    return this.#node.rpc.connections;
  }

  get formation(): Formation {
    return this.#bootstrap.formation;
  }

  injectConnection(socket: Duplex): void {
    this.#node.rpc.injectConnection(socket);
  }

  /** Called when storage can no longer make anything durable. */
  poison(error: Error): void {
    this.#node.lifecycle.active?.raft.driver.storageFailed(error);
    this.#node.lifecycle.poisoned(error);
  }

  /** Answers a node that is asking to join. */
  askToJoin(request: JoinRequest): Promise<JoinReply> {
    return this.#node.handler.join(request);
  }

  handOver(): Promise<void> {
    this.#handingOver ??= this.#handOver();
    return this.#handingOver;
  }

  stop(): Promise<void> {
    this.#stopping ??= this.#stop();
    return this.#stopping;
  }

  #tick(dueMs: number): void {
    const { clock, deadlines, stalls } = this.#node;
    stalls.tick(dueMs);
    deadlines.advance(clock.monotonicMs());
    this.#raftRunner.tick();
  }

  /**
   * Completes the creation of a cluster after a crash between two writes: the cluster's first entry
   * was written, but its id was not yet recorded. The bootstrap promise still holds the id.
   */
  async #finishCreation(): Promise<void> {
    const { promises, self, storage } = this.#node;
    if (storage.logStore.opened.lastIndex === 0) return;
    const promise = promises.current;
    if (promise?.asker !== self.key) {
      throw new CaucusError(
        "internal",
        "the log has entries, but the identity file names no cluster",
      );
    }
    await promises.create(promise.cluster, async () => {});
  }

  async #handOver(): Promise<void> {
    await Promise.all([this.#node.gossip.leave(), this.#handOverLeadership()]);
  }

  async #handOverLeadership(): Promise<void> {
    const { lifecycle } = this.#node;
    if (lifecycle.active === undefined || lifecycle.whyRefused() !== undefined) return;
    await handOverLeadership(lifecycle.active.raft, this.#node);
  }

  async #stop(): Promise<void> {
    const { deadlines, lifecycle, logger, rpc, self, storage } = this.#node;
    await this.handOver();
    lifecycle.stopping();
    lifecycle.active?.raft.driver.stop();
    lifecycle.active?.routing.wake();
    deadlines.expireAll();
    await rpc.close(RPC_CLOSE_MS);
    this.#node.alarm.stop();
    deadlines.expireAll();
    await storage.close();
    logger.info("the node has stopped", { label: self.label });
    lifecycle.stopped();
  }
}
