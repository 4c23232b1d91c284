/**
 * One simulation of whole nodes under one seed. In the first phase, everything may go wrong and no
 * checker may object. Then a majority heals, and must serve. Then everything heals, and the cluster must come to
 * rest within {@link NODES_LIVENESS_MS_MAX}. Members use promises, so each event is followed by a turn of the real
 * event loop, in which the promises continue. Nothing in a run waits for real time.
 */
import { setImmediate } from "node:timers/promises";
import { readIntention } from "@caucus/node/testing";
import type { StoredIdentity } from "@caucus/storage";
import { Dice } from "../kernel/dice.ts";
import type { Scheduler } from "../kernel/scheduler.ts";
import type { SimulationRequest, SimulationResult } from "../kernel/simulation-kind.ts";
import { setThresholds, thresholdsOf } from "../kernel/thresholds.ts";
import { tryDegradedMajority } from "../raft/lasting/degraded-majority.ts";
import { tryFailedMinority } from "../raft/lasting/failed-minority.ts";
import type { LastingWorld, Phase } from "../raft/lasting/lasting-world.ts";
import type { NodesSuite } from "./checkers/nodes-suite.ts";
import { createWorld } from "./create-world.ts";
import { tryEarlyLease, tryRestoring, trySuperseded } from "./early-commit-trials.ts";
import { eventCounter } from "./event-counter.ts";
import { facedCluster } from "./faced-cluster.ts";
import { Fork } from "./fork.ts";
import { FoundingGuard } from "./founding-guard.ts";
import { LastingNodes } from "./lasting-nodes.ts";
import { LeaseHolders } from "./lease-holders.ts";
import { tryLease, tryTransfers } from "./lease-trial.ts";
import { tryForeignKey, tryRewrites } from "./leased-key-trials.ts";
import type { NodesCluster } from "./node-machine.ts";
import { NodesClients } from "./nodes-client.ts";
import { NodesNemesis } from "./nodes-nemesis.ts";
import { NodesOperator } from "./nodes-operator.ts";
import { drawNodesOptions } from "./nodes-options.ts";
import { unrest } from "./nodes-rest.ts";
import { tryRpcOutage } from "./rpc-outage-trial.ts";
import { SessionHolders } from "./session-holders.ts";
import { RangeClients } from "./slices/range-clients.ts";
import { TimeProbe } from "./time-probe.ts";
import { TokenHolders } from "./token-holders.ts";
import { WatchedClusters } from "./watched-clusters.ts";

/** Virtual time within which the nodes must come to rest once everything is healed, in ms. */
const NODES_LIVENESS_MS_MAX = 120_000;

/** Time within which the replicated time and the dates must be right once all is at rest, in ms. */
const TIME_RIGHT_MS_MAX = 30_000;

/** Share of the runs that end with each of the trials that take seconds. */
const LEASE_TRIAL_RATE = 0.3;

const REST_CHECK_MS = 200;
const LOOK_EVERY_MS = 500;

export function simulateNodes(request: SimulationRequest): Promise<SimulationResult> {
  const restore = setThresholds(thresholdsOf(request.seed));
  return new NodesSimulation(request).run(request.steps).finally(restore);
}

class NodesSimulation {
  readonly #scheduler: Scheduler;
  readonly #suite: NodesSuite;
  readonly #world: NodesCluster;
  readonly #nemesis: NodesNemesis;
  readonly #operator: NodesOperator;
  readonly #clients: NodesClients;
  readonly #leaseHolders: LeaseHolders;
  readonly #sessionHolders: SessionHolders;
  readonly #watchedClusters: WatchedClusters;
  readonly #tokenHolders: TokenHolders;
  readonly #rangeClients: RangeClients;
  readonly #fork: Fork;
  readonly #lasting: LastingNodes;
  /** When all had come to rest. The trials that follow have limits of their own. */
  #restedMs: number | undefined;

