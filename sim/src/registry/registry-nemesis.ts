import type { Dice } from "../kernel/dice.ts";
import type { RegistryCount } from "./registry-floors.ts";
import type { RegistryMachine, Site } from "./registry-machine.ts";
import { MEMBERS, type RegistryWorld } from "./registry-world.ts";

const STRIKE_EVERY_MS = 4_000;

/** Begins a fault, and returns what ends it; undefined if it can't happen now. */
type Fault = (machine: RegistryMachine, forMs: number) => (() => void) | undefined;

/** Causes faults until it is told to heal. Each kind is off in some seeds. */
export class RegistryNemesis {
  readonly #world: RegistryWorld;
  readonly #site: Site;
  readonly #dice: Dice;
  readonly #faults: readonly (readonly [RegistryCount, Fault])[];
  readonly #mends = new Set<() => void>();
  #isHealed = false;

  constructor(world: RegistryWorld, site: Site, dice: Dice) {
    [this.#world, this.#site, this.#dice] = [world, site, dice];
    const all = Object.entries(this.#allFaults()) as [RegistryCount, Fault][];
    this.#faults = dice.sample(all, dice.between(3, all.length));
    world.flakiness = dice.pick([0, 0.02, 0.1]);
    this.#strikeLater();
  }

  heal(): void {
    this.#isHealed = true;
    this.#world.flakiness = 0;
    for (const mend of [...this.#mends]) mend();
    this.#elect();
  }

  #strikeLater(): void {
    const [{ counters, scheduler, trace }, dice] = [this.#world, this.#dice];
    scheduler.after(dice.exponential(STRIKE_EVERY_MS), () => {
      if (this.#isHealed) return;
      this.#strikeLater();
      const [[name, fault], machine] = [dice.pick(this.#faults), dice.pick(this.#site.machines)];
      const forMs = dice.pick([2_000, 5_000, 20_000, 80_000]) * dice.uniform(1, 1.5);
      const end = fault(machine, forMs);
      if (end === undefined) return;
      counters.add(name);
      trace.record("fault", machine.number + 1, 0, 0, `${name} for ${Math.round(forMs)} ms`);
      const mend = (): void => void (this.#mends.delete(mend) && end());
      this.#mends.add(mend);
      scheduler.after(forMs, mend);
    });
  }

  #allFaults(): Partial<Record<RegistryCount, Fault>> {
    const { log, machines } = this.#site;
    const cut = (some: readonly RegistryMachine[], isCutOff: boolean): void => {
      for (const machine of some) machine.isCutOff = isCutOff;
    };
    const cutting = (some: readonly RegistryMachine[]): (() => void) => {
      cut(some, true);
      return () => cut(some, false);
    };
    return {
      crash: (machine) => this.#stop(machine, false),
      restart: (machine) => this.#stop(machine, true),
      stall: (machine, forMs) => {
        const victim = this.#dice.chance(0.5) ? (machines[log.leader ?? -1] ?? machine) : machine;
        if (victim.isStalled) return undefined;
        victim.stall(Math.min(forMs, 18_000));
        return () => {};
      },
      "cut off": (machine) => (machine.number < MEMBERS ? undefined : cutting([machine])),
      namesake: (machine) => (machine.number < MEMBERS ? undefined : machine.startNamesake()),
      removal: ({ name }) => {
        if (log.leader === undefined) return undefined;
        log.commit({ kind: "remove-node", node: name, ifVersion: 0, reason: "" });
        return () => {};
      },
      "mass silence": () => cutting(machines.slice(MEMBERS)),
      "quorum lost": (_machine, forMs) => {
        if (forMs > 40_000) return undefined;
        log.elect(undefined);
        return () => this.#elect();
      },
      "leader changed": () => {
        this.#elect();
        return () => {};
      },
      "lagging member": ({ number }) => {
        const replica = log.replicas[number % MEMBERS] as (typeof log.replicas)[number];
        replica.lagMs = this.#dice.uniform(50, 3_000);
        return () => {
          replica.lagMs = 1;
        };
      },
      "false gossip": (machine) => {
        machine.falseState = this.#dice.pick(["live", "dead", "left"] as const);
        return () => {
          machine.falseState = undefined;
        };
      },
    };
  }

  #stop(machine: RegistryMachine, isAnnounced: boolean): (() => void) | undefined {
    if (machine.process === undefined || machine.isStalled) return undefined;
    machine.stop(isAnnounced);
    if (machine.number === this.#site.log.leader) this.#elect();
    return () => {
      machine.start();
      if (this.#site.log.leader === undefined) this.#elect();
    };
  }

  #elect(): void {
    const running = this.#site.machines
      .slice(0, MEMBERS)
      .filter(({ process }) => process !== undefined);
    this.#site.log.elect(running.length === 0 ? undefined : this.#dice.pick(running).number);
  }
}
