/**
 * The process of a whole member: the real ClusterNode with all its parts, in a simulated runtime.
 * Everything that happens to the process enters here as an event. After the event, its promises
 * continue. Then the process settles: the checkers see what has changed, and its messages are sent.
 */
import { assert, type LogFields, type Logger, Scheduler } from "@caucus/base";
import type { SocketAddress } from "@caucus/chitchat";
import { KNOWN_STATE_LEVEL } from "@caucus/kv";
import type { Command, NodeOptions, WriteOptions, WriteResult } from "@caucus/node";
import { ClusterNode, type Runtime, resolveNodeConfig } from "@caucus/node/testing";
import {
  type Configuration,
  EMPTY_CONFIGURATION,
  type LogBatch,
  type LogIndex,
  type MemberKey,
  type Message,
  type MessageKind,
  type RaftDriver,
} from "@caucus/raft";
import { decodeConfiguration } from "@caucus/raft/internal";
import type { BootstrapPromise, NodeCallHandler } from "@caucus/rpc";
import type { StoredIdentity } from "@caucus/storage";
import { Dice } from "../kernel/dice.ts";
import { DISK_FAILURE, type DiskSession } from "../kernel/disk.ts";
import { type EventHost, EventLoop } from "../kernel/event-loop.ts";
import type { LogView } from "../kernel/log-image.ts";
import type { StateImage } from "../kernel/state-image.ts";
import { type ObservedStatus, observedStatus, traceStatus } from "../raft/observed-status.ts";
import type { NodePlan } from "./nodes-options.ts";
import type { NodePeer, NodesWorld } from "./nodes-world.ts";
import { observeProposals } from "./observed-proposals.ts";
import { observeStamps } from "./observed-stamps.ts";
import type { DirectoryOwner, SimulatedDirectory } from "./simulated-directory.ts";
import { virtualGossip } from "./virtual-gossip.ts";
import { VirtualRpc } from "./virtual-rpc.ts";

/**
 * Maximum number of clock reads in one event. Time stands still during an event, so a process that
 * reads the clock more often is waiting for a time that never comes.
 */
const CLOCK_READS_MAX = 10_000;

/** The machine, as its process sees it. */
export interface NodeHost extends EventHost {
  readonly label: number;
  /** The address on which gRPC and, over UDP, gossip listen. */
  readonly address: string;
  readonly stateLevel: number;
  readonly plan: NodePlan;
  readonly processorUse: { readonly processorMs: number; readonly activeMs: number };
  readonly directory: SimulatedDirectory;
  nodeOptions(): NodeOptions;
  /** The process has ended by itself. If it can't be restarted as it is, `refusal` says why. */
  ended(process: NodeProcess, refusal: string | undefined): void;
  /** The process has stopped because its build is too old for the cluster's state level. */
  outdated(process: NodeProcess): void;
}

export class NodeProcess implements NodePeer, DirectoryOwner {
  readonly machine: NodeHost;
  readonly key: MemberKey;
  readonly label: number;
  readonly startCounter: number;
  /** The newest state level that its build knows. */
  readonly stateLevel: number;
  readonly takesAnnouncements: boolean;
  readonly startedMs: number;
  readonly copiedMs: number | undefined;
  readonly member: ClusterNode;
  status: ObservedStatus = NOTHING_OBSERVED;
  /** Set while the process listens. */
  listener: NodeCallHandler | undefined;
  onDatagram: ((datagram: Uint8Array, from: SocketAddress) => void) | undefined;
  /** The reason that autopilot has logged in the current event. */
  loggedReason: string | undefined;
  rpc: VirtualRpc | undefined;
  /** Until this virtual time it applies nothing, as during a long entry. */
  appliesFromMs = 0;
  readonly #world: NodesWorld;
  readonly #session: DiskSession;
  readonly #loop: EventLoop;
  /** When a reply from each peer was last delivered, in virtual ms. */
  readonly #heardMs = new Map<MemberKey, number>();
  #ledMs: number;
  #driver: RaftDriver | undefined;
  #votersMs: number;
  /** Whether the node belonged to its cluster when it started. */
  readonly #wasBound: boolean;
  /** Clock reads since the event began. */
  #clockReads = 0;