  constructor(request: SimulationRequest) {
    const { seed } = request;
    this.#world = createWorld(drawNodesOptions(seed), request.print);
    const { counters, scheduler, suite } = this.#world;
    this.#scheduler = scheduler;
    this.#suite = suite;
    const guard = new FoundingGuard(this.#world);
    this.#suite.observe(guard.observer);
    this.#suite.observe(eventCounter(counters));
    this.#suite.observe({ bound: (_who, _before, after) => this.#noteEnd(after) });
    this.#nemesis = new NodesNemesis(this.#world, new Dice(seed, "nemesis"), guard);
    const operatorDice = new Dice(seed, "operator");
    const disturb = (): void => this.#nemesis.disturb();
    this.#operator = new NodesOperator(this.#world, operatorDice, guard, disturb);
    this.#fork = new Fork(this.#world, guard);
    this.#lasting = new LastingNodes({
      world: this.#world,
      guard,
      nemesis: this.#nemesis,
      limitMs: NODES_LIVENESS_MS_MAX,
    });
    this.#clients = new NodesClients(this.#world, new Dice(seed, "clients"));
    this.#leaseHolders = new LeaseHolders(this.#world, new Dice(seed, "lease holders"));
    this.#sessionHolders = new SessionHolders(this.#world, new Dice(seed, "session holders"));
    this.#tokenHolders = new TokenHolders(this.#world, new Dice(seed, "token holders"));
    this.#watchedClusters = new WatchedClusters(this.#world);
    this.#rangeClients = new RangeClients(this.#world);
  }

  async run(steps: number): Promise<SimulationResult> {
    const blame = (thrown: unknown): void => this.#suite.report("No Exception", String(thrown));
    process.on("unhandledRejection", blame);
    try {
      return await this.#run(steps);
    } finally {
      process.off("unhandledRejection", blame);
    }
  }

  /** Reports to the checkers which other clusters each node sees. */
  #lookAround(): void {
    const { machines, scheduler, suite } = this.#world;
    for (const { process } of machines) {
      if (process === undefined) continue;
      if (process.identity.cluster !== undefined) {
        suite.faces(process, facedCluster(this.#world, process), scheduler.nowMs);
        continue;
      }
      const live = process.member.gossip?.members().filter((member) => member.isLive) ?? [];
      const clusters = new Set(live.flatMap(({ cluster }) => cluster ?? []));
      suite.sees(process, [...clusters], scheduler.nowMs);
    }
    this.#watchedClusters.look();
    scheduler.after(LOOK_EVERY_MS, () => this.#lookAround());
  }

  #noteEnd(identity: StoredIdentity): void {
    const intention = readIntention({ current: identity });
    if (intention?.kind !== "yields" || identity.cluster === undefined) return;
    this.#world.ended.set(identity.cluster, intention.to);
  }

  async #run(steps: number): Promise<SimulationResult> {
    this.#lookAround();
    this.#nemesis.run();
    this.#operator.run();
    this.#clients.run();
    this.#leaseHolders.run();
    this.#sessionHolders.run();
    this.#tokenHolders.run();
    this.#watchedClusters.run();
    this.#rangeClients.run();
    if (this.#world.options.founding === "forked") this.#fork.run();
    const goesOn = (): boolean => this.#scheduler.steps < steps || this.#fork.isUnderWay;
    while (goesOn() && this.#suite.violation === undefined) await this.#step();
    if (this.#suite.violation === undefined) await this.#healMajority();
    const healedMs = this.#scheduler.nowMs;
    if (this.#suite.violation === undefined) await this.#heal();
    return {
      seed: this.#world.options.seed,
      violation: this.#suite.violation,
      steps: this.#scheduler.steps,
      restMs: (this.#restedMs ?? this.#scheduler.nowMs) - healedMs,
      restMsMax: NODES_LIVENESS_MS_MAX,
      traceHash: this.#world.trace.hash,
      counts: this.#world.counters.counts,
    };
  }

  /** Runs one event, then all promises that it settles, directly or indirectly, then the checks. */
  async #step(): Promise<void> {
    this.#scheduler.step();
    await setImmediate();
    for (const process of this.#world.touched) process.settle();
    this.#world.touched.clear();
    this.#sessionHolders.look();
  }

  async #healMajority(): Promise<void> {
    this.#fork.end();
    this.#nemesis.end();
    this.#operator.end();
    this.#clients.end();
    this.#leaseHolders.end();
    this.#sessionHolders.end();
    this.#tokenHolders.end();
    this.#watchedClusters.end();
    this.#rangeClients.end();
    await this.#runPhase(tryFailedMinority);
  }

  async #runPhase(phase: (world: LastingWorld) => Phase): Promise<void> {
    this.#nemesis.isTransferring = false;
    for (const waitMs of this.#lasting.run(phase)) {
      let isOver = false;
      this.#scheduler.after(waitMs, () => {
        isOver = true;
      });
      while (!isOver && this.#suite.violation === undefined) await this.#step();
      if (this.#suite.violation !== undefined) return;
    }
    this.#nemesis.isTransferring = true;
  }

  async #heal(): Promise<void> {
    this.#nemesis.moveAtLast();
    const deadlineMs = this.#scheduler.nowMs + NODES_LIVENESS_MS_MAX;
    let nextCheckMs = this.#scheduler.nowMs;
    for (let missing: string | undefined = "nothing has happened yet"; missing !== undefined; ) {
      if (this.#suite.violation !== undefined) return;
      if (this.#scheduler.nowMs > deadlineMs) {
        this.#suite.report("Liveness", `${NODES_LIVENESS_MS_MAX} ms after healing: ${missing}`);
        return;
      }
      await this.#step();
      if (this.#scheduler.nowMs < nextCheckMs) continue;
      nextCheckMs = this.#scheduler.nowMs + REST_CHECK_MS;
      missing =
        unrest(this.#world) ??
        this.#leaseHolders.left() ??
        this.#sessionHolders.left() ??
        this.#rangeClients.left() ??
        this.#watchedClusters.left();
    }
    this.#restedMs = this.#scheduler.nowMs;
    this.#judge();
    await this.#judgeTime();
    await this.#judgeLeases();
    if (this.#world.options.deletesRanges) await this.#judgeDeletions();
    if (this.#suite.violation === undefined) await this.#runPhase(tryDegradedMajority);
  }

  async #judgeLeases(): Promise<void> {
    const slow = [tryLease, tryTransfers, tryRestoring, trySuperseded, tryRpcOutage].filter(() =>
      this.#world.dice.chance(LEASE_TRIAL_RATE),
    );
    for (const trial of [tryEarlyLease, ...slow, tryRewrites, tryForeignKey])
      await this.#runTrial(trial(this.#world));
  }

  async #judgeDeletions(): Promise<void> {
    this.#nemesis.isTransferring = false;
    await this.#runTrial(this.#rangeClients.tryHeldDeletions());
    this.#nemesis.isTransferring = true;
  }

  async #runTrial(trial: Promise<void>): Promise<void> {
    let isOver = false;
    void trial.then(() => {
      isOver = true;
    });
    while (!isOver && this.#suite.violation === undefined) await this.#step();
  }

  async #judgeTime(): Promise<void> {
    const probe = new TimeProbe(this.#world);
    const deadlineMs = this.#scheduler.nowMs + TIME_RIGHT_MS_MAX;
    while (this.#suite.violation === undefined) {
      const missing = probe.look();
      if (missing === undefined) return;
      if (this.#scheduler.nowMs > deadlineMs) {
        this.#suite.report(
          "Time Goes On",
          `${TIME_RIGHT_MS_MAX} ms after all is at rest: ${missing}`,
        );
      }
      await this.#step();
    }
  }

  /**
   * At rest, the leader of each cluster must hold every acknowledged write. If a cluster has
   * yielded, its writes must be in a saved file.
   */
  #judge(): void {
    const unkept = this.#clients.unkept();
    if (unkept.length > 0) {
      this.#suite.report("Kept Writes", `acknowledged ${unkept} is in no file of its cluster`);
    }
    for (const { process } of this.#world.machines) {
      if (process?.status.role !== "leader") continue;
      const { comparedRevision } = process.member.metrics.counts();
      if (comparedRevision > 0) this.#world.counters.add("data compared");
      const lost = this.#clients.missingOn(process);
      if (lost.length > 0) {
        this.#suite.report("No Lost Write", `acknowledged ${lost} is not on node ${process.label}`);
      }
    }
  }
}
