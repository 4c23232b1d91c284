/**
 * One Raft simulation under one seed. In the first phase, everything may go wrong and no checker
 * may object. Then a majority heals, and must serve. Then everything heals, and the cluster must come to rest
 * within {@link LIVENESS_MS_MAX}. Next, all processes stand still for a while, after which the same node must
 * still lead. Then the followers store nothing, and reads must go on. Then the leader's disk hangs, and other
 * nodes must take over and accept writes.
 * Then the whole history is checked. Finally, large deletions meet crashes and snapshots, at once and in slices.
 */

import { currentRevision, getRecord } from "@caucus/kv";
import {
  type Configuration,
  createInitialBatch,
  type HardState,
  type MemberKey,
  RAFT_DEFAULTS,
} from "@caucus/raft";
import { Counters } from "../kernel/counters.ts";
import { Dice } from "../kernel/dice.ts";
import type { SimulatedDisk } from "../kernel/disk.ts";
import { Network } from "../kernel/network.ts";
import { Scheduler } from "../kernel/scheduler.ts";
import type { SimulationRequest, SimulationResult } from "../kernel/simulation-kind.ts";
import { lowThresholds, thresholdsOf, withThresholds } from "../kernel/thresholds.ts";
import { Trace } from "../kernel/trace.ts";
import type { FinalState, WatchedRange } from "./checkers/client-checker.ts";
import { ClientSuite } from "./checkers/client-suite.ts";
import { RaftSuite } from "./checkers/raft-suite.ts";
import { ClientHistory, type SeenRecord } from "./client-history.ts";
import { keyBytes, seen } from "./client-wire.ts";
import { strikeEarlyCommits, tryEarlyCommits } from "./early-commits.ts";
import { type FullDiskTrial, tryFullDisks } from "./full-disk-trial.ts";
import { HistoryClient } from "./history-client.ts";
import { HistoryKeeper } from "./history-keeper.ts";
import { LargeDeletionTrial } from "./large-deletion-trial.ts";
import { tryDegradedMajority } from "./lasting/degraded-majority.ts";
import { tryFailedMinority } from "./lasting/failed-minority.ts";
import type { LastingWorld, Phase } from "./lasting/lasting-world.ts";
import { lastingRaft } from "./lasting-raft.ts";
import { LevelRise } from "./level-rise.ts";
import { LockClient } from "./lock-client.ts";
import { QuorumGuard } from "./quorum-guard.ts";
import { RaftClient } from "./raft-client.ts";
import { RAFT_FLOORS } from "./raft-floors.ts";
import { type RaftCluster, RaftMachine } from "./raft-machine.ts";
import { RaftNemesis } from "./raft-nemesis.ts";
import { RaftOperator } from "./raft-operator.ts";
import { drawRaftOptions } from "./raft-options.ts";
import type { RaftProcess } from "./raft-process.ts";
import { ReadProbe } from "./read-probe.ts";
import { SLICED_RANGES, SlicedRanges } from "./slices/sliced-ranges.ts";
import { StateInspector } from "./state-inspector.ts";
import { TargetedFaults } from "./targeted-faults.ts";
import { Watcher } from "./watcher.ts";

/** Virtual time within which the cluster must come to rest once everything is healed, in ms. */
export const LIVENESS_MS_MAX = 60_000;

const REST_CHECK_MS = 20;

/** Longest pause of all processes, in election timeouts. */
const PAUSE_TIMEOUTS_MAX = 5;

/** Share of an election timeout within which all processes continue after the pause. */
const WAKING_SHARE = 0.1;

/** Number of election timeouts within which another node must lead once the leader's disk hangs. */
const HANGING_LEADER_TIMEOUTS_MAX = 10;

const WATCHED_RANGES: readonly WatchedRange[] = [
  { from: "h", to: "i" },
  { from: "h1", to: "h2" },
  { from: "a", to: "z" },
];

/** Mean duration of a watcher's connections, in election timeouts: one of these. */
const CONNECTION_TIMEOUTS: readonly number[] = [2, 20];

export function simulateRaft(request: SimulationRequest): SimulationResult {
  return withThresholds(thresholdsOf(request.seed), () =>
    new RaftSimulation(request).run(request.steps),
  );
}

