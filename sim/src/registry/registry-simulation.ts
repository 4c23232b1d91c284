/**
 * One simulation of the service registry under one seed: faults, then healing and rest, and at last an
 * outage of all members. Nodes use promises, so a turn of the real event loop follows each event.
 */
import { setImmediate } from "node:timers/promises";
import {
  KNOWN_STATE_LEVEL,
  type RegistryCommand,
  readRegistryEvent,
  readRegistryNode,
  STATE_LEVEL,
} from "@caucus/kv";
import { factsOf } from "@caucus/registry";
import { Counters } from "../kernel/counters.ts";
import { Dice } from "../kernel/dice.ts";
import { Scheduler } from "../kernel/scheduler.ts";
import type { SimulationRequest, SimulationResult } from "../kernel/simulation-kind.ts";
import { Trace } from "../kernel/trace.ts";
import type { Report, Violation } from "../kernel/violation.ts";
import { CopiesAreStates } from "./checkers/copies-are-states.ts";
import { FairVerdicts } from "./checkers/fair-verdicts.ts";
import { checkGossipOnlyTakes } from "./checkers/gossip-only-takes.ts";
import { NamesStay } from "./checkers/names-stay.ts";
import { NoLateEffect } from "./checkers/no-late-effect.ts";
import { ReturnsAreWhole } from "./checkers/returns-are-whole.ts";
import { ModelLog } from "./model-log.ts";
import { PROBE_EVERY_MS, RegistryClients } from "./registry-clients.ts";
import { REGISTRY_FLOORS } from "./registry-floors.ts";
import { RegistryMachine, type RegistryProcess, type Site } from "./registry-machine.ts";
import { RegistryNemesis } from "./registry-nemesis.ts";
import { unrest } from "./registry-rest.ts";
import { MEMBERS, type RegistryWorld, SERVICES } from "./registry-world.ts";

/** A stall may last into it, and then a broken instance has a minute until its removal. */
const REST_MS_MAX = 100_000;
/** Longer than a late write takes. */
const QUIET_MS = 10_000;
const LOOK_EVERY_MS = 500;

export function simulateRegistry(request: SimulationRequest): Promise<SimulationResult> {
  return new RegistrySimulation(request).run(request);
}

class RegistrySimulation implements Site {
  readonly log: ModelLog;
  readonly machines: readonly RegistryMachine[];
  readonly #world: RegistryWorld;
  readonly #clients: RegistryClients;
  readonly #copies = new CopiesAreStates(this.#reportOf("copies are states"));
  readonly #verdicts = new FairVerdicts(this.#reportOf("fair verdicts"));
  readonly #late = new NoLateEffect(this.#reportOf("no late effect"));
  readonly #names = new NamesStay(this.#reportOf("names stay"));
  readonly #returns = new ReturnsAreWhole(this.#reportOf("returns are whole"));
  #violation: Violation | undefined;
  #index = 1;

