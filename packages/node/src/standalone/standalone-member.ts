/** A member that replicates an application's state. It finds and guards its cluster as a node of Caucus does. */
import { promisify } from "node:util";
import { CaucusError } from "@caucus/base";
import {
  type ChangeOutcome,
  type ClusterId,
  createInitialBatch,
  EMPTY_CONFIGURATION,
  INITIAL_LOG_STATE,
  type LogState,
  type Member,
  memberOf,
  RaftDriver,
} from "@caucus/raft";
import type { JoinReply, JoinRequest, NodeCallHandler } from "@caucus/rpc";
import { createNodeCallHandler } from "../assembly/node-call-handler.ts";
import type { LocalNode } from "../assembly/phases/local-node.ts";
import { Bootstrap } from "../membership/bootstrap/bootstrap.ts";
import { introduce } from "../membership/introduction.ts";
import { Joiner } from "../membership/join/joiner.ts";
import { GrpcNodeRpc } from "../runtime/node-rpc.ts";
import { COMMAND_BYTES_MAX, MemberRequests } from "./member-requests.ts";
import type { StoredStateMachine } from "./stored-state-machine.ts";

const JOIN_TIMEOUT_MS = 10_000;
const CLOSE_GRACE_MS = 200;
const APPEND_BYTES_MAX: number = 2 * 1_024 * 1_024;

export class StandaloneMember<State, Result> {
  readonly #node: LocalNode;
  readonly #machine: StoredStateMachine<State, Result>;
  readonly #rpc: GrpcNodeRpc;
  #logState: LogState;
  /** Undefined until Raft runs. */
  #driver: RaftDriver<Result> | undefined;
  #requests: MemberRequests<Result> | undefined;

  constructor(node: LocalNode, machine: StoredStateMachine<State, Result>) {
    const { alarm, clock, config, deadlines, logger, receipts, runtime, storage } = node;
    const usual = createNodeCallHandler(node, async () => ({
      kind: "failed",
      error: { code: "unsupported", message: "this member runs Raft for another application" },
    }));
    const handler: NodeCallHandler = {
      ...usual,
      join: (request) => this.#admit(request),
      forward: (write, reply) =>
        this.#requests ? this.#requests.accept(write, reply) : reply({ kind: "not-leader" }),
    };
    machine.onResult = (index, result) => this.#requests?.results.record(index, result);
    const options = { handler, receipts, rng: runtime.rng, logger, security: config.security };
    this.#node = node;
    this.#machine = machine;
    this.#logState = storage.logStore.opened;
    this.#rpc = new GrpcNodeRpc(options, config.raft.electionTimeoutMs);
    alarm.start(() => {
      deadlines.advance(clock.monotonicMs());
      this.#driver?.tick();
    });
  }

  /** Resolves once this member belongs to a cluster; with undefined if it has ended before. */
  async start(): Promise<MemberRequests<Result> | undefined> {
    const { config, lifecycle, promises, self, signal } = this.#node;
    await config.security?.certify(self.key);
    await this.#rpc.listen(config.rpcListenAddress ?? "", "listen");
    const isNew = promises.cluster === undefined;
    if (isNew) await this.#findCluster();
    const { cluster } = promises;
    if (cluster === undefined || signal.aborted) return undefined;
    const driver = this.#createDriver(cluster);
    const { members, voters } = driver.status().configuration;
    const { calls } = this.#rpc;
    if (!isNew)
      await introduce({
        ...this.#node,
        calls,
        cluster,
        members: members.filter(({ key }) => key !== self.key),
        limitMs: config.raft.electionTimeoutMs,
        identify: (address, timeoutMs) => calls.identify(address, timeoutMs),
      });
    if (lifecycle.life.kind !== "waiting") return undefined;
    this.#driver = driver;
    this.#requests = new MemberRequests(this.#node, driver, calls);
    this.#rpc.setPeerHandler(driver);
    if (voters.length === 1 || (isNew && voters.length > 0)) driver.campaignNow();
    driver.tick();
    return this.#requests;
  }

  async stop(): Promise<void> {
    const { alarm, deadlines, lifecycle } = this.#node;
    lifecycle.stopping();
    this.#requests?.calls.stop();
    this.#driver?.stop();
    alarm.stop();
    deadlines.expireAll();
    await this.#rpc.close(CLOSE_GRACE_MS);
  }