class RaftSimulation {
  readonly #scheduler = new Scheduler();
  readonly #counters = new Counters(RAFT_FLOORS);
  readonly #history = new ClientHistory();
  readonly #disks = new Map<MemberKey, SimulatedDisk>();
  /** The machine that each key belonged to, including keys of disks that are gone. */
  readonly #labels = new Map<MemberKey, number>();
  readonly #trace: Trace;
  readonly #suite: RaftSuite;
  readonly #clientSuite: ClientSuite;
  readonly #world: RaftCluster;
  readonly #operator: RaftOperator;
  readonly #nemesis: RaftNemesis;
  readonly #guard: QuorumGuard;
  readonly #lasting: LastingWorld;
  readonly #clients: RaftClient[] = [];
  readonly #otherClients: (HistoryClient | LockClient)[] = [];
  readonly #watchers: Watcher[] = [];
  #ranges: SlicedRanges | undefined;

  constructor(request: SimulationRequest) {
    const { seed } = request;
    const options = drawRaftOptions(seed);
    const scheduler = this.#scheduler;
    const counters = this.#counters;
    this.#trace = new Trace(() => scheduler.nowMs, request.print);
    this.#trace.print("start", 0, JSON.stringify(options));
    const guard = new QuorumGuard((key) => this.#isIntact(key), counters);
    const truth = {
      heldDurably: (key: MemberKey, index: number, term: number | undefined): boolean =>
        this.#disks.get(key)?.heldDurably(index, term) === true,
      durableHardState: (key: MemberKey): HardState =>
        this.#disks.get(key)?.durable.log.hardState ?? { term: 0, vote: undefined },
    };
    this.#suite = new RaftSuite(truth, {
      inflightMessagesMax: options.raft.inflightMessagesMax ?? RAFT_DEFAULTS.inflightMessagesMax,
      inflightBytesMax: options.raft.inflightBytesMax ?? RAFT_DEFAULTS.inflightBytesMax,
    });
    this.#clientSuite = new ClientSuite(
      (property, message) => this.#suite.report(property, message),
      this.#suite.reference,
    );
    const count = options.voters + options.spares;
    const machines: RaftMachine[] = [];
    this.#world = {
      options,
      cluster: "c".repeat(32),
      scheduler,
      counters,
      trace: this.#trace,
      suite: this.#suite,
      inspector: new StateInspector(this.#suite, new Dice(seed, "inspector")),
      network: new Network(count, options.network, {
        scheduler,
        counters,
        dice: new Dice(seed, "network"),
      }),
      dice: new Dice(seed, "world"),
      machines,
      machineOf: (key) => this.#machineOf(key),
    };
    for (let label = 1; label <= count; label++) machines.push(this.#createMachine(label));
    this.#operator = new RaftOperator(this.#world, new Dice(seed, "operator"), guard);
    this.#nemesis = new RaftNemesis(this.#world, new Dice(seed, "nemesis"), this.#operator, guard);
    const targetedFaults = new TargetedFaults(this.#world, new Dice(seed, "ambush"), this.#nemesis);
    this.#guard = guard;
    this.#lasting = lastingRaft({
      world: this.#world,
      guard,
      nemesis: this.#nemesis,
      operator: this.#operator,
      limitMs: LIVENESS_MS_MAX,
    });
    this.#suite.observe(guard.observer);
    this.#suite.observe(targetedFaults.observer);
    this.#suite.observe(strikeEarlyCommits(this.#world, new Dice(seed, "early"), this.#nemesis));
  }

  run(steps: number): SimulationResult {
    this.#begin();
    while (this.#scheduler.steps < steps && this.#suite.violation === undefined) {
      this.#scheduler.step();
    }
    if (this.#suite.violation === undefined) this.#healMajority();
    const healedMs = this.#scheduler.nowMs;
    if (this.#suite.violation === undefined) this.#heal();
    const restMs = this.#scheduler.nowMs - healedMs;
    if (this.#suite.violation === undefined) this.#pauseEverybody();
    if (this.#suite.violation === undefined) tryEarlyCommits(this.#trial());
    if (this.#suite.violation === undefined) this.#degradeMajority();
    if (this.#suite.violation === undefined) this.#hangLeader();
    if (this.#suite.violation === undefined) tryFullDisks(this.#trial());
    if (this.#suite.violation === undefined) this.#judge();
    if (this.#suite.violation === undefined) this.#deleteMany();
    if (this.#suite.violation === undefined) this.#deleteInSlices();
    return {
      seed: this.#world.options.seed,
      violation: this.#suite.violation,
      steps: this.#scheduler.steps,
      restMs,
      restMsMax: LIVENESS_MS_MAX,
      traceHash: this.#trace.hash,
      counts: this.#counters.counts,
    };
  }

  #createMachine(label: number): RaftMachine {
    return new RaftMachine(this.#world, label, (disk) => {
      this.#disks.set(disk.key, disk);
      this.#labels.set(disk.key, label);
    });
  }

  /** The machine whose current disk has this key. */
  #machineOf(key: MemberKey): RaftMachine | undefined {
    const machine = this.#world.machines[(this.#labels.get(key) ?? 0) - 1];
    return machine?.key === key ? machine : undefined;
  }

  #isIntact(key: MemberKey): boolean {
    const machine = this.#machineOf(key);
    return machine !== undefined && !machine.disk.forgot && machine.state !== "refused";
  }

  /** The first machine founds the cluster. The other voters learn the configuration from it. */
  #begin(): void {
    const { machines, options } = this.#world;
    const founders = machines.slice(0, options.voters);
    const configuration: Configuration = {
      voters: founders.map(({ key }) => key),
      outgoing: [],
      learners: [],
      learnersNext: [],
      members: founders.map(({ member }) => member),
      removed: [],
    };
    const dice = new Dice(options.seed, "state level");
    const levelRise = new LevelRise(this.#world, dice, () => this.#operator.leader());
    const batch = createInitialBatch(configuration, levelRise.firstCommands);
    founders[0]?.disk.madeDurable([{ kind: "batch", batch, done: () => undefined }]);
    for (const machine of machines) machine.start();
    for (let id = 1; id <= options.workload.clients; id++) {
      const client = new RaftClient(id, {
        world: this.#world,
        dice: new Dice(options.seed, `client ${id}`),
        history: this.#history,
        checkers: this.#clientSuite,
      });
      this.#clients.push(client);
      client.run();
    }
    this.#beginHistory();
    this.#nemesis.run();
    levelRise.run();
    new ReadProbe(this.#world, new Dice(options.seed, "probe")).run();
  }

  #beginHistory(): void {
    const { history, seed } = this.#world.options;
    for (let id = 1; id <= history.clients; id++) {
      const dice = new Dice(seed, `history client ${id}`);
      const client = new HistoryClient(
        `history client ${id}`,
        this.#world,
        dice,
        this.#clientSuite,
      );
      this.#otherClients.push(client);
      client.run();
    }
    for (let id = 1; id <= this.#world.options.lockClients; id++) {
      const client = new LockClient(id, this.#world, new Dice(seed, `lock client ${id}`));
      this.#otherClients.push(client);
      client.run();
    }
    for (let id = 1; id <= history.watchers; id++) this.#watch(`watcher ${id}`, WATCHED_RANGES);
    if (this.#world.options.deletesRanges) {
      this.#ranges = new SlicedRanges(this.#trial(), (key) => this.#guard.mayLose(key));
      this.#ranges.run();
      for (const id of [1, 2]) this.#watch(`range watcher ${id}`, SLICED_RANGES);
    }
    const dice = new Dice(seed, "history keeper");
    new HistoryKeeper(this.#world, dice, () => this.#operator.leader()).run();
  }

  #watch(name: string, ranges: readonly WatchedRange[]): void {
    const { machines, network, options } = this.#world;
    const { electionTimeoutMs } = options.raft;
    const dice = new Dice(options.seed, name);
    const watcher = new Watcher({
      ...{ name, dice },
      world: this.#world,
      checkers: this.#clientSuite,
      range: dice.pick(ranges),
      connectionMs: electionTimeoutMs * dice.pick(CONNECTION_TIMEOUTS),
      markMs: electionTimeoutMs,
      pauseMs: options.workload.pauseMs,
      // At rest, nodes that are no members any more learn nothing.
      anyNode: () => (network.isCalm ? this.#operator.leader() : dice.pick(machines).node),
    });
    this.#watchers.push(watcher);
    watcher.run();
  }

  #healMajority(): void {
    this.#nemesis.end();
    for (const client of this.#otherClients) client.stop();
    this.#ranges?.stop();
    for (const client of this.#clients) client.finish();
    this.#runPhase(tryFailedMinority(this.#lasting));
  }

  #heal(): void {
    for (const client of this.#clients) if (client.isFinished) client.writeAgain();
    this.#await(LIVENESS_MS_MAX, "healing", () => this.#unrest());
  }

  #degradeMajority(): void {
    // Targeted faults slow the clock of a new leader even now, and the phase counts on its timeouts.
    for (const { clock } of this.#world.machines) clock.setRate(1);
    this.#runPhase(tryDegradedMajority(this.#lasting));
    this.#await(LIVENESS_MS_MAX, "the last lasting fault ended", () => this.#unrest());
  }

  #runPhase(phase: Phase): void {
    for (const waitMs of phase) {
      let isOver = false;
      this.#scheduler.after(waitMs, () => {
        isOver = true;
      });
      while (!isOver && this.#suite.violation === undefined) this.#scheduler.step();
      if (this.#suite.violation !== undefined) return;
    }
  }

  /**
   * Pauses all processes, as if their machines were suspended or too busy. When a process
   * continues, its timers have expired, and messages from the others are waiting. R33: The process
   * reads those messages first, so leadership does not change.
   */
  #pauseEverybody(): void {
    const leader = this.#operator.leader() as RaftProcess;
    const { term } = leader.status;
    const { machines, options, scheduler } = this.#world;
    const timeoutMs = options.raft.electionTimeoutMs;
    const dice = new Dice(options.seed, "pause");
    const goOnMs = scheduler.nowMs + timeoutMs * dice.uniform(1, PAUSE_TIMEOUTS_MAX);
    this.#counters.add("everybody paused at rest");
    for (const client of this.#clients) client.writeAgain();
    for (const machine of machines) {
      machine.stalledUntilMs = goOnMs + timeoutMs * dice.uniform(0, WAKING_SHARE);
    }
    while (scheduler.nowMs < goOnMs + timeoutMs * 2) scheduler.step();
    const now = this.#operator.leader();
    if (now === leader && now.status.term === term) {
      this.#await(LIVENESS_MS_MAX, "the pause", () => this.#unrest());
      return;
    }
    const who = now === undefined ? "nobody" : `node ${now.label} in term ${now.status.term}`;
    const before = `node ${leader.label} in term ${term}`;
    this.#suite.report(
      "R33: Pauses Depose Nobody",
      `${before} led, after a pause of all ${who} does`,
    );
  }

  /**
   * Makes the leader's disk hang, which raises no error. Other nodes must notice, take over and
   * accept writes.
   */
  #hangLeader(): void {
    const leader = this.#operator.leader() as RaftProcess;
    if (!this.#guard.mayLose(leader.key)) return;
    this.#counters.add("leader's disk hangs at rest");
    const { disk } = leader.machine;
    disk.hang();
    const timeoutMs = this.#world.options.raft.electionTimeoutMs * HANGING_LEADER_TIMEOUTS_MAX;
    const since = `the disk of node ${leader.label}, which led, began to hang`;
    for (const client of this.#clients) client.writeAgain();
    this.#await(timeoutMs, since, () => {
      return this.#operator.leader() === leader ? "it still leads" : undefined;
    });
    this.#await(LIVENESS_MS_MAX, since, () => this.#unanswered());
    for (const client of this.#clients) client.writeAgain();
    this.#await(LIVENESS_MS_MAX, since, () => this.#unanswered());
    disk.resume();
    this.#await(LIVENESS_MS_MAX, "the last disk went on", () => this.#unrest());
  }

  #deleteMany(): void {
    withThresholds(lowThresholds(this.#world.options.seed), () => {
      new LargeDeletionTrial(this.#trial(), (key) => this.#guard.mayLose(key)).run();
      if (this.#suite.violation !== undefined) return;
      const leader = this.#operator.leader() as RaftProcess;
      this.#compareWith(leader);
      this.#world.inspector.lookBack(leader, leader.state);
    });
  }

  #deleteInSlices(): void {
    if (this.#ranges === undefined) return;
    this.#ranges.tryFaults();
    if (this.#suite.violation !== undefined) return;
    const leader = this.#operator.leader() as RaftProcess;
    this.#compareWith(leader);
    this.#world.inspector.lookThrough(leader, leader.state);
  }

  #trial(): FullDiskTrial {
    return {
      world: this.#world,
      leader: () => this.#operator.leader(),
      until: (since, missing) => this.#await(LIVENESS_MS_MAX, since, missing),
      unrest: () => this.#unrest(),
    };
  }

  /** Runs the simulation until `missing` returns undefined, for at most `limitMs`. */
  #await(limitMs: number, since: string, missing: () => string | undefined): void {
    const deadlineMs = this.#scheduler.nowMs + limitMs;
    let nextCheckMs = this.#scheduler.nowMs;
    let unrest: string | undefined = "nothing has happened yet";
    while (unrest !== undefined && this.#suite.violation === undefined) {
      if (this.#scheduler.nowMs > deadlineMs) {
        this.#suite.report("Liveness", `${limitMs} ms after ${since}: ${unrest}`);
        return;
      }
      this.#scheduler.step();
      if (this.#scheduler.nowMs < nextCheckMs) continue;
      nextCheckMs = this.#scheduler.nowMs + REST_CHECK_MS;
      unrest = missing();
    }
  }

  #unanswered(): string | undefined {
    const waiting = this.#clients.filter((client) => !client.isFinished).length;
    return waiting === 0 ? undefined : `${waiting} clients wait for a write`;
  }

  /** Describes what is still missing; undefined once the cluster is at rest. */
  #unrest(): string | undefined {
    const leader = this.#operator.leader();
    if (leader === undefined) return "there is no leader";
    const unanswered = this.#unanswered();
    if (unanswered !== undefined) return unanswered;
    const { configuration, commitIndex, lastIndex } = leader.status;
    if (leader.driver.view().transferTarget !== undefined) return "the leader is handing over";
    if (configuration.outgoing.length > 0) return "the configuration is joint";
    if (commitIndex < lastIndex) return `committed is ${commitIndex} of ${lastIndex}`;
    if (this.#suite.reference.deletionAt(commitIndex) !== undefined) return "a deletion is open";
    for (const { key, label } of configuration.members) {
      if (!this.#isIntact(key)) continue;
      const status = this.#machineOf(key)?.node?.driver.status();
      const applied = status?.appliedIndex ?? 0;
      if (applied < lastIndex) return `node ${label} has applied ${applied} of ${lastIndex}`;
      // N39: A member knows whether it has caught up.
      if (status?.lag.isCaughtUp !== true)
        return `node ${label} does not know that it is caught up`;
      // A write that began while the disk was slow would delay the takeover that is tested next.
      if (status.diskWaitMs > 0) return `the disk of node ${label} is busy`;
    }
    const revision = currentRevision(leader.state);
    const isBehind = this.#watchers.some((watcher) => watcher.isBehind(revision));
    return isBehind ? "a watcher does not know everything yet" : undefined;
  }

  /**
   * Checks that all members hold the same state at rest, and that it matches the clients' history.
   */
  #judge(): void {
    const leader = this.#operator.leader() as RaftProcess;
    this.#compareWith(leader);
    // The other members have the same state.
    this.#world.inspector.lookThrough(leader, leader.state);
    this.#clientSuite.ended(this.#history.operations(), this.#finalState(leader));
  }

  #compareWith(leader: RaftProcess): void {
    for (const { key, label } of leader.status.configuration.members) {
      const machine = this.#machineOf(key);
      if (machine?.node === undefined) continue;
      const difference = leader.stateImage.difference(machine.node.stateImage);
      if (difference !== undefined) {
        this.#suite.report(
          "Convergence",
          `nodes ${leader.label} and ${label} differ at rest: ${difference}`,
        );
      }
    }
  }

  #finalState(leader: RaftProcess): FinalState {
    const state = new Map<string, SeenRecord>();
    for (let key = 0; key < this.#world.options.workload.keys; key++) {
      state.set(`k${key}`, seen(getRecord(leader.state, keyBytes(`k${key}`))));
    }
    return state;
  }
}
