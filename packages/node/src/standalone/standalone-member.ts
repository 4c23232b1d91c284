/** A member that replicates an application's state. It finds and guards its cluster as a node of Caucus does. */

import { promisify } from "node:util";
import { CaucusError, printable, silentLogger } from "@caucus/base";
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
import {
  type AdminReply,
  type JoinReply,
  type JoinRequest,
  type NodeCallHandler,
  PeerReleases,
} from "@caucus/rpc";
import type { LocalNode } from "../assembly/local-node.ts";
import { createNodeCallHandler } from "../assembly/node-call-handler.ts";
import { Bootstrap } from "../membership/bootstrap/bootstrap.ts";
import { introduce } from "../membership/introduction.ts";
import { readPromise } from "../membership/join/intention.ts";
import { Joiner } from "../membership/join/joiner.ts";
import { GrpcNodeRpc } from "../runtime/node-rpc.ts";
import { FormerCluster, LIST_MEMBERS } from "./former-cluster.ts";
import { COMMAND_BYTES_MAX, MemberRequests } from "./member-requests.ts";
import type { StoredStateMachine } from "./stored-state-machine.ts";

const JOIN_TIMEOUT_MS = 10_000;
/** A cluster that keeps a newcomer waiting for longer than an election takes needs its operator. */
const JOIN_WARNING_MS = 3_000;
const CLOSE_GRACE_MS = 200;
const APPEND_BYTES_MAX: number = 2 * 1_024 * 1_024;

export class StandaloneMember<State, Result> {
  readonly #node: LocalNode;
  readonly #machine: StoredStateMachine<State, Result>;
  readonly #rpc: GrpcNodeRpc;
  readonly #formerCluster: FormerCluster;
  readonly #releases = new PeerReleases();
  #logState: LogState;
  /** Resolves once the members that have left are on disk. */
  #formerNoted: Promise<void> = Promise.resolve();
  /** Undefined until Raft runs. */
  #driver: RaftDriver<Result> | undefined;
  #requests: MemberRequests<Result> | undefined;

  constructor(node: LocalNode, machine: StoredStateMachine<State, Result>) {
    const { alarm, clock, config, deadlines, logger, receipts, runtime, storage } = node;
    const releases = this.#releases;
    const usual = createNodeCallHandler(node, ({ method }) => this.#administer(method));
    const handler: NodeCallHandler = {
      ...usual,
      join: (request) => this.#admit(request),
      forward: (write, reply) =>
        this.#requests ? this.#requests.accept(write, reply) : reply({ kind: "not-leader" }),
      mistakenFor: (expectedKey, caller) => {
        // A member with `join` creates no cluster alone, and one that is starting will be dialled again.
        if (this.#driver !== undefined || this.#createsAlone())
          this.#formerCluster.dialled(expectedKey, caller);
      },
    };
    const options = {
      handler,
      receipts,
      releases,
      rng: runtime.rng,
      logger,
      security: config.security,
    };
    this.#node = node;
    this.#machine = machine;
    this.#logState = storage.logStore.opened;
    this.#rpc = new GrpcNodeRpc(options, config.raft.electionTimeoutMs);
    this.#formerCluster = new FormerCluster({
      node,
      calls: this.#rpc.calls,
      isAlone: () => this.#driver === undefined || this.#isLoneFounder(this.#driver),
      warn: (message) => this.#warn(message),
    });
    alarm.start(() => {
      deadlines.advance(clock.monotonicMs());
      this.#driver?.tick();
    });
  }

