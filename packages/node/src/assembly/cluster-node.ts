/**
 * One cluster member: connects storage, Raft, rpc and the service, and shuts them down in the right
 * order. It makes no decisions of its own.
 */

import type { Duplex } from "node:stream";
import { CaucusError } from "@caucus/base";
import { type JoinReply, type JoinRequest, type NodeCallHandler, ReceiptBook } from "@caucus/rpc";
import { forgetfulAdvice, type OpenedStorage } from "@caucus/storage";
import type { GossipService } from "../api/gossip-service.ts";
import { AccessControl } from "../auth/access-control.ts";
import { AuthKeeper } from "../auth/auth-keeper.ts";
import { NodeBackups } from "../backup/node-backups.ts";
import { type RunningGossip, startGossip } from "../gossip/start-gossip.ts";
import { Bootstrap, type Formation } from "../membership/bootstrap/bootstrap.ts";
import { BootstrapPromises } from "../membership/bootstrap/promises.ts";
import { handOverLeadership } from "../membership/hand-over.ts";
import { Joiner } from "../membership/join/joiner.ts";
import { ClusterShutdown } from "../membership/split-brain/cluster-shutdown.ts";
import { EndedClusters } from "../membership/split-brain/ended-clusters.ts";
import { FormerMembers } from "../membership/split-brain/former-members.ts";
import { ListViews } from "../replica/list-views.ts";
import type { StatusView } from "../replica/node-status.ts";
import { Deadlines } from "../runtime/deadlines.ts";
import type { NodeContext } from "../runtime/node-context.ts";
import type { NodeConnections, NodeRpc } from "../runtime/node-rpc.ts";
import type { Runtime } from "../runtime/runtime.ts";
import { StallMonitor } from "../runtime/stall-monitor.ts";
import { TimeSlices } from "../runtime/time-slices.ts";
import { markIfEmpty } from "../upkeep/first-catch-up.ts";
import type { ActiveMember } from "./active-member.ts";
import { keepSecurityFloor, Lifecycle } from "./lifecycle.ts";
import { MemberService } from "./member-service.ts";
import { createNodeCallHandler } from "./node-call-handler.ts";
import { NodeMeter } from "./node-meter.ts";
import type { NodeConfig } from "./node-options.ts";
import { createNodeWatches } from "./node-watches.ts";
import { RaftRunner } from "./raft-runner.ts";
import { NodeRegistryHost } from "./registry-host.ts";
import type { NodeEnd, RunningNode } from "./running-node.ts";

/** Time that pending rpc calls get to finish when the node stops, in ms. */
const RPC_CLOSE_MS = 500;

export class ClusterNode implements RunningNode {
  readonly service: MemberService;
  readonly access: AccessControl;
  readonly backups: NodeBackups;
  readonly metrics: NodeMeter;
  readonly slices: TimeSlices;
  readonly registry: NodeRegistryHost;
  readonly #config: NodeConfig;
  readonly #storage: OpenedStorage;
  readonly #runtime: Runtime;
  readonly #context: NodeContext;
  readonly #deadlines: Deadlines;
  readonly #lifecycle: Lifecycle;
  readonly #stopTicks: () => void;
  readonly #handler: NodeCallHandler;
  readonly #rpc: NodeRpc;
  readonly #promises: BootstrapPromises;
  readonly #bootstrap: Bootstrap;
  readonly #surrender: ClusterShutdown;
  readonly #raftRunner: RaftRunner;
  #gossip: RunningGossip | undefined;
  #handingOver: Promise<void> | undefined;
  #stopping: Promise<void> | undefined;

