/**
 * One run of gossip under one seed: a safety phase, in which everything may go wrong and no checker
 * may object, then a liveness phase, in which everything heals and all nodes must agree within
 * {@link restMsMax}.
 */
import { Counters } from "../kernel/counters.ts";
import { Dice } from "../kernel/dice.ts";
import { Network, transitMsMax } from "../kernel/network.ts";
import { Scheduler } from "../kernel/scheduler.ts";
import type { SimulationRequest, SimulationResult } from "../kernel/simulation-kind.ts";
import { Trace } from "../kernel/trace.ts";
import { Adversary } from "./adversary.ts";
import { unrest } from "./checkers/convergence.ts";
import { GossipSuite } from "./checkers/gossip-suite.ts";
import { hasBoundedLoss, hasBoundedRules } from "./checkers/no-false-death.ts";
import { Eavesdropper } from "./eavesdropper.ts";
import { GOSSIP_FLOORS } from "./gossip-floors.ts";
import { type GossipCluster, GossipMachine } from "./gossip-machine.ts";
import { GossipNemesis } from "./gossip-nemesis.ts";
import { drawGossipOptions, type GossipRules } from "./gossip-options.ts";
import type { GossipProcess } from "./gossip-process.ts";
import { Owners } from "./owners.ts";
import { PromiseBarrier } from "./promise-barrier.ts";
import { QuietTime } from "./quiet-time.ts";
import { Reflector } from "./reflector.ts";
import { Sealing } from "./sealing.ts";

/**
 * Rounds within which updates reach all nodes of a healed cluster, even if they fill many
 * datagrams.
 */
const SPREADING_ROUNDS = 60;

/** Minimum number of rounds for which a healed cluster is watched. Nothing may go wrong in them. */
const PEACE_ROUNDS = 35;

export function simulateGossip(request: SimulationRequest): Promise<SimulationResult> {
  return new GossipSimulation(request).run(request.steps);
}

/**
 * Virtual time, in ms, within which all nodes must agree once everything is healed. It is enough
 * for updates to spread, for the longest silence to be noticed, and for the silent node to be
 * forgotten, even by the nodes that were the last to hear of that node.
 */
export function restMsMax(rules: GossipRules): number {
  const silenceMs = rules.phiThreshold * Math.max(rules.maxIntervalMs, rules.initialIntervalMs);
  return SPREADING_ROUNDS * rules.gossipIntervalMs + silenceMs + 2 * rules.deadNodeGraceMs;
}

class GossipSimulation {
  readonly #scheduler = new Scheduler();
  readonly #counters = new Counters(GOSSIP_FLOORS);
  readonly #machines: GossipMachine[] = [];
  readonly #trace: Trace;
  readonly #suite: GossipSuite;
  readonly #world: GossipCluster;
  readonly #eavesdropper: Eavesdropper;
  readonly #nemesis: GossipNemesis;