  /**
   * Resolves once this member belongs to a cluster; with undefined if it has ended before. It creates a
   * cluster alone only after it has listened for `listenFirstMs`.
   */
  async start(listenFirstMs: number): Promise<MemberRequests<Result> | undefined> {
    const { config, lifecycle, promises, self, signal } = this.#node;
    await config.security?.certify(self.key);
    await this.#rpc.listen(config.rpcListenAddress ?? "", "listen");
    const isNew = promises.cluster === undefined;
    if (isNew) await this.#findCluster(listenFirstMs);
    const { cluster } = promises;
    if (cluster === undefined || signal.aborted) return undefined;
    const driver = this.#createDriver(cluster);
    const { members, voters } = driver.status().configuration;
    const { calls } = this.#rpc;
    if (!isNew)
      await introduce({
        ...this.#node,
        calls,
        releases: this.#releases,
        cluster,
        members: members.filter(({ key }) => key !== self.key),
        limitMs: config.raft.electionTimeoutMs,
        identify: (address, timeoutMs) => calls.identify(address, timeoutMs),
      });
    if (!isNew && this.#isLoneFounder(driver)) await this.#formerCluster.check();
    if (lifecycle.life.kind !== "waiting") return undefined;
    this.#driver = driver;
    this.#requests = new MemberRequests(this.#node, driver, calls);
    this.#rpc.setPeerHandler(driver);
    if (voters.length === 1 || (isNew && voters.length > 0)) driver.campaignNow();
    driver.tick();
    return this.#requests;
  }

  /** `cause` is undefined if the application has asked for it. */
  async stop(cause: Error | undefined): Promise<void> {
    const { alarm, deadlines, lifecycle } = this.#node;
    lifecycle.stopping();
    this.#requests?.calls.stop(cause);
    this.#driver?.stop();
    alarm.stop();
    deadlines.expireAll();
    await this.#rpc.close(CLOSE_GRACE_MS);
  }

  async #findCluster(listenFirstMs: number): Promise<void> {
    const { config, lifecycle, promises, runtime, sleep } = this.#node;
    // A crash came between the first entry of a new cluster and the record of its id.
    if (this.#logState.lastIndex > 0 && promises.current !== undefined)
      return await promises.create(promises.current.cluster, async () => {});
    const context = { ...this.#node, calls: this.#rpc.calls, releases: this.#releases };
    const bootstrap = new Bootstrap({
      ...context,
      joiner: this.#warningOfWaits(new Joiner({ ...context, lastIndex: () => 0 })),
      rng: runtime.rng,
      newIdentity: runtime.newIdentity,
      options: config,
      gossip: () => undefined,
      createLog: (members) => this.#createLog(members),
      campaign: () => this.#driver?.campaignNow(),
    });
    if (this.#createsAlone()) {
      await Promise.race([sleep(listenFirstMs), lifecycle.ended]);
      await this.#formerCluster.check();
      if (lifecycle.life.kind !== "waiting") return;
    }
    // Meanwhile, a member that lists this one may have asked for its promise.
    if (this.#createsAlone()) await bootstrap.createAlone(true);
    else await bootstrap.run();
  }

  #createsAlone(): boolean {
    const { config, promises } = this.#node;
    return config.join.length === 0 && (promises.cluster ?? promises.current) === undefined;
  }

  #isLoneFounder(driver: RaftDriver<Result>): boolean {
    const { outgoing, voters } = driver.status().configuration;
    const founders = readPromise(this.#node.identity)?.members ?? [];
    const key = this.#node.self.key;
    return founders.length === 1 && [...voters, ...outgoing].every((voter) => voter === key);
  }

  #warningOfWaits(joiner: Joiner): Pick<Joiner, "ask"> {
    const { clock, self } = this.#node;
    let wait = { message: "", warnAtMs: Infinity };
    return {
      ask: async (cluster, addresses, isDiscovered) => {
        const answer = await joiner.ask(cluster, addresses, isDiscovered);
        if (answer.kind === "member") return answer;
        const [{ message }, nowMs] = [answer, clock.monotonicMs()];
        if (message !== wait.message) wait = { message, warnAtMs: nowMs + JOIN_WARNING_MS };
        if (nowMs < wait.warnAtMs) return answer;
        wait.warnAtMs = Infinity;
        this.#warn(`member ${self.label} waits to join cluster ${cluster}: ${printable(message)}`);
        return answer;
      },
    };
  }

  /** For what only an operator can mend, which must be seen even without a logger. */
  #warn(message: string): void {
    const { logger } = this.#node;
    if (logger === silentLogger || typeof logger.warn !== "function")
      process.emitWarning(message, "CaucusWarning");
    else logger.warn(message);
  }

  async #administer(method: string): Promise<AdminReply> {
    if (method !== LIST_MEMBERS) {
      const message = "this member runs Raft for another application";
      return { kind: "failed", error: { code: "unsupported", message } };
    }
    await this.#formerNoted;
    if (this.#driver === undefined) throw new CaucusError("unavailable", "Raft does not run yet");
    const members = this.#node.former.all(this.#driver.status().configuration);
    return { kind: "done", result: JSON.stringify(members), appliedIndex: 0 };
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
      schedule: (turn) => runtime.scheduler.at("log", turn),
      tickBy: alarm.tickBy,
      nowMs: () => clock.monotonicMs(),
      logger,
      observer: {
        changed: () => {
          const { configuration } = driver.status();
          receipts.forget(configuration.removed);
          transport.setPeers(configuration.members);
          const noted = this.#node.former.note(configuration);
          this.#formerNoted = this.#formerNoted.then(() => noted);
          lifecycle.background(this.#formerNoted);
        },
        result: (index, term, result) => this.#requests?.results.record(index, term, result),
        applied: (index) => this.#requests?.results.advance(index),
        poisoned: (error) => lifecycle.poisoned(error),
      },
    });
    return driver;
  }

  /** A newcomer becomes a learner. Who votes is the application's decision. */
  async #admit(request: JoinRequest): Promise<JoinReply> {
    const { cluster, member } = request;
    const [driver, { clock, promises }] = [this.#driver, this.#node];
    if (cluster !== promises.cluster)
      throw new CaucusError("wrong_cluster", "this is another cluster");
    if (driver === undefined) return { kind: "not-leader", leader: undefined };
    const { configuration, isConfigurationCommitted, leader, role } = driver.status();
    const { learners, members, voters } = configuration;
    if (role !== "leader")
      return { kind: "not-leader", leader: memberOf(configuration, leader ?? "") };
    const tooOld = this.#releases.objectionTo(request);
    if (tooOld !== undefined) return { kind: "refused", message: tooOld };
    if (!isConfigurationCommitted)
      return { kind: "wait", message: "the members are being changed" };
    if (memberOf(configuration, member.key) !== undefined) return { kind: "member" };
    if (members.some(({ label }) => label === member.label))
      return {
        kind: "wait",
        message: `member ${member.label} has had another data directory; if that is lost, call remove(${member.label}) on a running member`,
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