  constructor(config: NodeConfig, storage: OpenedStorage, runtime: Runtime) {
    const { identity, stateStore: state } = storage;
    const { memberKey, label } = identity.current;
    const { apiAddress, dataDirectory, logger, rpcAddress, security, stateLevel } = config;
    const { clock, rng } = runtime;
    const self = { key: memberKey, label, rpcAddress, apiAddress };
    const deadlines = new Deadlines(clock.monotonicMs());
    const stalls = new StallMonitor(clock);
    const lifecycle = new Lifecycle({
      ...{ deadlines, clock, logger },
      whyYielding: () => this.#surrender.cause,
    });
    const active = (): ActiveMember | undefined => lifecycle.active;
    this.#config = config;
    this.#storage = storage;
    this.#runtime = runtime;
    this.#deadlines = deadlines;
    this.#lifecycle = lifecycle;
    const former = new FormerMembers(identity);
    const ended = new EndedClusters(identity);
    this.#promises = new BootstrapPromises({
      ...{ identity, self, logger },
      adopted: (cluster) => this.#raftRunner.adopt(cluster),
    });
    const [promises, receipts] = [this.#promises, this.#openReceipts()];
    this.#handler = createNodeCallHandler({
      ...{ self, identity, stateLevel, receipts, promises, former, ended, active, clock },
      yieldsTo: () => this.#surrender.yielding?.to,
      admin: (request) => this.service.answerAdmin(request),
    });
    const rpc = runtime.openRpc({ handler: this.#handler, receipts, rng, logger, security });
    this.#rpc = rpc;
    const [{ calls }, { signal }] = [rpc, lifecycle];
    const context = { self, clock, calls, logger, signal, sleep: lifecycle.sleep };
    this.#context = context;
    const slices = new TimeSlices(clock, (turn) => runtime.defer(turn));
    this.slices = slices;
    const { watchesMax } = config;
    const watches = createNodeWatches({ clock, lifecycle, runtime, slices, state, watchesMax });
    const views = new ListViews(context, state);
    this.metrics = new NodeMeter(storage, active, rpc, watches);
    this.#surrender = new ClusterShutdown({
      ...context,
      ...{ identity, storage, state, dataDirectory },
      isEnding: () => lifecycle.whyEnding() !== undefined,
    });
    const registry = new NodeRegistryHost(lifecycle, () => this.service.administration);
    this.registry = registry;
    const lastIndex = (): number => active()?.raft.driver.view().lastIndex ?? 0;
    const joiner = new Joiner({ self, stateLevel, calls, lastIndex });
    // The only timer of a node. It starts late: if anything above throws, none must keep running.
    this.#stopTicks = runtime.repeat(config.raftDriver.tickMs, () => this.#tick(stalls));
    this.#raftRunner = new RaftRunner({
      ...{ context, config, storage, runtime, lifecycle, deadlines, stalls, rpc, receipts },
      ...{ joiner, slices, surrender: this.#surrender, ended, former, views, registry },
      gossip: () => this.gossip?.members() ?? [],
      isLinkedTo: (cluster) => this.gossip?.isLinkedTo?.(cluster) === true,
      ...{ meter: this.metrics, warnings: () => this.service.readiness().reasons },
      applied: () => {
        this.access.changed();
        watches.changed();
      },
      clusterChanged: () => this.#tellCluster(),
    });
    this.#bootstrap = this.#createBootstrap(joiner);
    this.service = new MemberService({
      ...{ calls, clock, deadlines, stalls, active, state, slices, views, watches },
      cluster: () => (this.#surrender.yielding === undefined ? promises.cluster : undefined),
      refusal: () => lifecycle.whyRefused(),
      isPoisoned: () => lifecycle.state === "poisoned",
      view: () => this.#view(),
      changeMark: () => this.#changeMark(),
      initialize: (force) => this.#bootstrap.createAlone(force),
    });
    const agreedDateMs = (): number => active()?.clocks.dateMs() ?? 0;
    this.access = new AccessControl({ ...context, state, service: this.service, agreedDateMs });
    const { access, service } = this;
    this.backups = new NodeBackups({ ...context, access, active, service, slices, state });
  }

  /**
   * Call this before `start`, except in a simulation, which has no TLS.
   * @throws CaucusError `invalid_argument` if the node lacks the secret that it needs
   */
  async secure(): Promise<void> {
    const { security } = this.#config;
    keepSecurityFloor(security, this.access, this.#lifecycle);
    await security?.certify(this.#context.self.key);
  }

  /** @throws CaucusError if the address is already in use or the stored state can't be used */
  async start(): Promise<void> {
    const { identity } = this.#storage;
    const { logger, requiresAuth, rpcListenAddress } = this.#config;
    const { cluster, memberKey, startCounter } = identity.current;
    logger.info("starting the node", {
      label: this.#context.self.label,
      key: memberKey,
      startCounter,
      cluster,
    });
    await markIfEmpty(identity, this.#storage.stateStore);
    if (cluster !== undefined) this.#raftRunner.comeBack(cluster);
    else await this.#finishCreation();
    if (rpcListenAddress !== undefined) await this.#rpc.listen(rpcListenAddress, "--rpc-addr");
    await this.#startGossip();
    if (this.#active === undefined) this.#lifecycle.background(this.#bootstrap.run());
    const isLeader = (): boolean => this.#active?.routing.route.kind === "self";
    const keeper = new AuthKeeper({
      ...this.#context,
      access: this.access,
      isLeader,
      requiresAuth,
    });
    this.#lifecycle.background(keeper.run());
  }

  get ended(): Promise<NodeEnd> {
    return this.#lifecycle.ended;
  }

  get gossip(): GossipService | undefined {
    return this.#gossip?.service;
  }

  get connections(): NodeConnections {
    return this.#rpc.connections;
  }

  get formation(): Formation {
    return this.#bootstrap.formation;
  }

  injectConnection(socket: Duplex): void {
    this.#rpc.injectConnection(socket);
  }

  /** Called when storage can no longer make anything durable. */
  poison(error: Error): void {
    this.#active?.raft.driver.storageFailed(error);
    this.#lifecycle.poisoned(error);
  }

  /** Answers a node that is asking to join. */
  askToJoin(request: JoinRequest): Promise<JoinReply> {
    return this.#handler.join(request);
  }

  handOver(): Promise<void> {
    this.#handingOver ??= this.#handOver();
    return this.#handingOver;
  }

  stop(): Promise<void> {
    this.#stopping ??= this.#stop();
    return this.#stopping;
  }

  get #active(): ActiveMember | undefined {
    return this.#lifecycle.active;
  }

  #tick(stalls: StallMonitor): void {
    stalls.tick();
    this.#deadlines.advance(this.#runtime.clock.monotonicMs());
    this.#raftRunner.tick();
  }

  async #startGossip(): Promise<void> {
    const { gossip, logger, security, version } = this.#config;
    if (gossip === undefined) return;
    const { apiAddress, key, label, rpcAddress } = this.#context.self;
    this.#gossip = await startGossip(
      {
        security,
        ...gossip,
        nodeName: gossip.nodeName ?? `node-${label}`,
        logger: gossip.logger ?? logger,
      },
      { apiAddress, version, raft: { label, key, rpcAddress, cluster: undefined } },
      this.#runtime.gossip,
    );
    this.#tellCluster();
  }

  /** Announces the cluster through gossip. */
  #tellCluster(): void {
    const { cluster } = this.#promises;
    const { yielding } = this.#surrender;
    if (yielding !== undefined) this.#gossip?.yieldsTo(yielding.to);
    else if (cluster !== undefined) this.#gossip?.joinedCluster(cluster);
  }

  /**
   * Completes the creation of a cluster after a crash between two writes: the cluster's first entry
   * was written, but its id was not yet recorded. The bootstrap promise still holds the id.
   */
  async #finishCreation(): Promise<void> {
    if (this.#storage.logStore.opened.lastIndex === 0) return;
    const promise = this.#promises.current;
    if (promise?.asker !== this.#context.self.key) {
      throw new CaucusError(
        "internal",
        "the log has entries, but the identity file names no cluster",
      );
    }
    await this.#promises.create(promise.cluster, async () => {});
  }

  #createBootstrap(joiner: Joiner): Bootstrap {
    const { newIdentity, rng } = this.#runtime;
    return new Bootstrap({
      ...this.#context,
      ...{ joiner, rng, newIdentity },
      promises: this.#promises,
      stateLevel: this.#config.stateLevel,
      options: this.#config,
      gossip: () => this.gossip,
      createLog: (members, settings) => this.#raftRunner.createLog(members, settings),
      campaign: () => this.#active?.raft.driver.campaignNow(),
    });
  }

  #openReceipts(): ReceiptBook {
    const { identity } = this.#storage;
    const { memberKey, receipts, startCounter } = identity.current;
    return new ReceiptBook({
      self: memberKey,
      startCounter,
      table: receipts,
      save: (table) => identity.setReceipts(table),
      outdated: () => this.#outdated(),
    });
  }

  /**
   * N23: other members have seen a later state of this data directory. This old copy must not take
   * part in the cluster.
   */
  #outdated(): void {
    if (this.#lifecycle.refusal !== undefined) return;
    this.#active?.raft.driver.stop();
    const { dataDirectory = "DIR" } = this.#config;
    const cause = "the data directory is an old copy: other members have seen a newer state of it";
    const message = `${cause}. ${forgetfulAdvice(dataDirectory)}`;
    const reason = "refused_by_cluster";
    this.#lifecycle.giveUp(new CaucusError("conflict", message, { reason }));
  }

  async #handOver(): Promise<void> {
    await Promise.all([this.#gossip?.leave(), this.#handOverLeadership()]);
  }

  async #handOverLeadership(): Promise<void> {
    const raft = this.#active?.raft;
    if (raft === undefined || this.#lifecycle.whyRefused() !== undefined) return;
    await handOverLeadership(raft, this.#context);
  }

  async #stop(): Promise<void> {
    const { logger } = this.#config;
    await this.handOver();
    this.#lifecycle.stopping();
    this.#active?.raft.driver.stop();
    this.#active?.routing.wake();
    this.#deadlines.expireAll();
    await this.#rpc.close(RPC_CLOSE_MS);
    this.#stopTicks();
    this.#deadlines.expireAll();
    await this.#storage.close();
    logger.info("the node has stopped", { label: this.#context.self.label });
    this.#lifecycle.stopped();
  }

  #view(): StatusView {
    const active = this.#active;
    const { version } = this.#config;
    const storage = this.#storage.kind;
    const { poison, refusal, state } = this.#lifecycle;
    return {
      ...{ poison, state, storage, version },
      self: this.#context.self,
      cluster: this.#promises.cluster,
      raft: active?.raft.status(),
      leader: active?.raft.leader(),
      reader: this.#storage.stateStore,
      waitsFor: this.#bootstrap.waitsFor,
      openRequest: refusal?.message ?? active?.joinLoop.open,
      isRemoved: active?.joinLoop.isRemoved === true,
      isPaused: active?.disk.isPaused === true,
      otherCluster: active?.rivals.otherCluster,
      yields: this.#surrender.advice,
      warnings: [
        ...(this.gossip?.warnings() ?? []),
        ...(active?.jobs.flatMap(({ warning }) => warning ?? []) ?? []),
      ],
    };
  }

  /** See `NodeInspection.changeMark`. */
  #changeMark(): string {
    const own = `${this.#lifecycle.state} ${this.#promises.cluster} ${this.gossip?.changeMark?.()}`;
    if (this.#active === undefined) return own;
    const { autopilot, raft } = this.#active;
    const { configuration, leader, role, term } = raft.driver.view();
    const ofRaft = [role, term, leader, raft.leader()?.rpcAddress, configuration.index];
    return [own, ofRaft, autopilot.changeMark()].join(" ");
  }
}