  async #findCluster(): Promise<void> {
    const { config, promises, runtime } = this.#node;
    // A crash came between the first entry of a new cluster and the record of its id.
    if (this.#logState.lastIndex > 0 && promises.current !== undefined)
      return await promises.create(promises.current.cluster, async () => {});
    const context = { ...this.#node, calls: this.#rpc.calls };
    const bootstrap = new Bootstrap({
      ...context,
      joiner: new Joiner({ ...context, lastIndex: () => 0 }),
      rng: runtime.rng,
      newIdentity: runtime.newIdentity,
      options: config,
      gossip: () => undefined,
      createLog: (members) => this.#createLog(members),
      campaign: () => this.#driver?.campaignNow(),
    });
    const isAlone = config.join.length === 0 && promises.current === undefined;
    await (isAlone ? bootstrap.createAlone(true) : bootstrap.run());
  }

  async #createLog(given: readonly Member[]): Promise<void> {
    const { logStore } = this.#node.storage;
    const members = given.toSorted((a, b) => a.label - b.label);
    const configuration = {
      ...EMPTY_CONFIGURATION,
      voters: members.map(({ key }) => key),
      members,
    };
    await promisify(logStore.write).call(logStore, createInitialBatch(configuration));
    this.#logState = INITIAL_LOG_STATE;
  }

  #createDriver(cluster: ClusterId): RaftDriver<Result> {
    const { alarm, clock, config, lifecycle, logger, receipts, runtime, self, storage } =
      this.#node;
    const { startCounter } = storage.identity.current;
    const transport = this.#rpc.openTransport({ member: self, cluster, startCounter }, (key) =>
      this.#driver?.reportDown(key),
    );
    const driver: RaftDriver<Result> = new RaftDriver({
      self: self.key,
      cluster,
      startCounter,
      raftConfig: {
        ...config.raft,
        bytesPerMessageMax: Math.min(config.raft.bytesPerMessageMax, APPEND_BYTES_MAX),
      },
      commandBytesMax: COMMAND_BYTES_MAX,
      driverConfig: config.raftDriver,
      logStore: storage.logStore,
      logState: this.#logState,
      stateMachine: this.#machine,
      transport,
      rng: runtime.rng,
      schedule: runtime.defer,
      tickBy: alarm.tickBy,
      nowMs: () => clock.monotonicMs(),
      logger,
      observer: {
        changed() {
          const { members, removed } = driver.status().configuration;
          receipts.forget(removed);
          transport.setPeers(members);
        },
        applied: (index) => this.#requests?.results.advance(index),
        poisoned: (error) => lifecycle.poisoned(error),
      },
    });
    return driver;
  }

  /** A newcomer becomes a learner. Who votes is the application's decision. */
  async #admit({ cluster, member }: JoinRequest): Promise<JoinReply> {
    const [driver, { clock, promises }] = [this.#driver, this.#node];
    if (cluster !== promises.cluster)
      throw new CaucusError("wrong_cluster", "this is another cluster");
    if (driver === undefined) return { kind: "not-leader", leader: undefined };
    const { configuration, isConfigurationCommitted, leader, role } = driver.status();
    const { learners, members, voters } = configuration;
    if (role !== "leader")
      return { kind: "not-leader", leader: memberOf(configuration, leader ?? "") };
    if (!isConfigurationCommitted)
      return { kind: "wait", message: "the members are being changed" };
    if (memberOf(configuration, member.key) !== undefined) return { kind: "member" };
    if (members.some(({ label }) => label === member.label))
      return {
        kind: "wait",
        message: `member ${member.label} has had another data directory; remove it with changeMembership`,
      };
    const change = { voters, learners: [...learners, member.key], members: [...members, member] };
    const outcome = await new Promise<ChangeOutcome>((resolve) =>
      driver.changeMembership(change, clock.monotonicMs() + JOIN_TIMEOUT_MS, resolve),
    );
    if (outcome.kind === "invalid") return { kind: "refused", message: outcome.message };
    return outcome.kind === "changed"
      ? { kind: "member" }
      : { kind: "wait", message: outcome.kind };
  }
}