  constructor(world: NodesWorld, machine: NodeHost) {
    this.#world = world;
    this.machine = machine;
    this.#loop = new EventLoop(world, machine, {
      failed: (thrown) => this.#blame(thrown),
      settled: () => void world.touched.add(this),
    });
    this.stateLevel = machine.stateLevel;
    this.takesAnnouncements = machine.stateLevel === KNOWN_STATE_LEVEL;
    this.label = machine.label;
    const { directory } = machine;
    const { storage, session } = directory.open(this, world.options.hasDiskSpace === true);
    this.#session = session;
    storage.stateStore.isBackedUp = () => world.scheduler.nowMs < this.appliesFromMs;
    const { cluster, memberKey, startCounter } = directory.identity;
    this.#votersMs = world.scheduler.nowMs;
    this.#wasBound = cluster !== undefined;
    this.key = memberKey;
    this.startCounter = startCounter;
    this.startedMs = world.scheduler.nowMs;
    this.#ledMs = this.startedMs;
    this.copiedMs = directory.copiedMs;
    const config = resolveNodeConfig({
      ...machine.nodeOptions(),
      logger: this.#logger(),
    });
    this.member = new ClusterNode(config, storage, this.#runtime());
  }

  get isAlive(): boolean {
    return !this.#loop.isOver;
  }

  get log(): LogView {
    return this.#session.live.log;
  }

  /** The state after all applied entries. */
  get stateImage(): StateImage {
    return this.#session.live.state;
  }

  /** Virtual ms since the last change of voters, or since the start; Infinity in a new cluster. */
  get votersSinceMs(): number {
    return this.#world.scheduler.nowMs - this.#votersMs;
  }

  /** Undefined while the node belongs to no cluster. */
  get driver(): RaftDriver | undefined {
    return this.#driver;
  }

  /** The identity on disk. */
  get identity(): StoredIdentity {
    return this.machine.directory.identity;
  }

  /** Virtual ms since a reply from this peer was last delivered here; Infinity if never. */
  silenceOf(key: MemberKey): number {
    return this.#world.scheduler.nowMs - (this.#heardMs.get(key) ?? Number.NEGATIVE_INFINITY);
  }

  /** When it last led, or a message of a leader was delivered here, in virtual ms. */
  get ledMs(): number {
    return this.#ledMs;
  }

  run(): void {
    this.#world.suite.started(this, this.stateLevel);
    this.enter(() => {
      this.member.start().catch((thrown: unknown) => {
        if (!this.#isOutdated(thrown)) this.#blame(thrown);
      });
    });
    void this.member.ended.then((end) => this.#ended(end));
  }

  /** Ends the process: none of its promises will continue. */
  end(): void {
    this.#loop.end();
  }

  /** Runs one event of this process. */
  enter(event: () => void): void {
    this.#loop.run(event);
  }

  /** Calls the node's service, as an event of the process. Rejects if there is no answer in time. */
  call<Result>(
    timeoutMs: number,
    ask: (service: ClusterNode["service"]) => Promise<Result>,
  ): Promise<Result> {
    return new Promise((resolve, reject) => {
      // A process that has ended answers nothing.
      const timer = this.#world.scheduler.after(timeoutMs, () => reject(new Error("no answer")));
      this.enter(() => {
        void ask(this.member.service)
          .then(resolve, reject)
          .finally(() => timer.cancel());
      });
    });
  }

  /** Writes as a client that may do everything. Call this within an event of the process. */
  write(command: Command, options: WriteOptions): Promise<WriteResult> {
    const principal = this.#world.options.isSecured ? ({ kind: "root" } as const) : undefined;
    return this.member.service.write(command, { ...options, principal });
  }

  /** Called after an event, once all promises that it settled have continued. */
  settle(): void {
    this.loggedReason = undefined;
    this.#clockReads = 0;
    if (!this.isAlive) return;
    const driver = this.#driver;
    if (driver !== undefined) this.#observe(driver);
    this.rpc?.flush();
  }

  /** Raft has started in the node's cluster. */
  begun(driver: RaftDriver): void {
    const { scheduler, suite, trace } = this.#world;
    const { cluster } = this.identity;
    assert(cluster !== undefined, "Raft begins in a cluster that is not on disk");
    this.#driver = driver;
    this.status = observedStatus(driver.view());
    // A new member learns its voters only now. A node that was already a member has known them
    // since the process started, because it asks other members before it starts Raft.
    if (!this.#wasBound) this.#votersMs = this.#world.scheduler.nowMs;
    this.#noteVoters(this.status, this.status);
    // An old copy breaks every promise that its key has made, so its own behaviour is not checked.
    // What matters is that other nodes ignore its messages.
    if (this.copiedMs === undefined) {
      observeProposals(driver, this, suite, () => scheduler.nowMs);
      suite.began(this, cluster);
    }
    trace.record("start", this.label, 1, 0, `Raft in cluster ${cluster.slice(0, 8)}`);
  }

  sent(message: Message): void {
    this.#raft()?.sent(this, message);
  }

  heard(key: MemberKey, messages: readonly Message[]): void {
    // Only replies count: a node that requests votes but never replies is useless as a voter.
    const isAnswer = messages.some(({ kind }) => ANSWERS.includes(kind));
    const { nowMs } = this.#world.scheduler;
    if (isAnswer) this.#heardMs.set(key, nowMs);
    if (messages.some(({ kind }) => FROM_LEADERS.includes(kind))) this.#ledMs = nowMs;
    this.#raft()?.received(this, messages);
  }

  granted(request: BootstrapPromise): void {
    this.#world.suite.granted(this, this.identity, request);
  }

  withdrawn(asker: MemberKey, cluster: string): void {
    this.#world.suite.withdrawn(this, asker, cluster);
  }

  bound(before: StoredIdentity, after: StoredIdentity): void {
    const { suite, trace } = this.#world;
    suite.bound(this, before, after);
    const text = `cluster ${after.cluster?.slice(0, 8)}, bound to ${after.promise ?? "nothing"}`;
    trace.record("durable", this.label, after.promise?.length ?? 0, 0, text);
  }

  writing(batch: LogBatch): void {
    const raft = this.#raft();
    if (raft !== undefined) {
      raft.writing(this, batch);
      observeStamps(this.#world, this, batch);
      return;
    }
    const configuration = firstConfiguration(batch);
    if (configuration !== undefined && this.copiedMs === undefined)
      this.#world.suite.founding(this, this.identity, configuration);
  }

  compacting(index: LogIndex): void {
    this.#world.counters.add("compaction");
    this.#raft()?.compacting(this, index, Number.POSITIVE_INFINITY);
  }

  #runtime(): Runtime {
    const { options } = this.#world;
    const { clock } = this.machine;
    const rng = new Dice(options.seed, `node ${this.key} ${this.startCounter}`);
    const monotonicMs = (): number => {
      if (++this.#clockReads > CLOCK_READS_MAX) {
        const waiting = new Error("it waits and lets no time pass");
        this.#blame(waiting);
        throw waiting;
      }
      return clock.monotonicMs();
    };
    return {
      clock: { monotonicMs, wallMs: () => clock.wallMs() },
      rng,
      newIdentity: () => rng.hexId(),
      scheduler: new Scheduler({ monotonicMs, defer: (turn) => this.#loop.defer(turn) }),
      repeat: (everyMs, run) => this.#loop.interval(everyMs, run),
      processorUse: options.handOverPauseMs ? () => this.machine.processorUse : undefined,
      openRpc: (rpcOptions) => {
        this.rpc = new VirtualRpc(this.#world, this, rpcOptions);
        return this.rpc;
      },
      gossip: virtualGossip(this.#world, this, this.#loop, rng),
    };
  }

  #observe(driver: RaftDriver): void {
    const { trace } = this.#world;
    const before = this.status;
    const after = observedStatus(driver.view());
    this.status = after;
    if (after.role === "leader") this.#ledMs = this.#world.scheduler.nowMs;
    this.#raft()?.stepped(this, before, after);
    this.#noteVoters(before, after);
    traceStatus(this.#world, this.label, before, after);
    if (before.configurationIndex !== after.configurationIndex) {
      const text = trace.readable ? describeConfiguration(after.configuration) : undefined;
      trace.record("membership", this.label, after.configurationIndex, after.term, text);
    }
  }

  #noteVoters(before: ObservedStatus, after: ObservedStatus): void {
    const isChanged =
      before.configuration !== after.configuration && votersOf(before) !== votersOf(after);
    if (isChanged) this.#votersMs = this.#world.scheduler.nowMs;
    // The first configuration of a cluster has not changed any voters, so it need not settle.
    if (after.configurationIndex === 1) this.#votersMs = Number.NEGATIVE_INFINITY;
  }

  #raft(): ReturnType<NodesWorld["suite"]["raft"]> {
    const { cluster } = this.identity;
    if (this.#driver === undefined || cluster === undefined) return undefined;
    if (this.copiedMs !== undefined) return undefined;
    return this.#world.suite.raft(cluster);
  }

  #logger(): Logger {
    const log =
      (level: string) =>
      (message: string, fields: LogFields = {}): void => {
        const { counters, scheduler, suite, trace } = this.#world;
        if (message === DECISION && typeof fields["reason"] === "string") {
          this.loggedReason = fields["reason"];
        }
        if (message === RAISED) counters.add("state level raised");
        const text = `${level} ${message} ${JSON.stringify(fields)}`;
        suite.says(this, text, scheduler.nowMs);
        trace.record("log", this.label, message.length, level.length, text);
      };
    return { debug() {}, info: log("info"), warn: log("warn"), error: log("error") };
  }

  #ended(end: Awaited<ClusterNode["ended"]>): void {
    if (!this.isAlive) return;
    if (end.kind !== "stopped" && this.#isOutdated(end.error)) return;
    const { scheduler, suite } = this.#world;
    if (end.kind === "poisoned" && !end.error.message.includes(DISK_FAILURE)) {
      suite.report("No Node Stops Itself", `node ${this.label}: ${end.error.message}`);
    }
    const refusal = end.kind === "refused" ? end.error.message : undefined;
    if (refusal !== undefined) suite.refused(this, refusal);
    scheduler.after(0, () => this.machine.ended(this, refusal));
  }

  /** Whether the process ends because its build does not know the state level. */
  #isOutdated(thrown: unknown): boolean {
    if (!(thrown instanceof Error && TOO_OLD.test(thrown.message))) return false;
    const { scheduler, suite } = this.#world;
    if (this.identity.cluster !== undefined) suite.outdated(this, this.stateLevel);
    scheduler.after(0, () => this.machine.outdated(this));
    return true;
  }

  #blame(thrown: unknown): void {
    const message = thrown instanceof Error ? (thrown.stack ?? thrown.message) : String(thrown);
    this.#world.suite.report("No Exception", `node ${this.label}: ${message}`);
  }
}

const ANSWERS: readonly MessageKind[] = ["append-reply", "heartbeat-reply"];

const FROM_LEADERS: readonly MessageKind[] = ["append", "heartbeat"];

/** The message that autopilot logs before each change that it proposes. */
const DECISION = "changing the membership";

/** The message that the leader logs when it has raised the state level. */
const RAISED = "raised the state level";

/** Matches the error of a node whose build does not know the state level of its cluster. */
const TOO_OLD = /knows only (state )?levels up to \d/;

const NOTHING_OBSERVED: ObservedStatus = {
  role: "follower",
  term: 0,
  commitIndex: 0,
  appliedIndex: 0,
  lastIndex: 0,
  compactedIndex: 0,
  configuration: EMPTY_CONFIGURATION,
  configurationIndex: 0,
};

function votersOf({ configuration: { outgoing, voters } }: ObservedStatus): string {
  return `${[...voters].sort()}|${[...outgoing].sort()}`;
}

function firstConfiguration({ entries }: LogBatch): Configuration | undefined {
  const first = entries.find(({ kind }) => kind === "configuration");
  return first === undefined ? undefined : decodeConfiguration(first.data);
}

function describeConfiguration(configuration: Configuration): string {
  const labels = (keys: readonly MemberKey[]): string =>
    keys
      .map((key) => configuration.members.find((member) => member.key === key)?.label ?? "?")
      .join(",");
  const { learners, outgoing, removed, voters } = configuration;
  return (
    `voters ${labels(voters)} outgoing ${labels(outgoing)} learners ${labels(learners)} ` +
    `and ${removed.length} keys removed`
  );
}