  constructor(request: SimulationRequest) {
    const { seed } = request;
    const options = drawGossipOptions(seed);
    const scheduler = this.#scheduler;
    const counters = this.#counters;
    const owners = new Owners();
    const quietTime = new QuietTime(() => scheduler.nowMs);
    this.#trace = new Trace(() => scheduler.nowMs, request.print);
    this.#trace.print("start", 0, JSON.stringify(options));
    const truth = {
      running: (id: string) => this.#processes().find(({ idKey }) => idKey === id),
      quietForMs: () => (network.isCalm || hasBoundedLoss(options) ? quietTime.quietForMs : 0),
    };
    this.#suite = new GossipSuite({ options, owners, truth, counters });
    const network = new Network(options.nodes, options.network, {
      scheduler,
      counters,
      dice: new Dice(seed, "network"),
    });
    this.#world = {
      options,
      scheduler,
      counters,
      trace: this.#trace,
      suite: this.#suite,
      network,
      owners,
      sealing: new Sealing(options),
      quietTime,
      barrier: new PromiseBarrier(),
      dice: new Dice(seed, "world"),
      machines: this.#machines,
      deliver: (label, datagram, from) =>
        this.#machines[label - 1]?.process?.receive(datagram, from, true),
      overheard: (datagram, from, to) => {
        adversary.overhear(datagram);
        this.#eavesdropper.overhear({ datagram, from, to });
      },
      strayed: (datagram, to) => reflector.hear(datagram, to),
      viewAt: (label, id) => this.#machines[label - 1]?.process?.views.get(id),
      isOver: () => this.#nemesis.isOver,
    };
    for (let label = 1; label <= options.nodes; label++) {
      this.#machines.push(new GossipMachine(this.#world, label));
    }
    const adversary = new Adversary(this.#world, new Dice(seed, "stranger"));
    this.#eavesdropper = new Eavesdropper(this.#world, new Dice(seed, "eavesdropper"));
    const reflector = new Reflector(this.#world, new Dice(seed, "reflector"));
    this.#nemesis = new GossipNemesis(this.#world, new Dice(seed, "nemesis"), adversary, reflector);
  }

  async run(steps: number): Promise<SimulationResult> {
    this.#nemesis.run();
    // The eavesdropper strikes so often that it would crowd out the work of the nodes.
    while (
      this.#scheduler.steps - this.#eavesdropper.strikes < steps &&
      this.#suite.violation === undefined
    ) {
      await this.#step();
    }
    const restMs = this.#suite.violation === undefined ? await this.#heal() : 0;
    return {
      seed: this.#world.options.seed,
      violation: this.#suite.violation,
      steps: this.#scheduler.steps,
      restMs,
      restMsMax: restMsMax(this.#world.options.rules),
      traceHash: this.#trace.hash,
      counts: this.#counters.counts,
    };
  }

  async #step(): Promise<void> {
    this.#scheduler.step();
    if (this.#world.barrier.isWaiting) await this.#world.barrier.run();
  }

  /** Returns how long all nodes took to agree, in ms. They must then keep agreeing for a while. */
  async #heal(): Promise<number> {
    const { network, rules } = this.#world.options;
    const healedMs = this.#scheduler.nowMs;
    const sinceHealedMs = (): number => this.#scheduler.nowMs - healedMs;
    this.#nemesis.end();
    let restMs: number | undefined;
    let nextCheckMs = 0;
    const stallsMs = this.#machines.map(({ stalledUntilMs }) => stalledUntilMs - healedMs);
    // Until then, a datagram can still introduce a node that is gone.
    let arrivedMs = Math.max(0, ...stallsMs) + transitMsMax(network);
    while (this.#suite.violation === undefined) {
      await this.#step();
      if (sinceHealedMs() < nextCheckMs) continue;
      nextCheckMs = sinceHealedMs() + rules.gossipIntervalMs / 2;

      const mayDiffer = (id: string): boolean => this.#world.owners.isReusedUnawares(id);
      const fault = this.#lastingFault();
      if (fault !== undefined) arrivedMs = Math.max(arrivedMs, nextCheckMs + transitMsMax(network));
      const missing = fault ?? unrest(this.#processes(), mayDiffer);
      if (missing === undefined) {
        if (sinceHealedMs() > arrivedMs) restMs ??= sinceHealedMs();
      } else if (restMs !== undefined) {
        // If the rules of the run are out of bounds, a live node may briefly be declared dead.
        const isPromised = hasBoundedRules(rules);
        if (isPromised) this.#suite.report("Convergence", `no more: ${missing}`);
      } else if (sinceHealedMs() > restMsMax(rules)) {
        this.#suite.report("Convergence", `${restMsMax(rules)} ms after healing: ${missing}`);
      }
      if (restMs !== undefined && sinceHealedMs() > PEACE_ROUNDS * rules.gossipIntervalMs) break;
    }
    return restMs ?? sinceHealedMs();
  }

  /** Until these have ended, the others may agree only because they have not heard of that node yet. */
  #lastingFault(): string | undefined {
    for (const { label, process, stalledUntilMs } of this.#machines) {
      if (stalledUntilMs > this.#scheduler.nowMs) return "a stall is not over";
      if (process?.isLeaving === true) return `node ${label} is still leaving`;
    }
    return undefined;
  }

  /** The running processes that are not about to leave. */
  #processes(): GossipProcess[] {
    return this.#machines.flatMap(({ process }) =>
      process?.isStarted === true && !process.isLeaving ? [process] : [],
    );
  }
}