  constructor({ print, seed }: SimulationRequest) {
    const scheduler = new Scheduler();
    const dice = new Dice(seed, "world");
    this.#world = {
      ...{ scheduler, dice, flakiness: 0, counters: new Counters(REGISTRY_FLOORS) },
      stateLevel: seed % 4 === 0 ? STATE_LEVEL.recordedRemovals - 1 : KNOWN_STATE_LEVEL,
      trace: new Trace(() => scheduler.nowMs, print),
      report: (property, message) => {
        this.#violation ??= { property, message };
      },
    };
    this.log = new ModelLog(this.#world, (command) => this.#changed(command));
    this.#clients = new RegistryClients(this.#world, new Dice(seed, "clients"));
    const length = MEMBERS + dice.between(1, 5);
    this.machines = Array.from(
      { length },
      (_, number) => new RegistryMachine(this.#world, this, number),
    );
  }

  async run({ seed, steps }: SimulationRequest): Promise<SimulationResult> {
    const { counters, dice, scheduler, trace } = this.#world;
    for (const machine of this.machines) machine.start();
    const nemesis = new RegistryNemesis(this.#world, this, new Dice(seed, "nemesis"));
    await this.#until(() => scheduler.steps >= steps);
    nemesis.heal();
    trace.record("heal", 0, 0, 0);
    this.#clients.isBusy = false;
    if (dice.chance(0.5)) this.machines.at(-1)?.stop(dice.chance(0.5));
    const healedMs = scheduler.nowMs;
    await this.#pass(QUIET_MS);
    while (
      unrest(this) !== undefined &&
      scheduler.nowMs - healedMs < REST_MS_MAX - 1_000 &&
      !this.#violation
    ) {
      await this.#pass(LOOK_EVERY_MS);
    }
    const [restMs, problem] = [scheduler.nowMs - healedMs, unrest(this)];
    if (problem !== undefined) this.#world.report("comes to rest", problem);
    await this.#tryQuiet();
    await this.#tryOutage();
    const result = {
      seed,
      violation: this.#violation,
      steps: scheduler.steps,
      restMs,
      restMsMax: REST_MS_MAX,
    };
    return { ...result, traceHash: trace.hash, counts: counters.counts };
  }

  started(machine: RegistryMachine, process: RegistryProcess): void {
    const { registry } = process;
    registry.subscribe(
      () => registry.isLoaded && this.#copies.shown(machine.name, registry.catalog()),
    );
    this.#clients.attach(machine, process);
    let looksInTouch = 0;
    const look = (): void => {
      process.after(LOOK_EVERY_MS, look);
      looksInTouch = registry.isCutOff ? 0 : looksInTouch + 1;
      if (registry.stats().isBraking) this.#world.counters.add("brake held");
      for (const name of registry.isLoaded ? SERVICES : []) {
        const [{ entries }, report] = [
          registry.catalog().service(name),
          this.#reportOf("gossip only takes"),
        ];
        // A node can be cut off for a moment between two looks.
        const isInTouch = looksInTouch > 1 && this.#world.flakiness === 0 && !this.#clients.isBusy;
        const isFewer = checkGossipOnlyTakes(entries, registry.available(name), isInTouch, report);
        if (isFewer) this.#world.counters.add("taken out by gossip");
      }
    };
    look();
  }

  heard(node: string): void {
    this.#verdicts.heard(node, this.#leaderMs());
  }

  decided(leader: RegistryMachine, command: RegistryCommand): void {
    if (command.kind !== "mark-node" || command.state !== "down") return;
    const { counters } = this.#world;
    if (leader.process?.registry.catalog().node(command.node)?.state === "down") {
      counters.add("instances hidden");
      return;
    }
    const machine = this.machines.find(({ name }) => name === command.node);
    const isLost = machine?.isOfFleet || machine?.rumour.state !== "live";
    counters.add(isLost ? "marked down" : "marked down without gossip");
    this.#verdicts.markedDown(command.node, isLost, this.#leaderMs());
  }

  #changed(command: RegistryCommand): void {
    const { index, state } = this.log.truth;
    const events = Array.from({ length: index - this.#index }, (_, at) =>
      readRegistryEvent(state, index - at),
    );
    this.#index = index;
    this.#copies.committed(state);
    const name = "definition" in command ? command.definition.name : command.node;
    this.#names.committed(name, readRegistryNode(state, name));
    const isRecorded = this.#world.stateLevel >= STATE_LEVEL.recordedRemovals;
    if (isRecorded && this.#returns.committed(name, state))
      this.#world.counters.add("returned from its record");
    this.#late.executed(command, (node, id) =>
      events.some((event) => event?.node === node && event.id === id),
    );
    if (command.kind !== "report-checks") return;
    this.#world.counters.add("status recorded");
    const machine = this.machines.find((each) => each.name === name);
    if (machine && events.some((event) => event?.id === machine.declaredId))
      machine.isUndeclared = true;
  }

  /** V10: at rest, only the hiding of a dead node's instances makes entries. */
  async #tryQuiet(): Promise<void> {
    const hidings = (): number => this.#world.counters.counts["instances hidden"];
    await this.#pass(QUIET_MS);
    const before = this.log.entries - hidings();
    await this.#pass(QUIET_MS);
    const entries = this.log.entries - hidings() - before;
    if (entries > 0) this.#world.report("quiet at rest", `${entries} entries were written at rest`);
  }

  /** V7: without a leader, an instance that fails leaves the answers of other nodes. */
  async #tryOutage(): Promise<void> {
    const [witness] = this.machines.flatMap(({ process }) => process?.registry ?? []);
    const [victim] = SERVICES.flatMap((name) => {
      const entries = witness?.isLoaded ? witness.available(name) : [];
      const told = entries.filter(
        ({ instance, node }) => instance.id === "probed-1" && !factsOf(node),
      );
      return entries.length > 1 ? told : [];
    });
    if (victim === undefined) return;
    const { id, node, service } = victim.instance;
    this.log.elect(undefined);
    this.machines.find(({ name }) => name === node)?.broken.add(id);
    await this.#pass(3_000 + PROBE_EVERY_MS);
    this.#world.counters.add("outage tried");
    if (
      witness
        ?.available(service)
        .some(({ instance }) => instance.node === node && instance.id === id)
    ) {
      this.#world.report(
        "failures count in an outage",
        `${node}/${id} has failed, but is still available`,
      );
    }
  }

  #leaderMs(): number {
    return this.#world.scheduler.nowMs - (this.machines[this.log.leader ?? -1]?.stalledMs ?? 0);
  }

  async #pass(ms: number): Promise<void> {
    let isOver = false;
    this.#world.scheduler.after(ms, () => {
      isOver = true;
    });
    await this.#until(() => isOver);
  }

  async #until(isDone: () => boolean): Promise<void> {
    while (this.#violation === undefined && !isDone()) {
      try {
        if (!this.#world.scheduler.step()) return;
      } catch (thrown) {
        this.#world.report("no exception", String(thrown));
      }
      await setImmediate();
      const leader = this.machines[this.log.leader ?? -1];
      const registry = leader?.isStalled ? undefined : leader?.process?.registry;
      if (registry?.isLoaded)
        this.#verdicts.sees(this.log.term, registry.catalog().nodes(), this.#leaderMs());
    }
  }

  #reportOf(property: string): Report {
    return (message) => this.#world.report(property, message);
  }
}
