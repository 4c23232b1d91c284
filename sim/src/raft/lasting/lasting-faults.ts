/** Faults that nobody repairs until their phase is over, and the choice of the machines that get them. */
import type { MemberKey } from "@caucus/raft";
import type { CutDirection } from "../../kernel/network.ts";
import { latestLeader } from "../latest-leader.ts";
import { hasMajority } from "../majority.ts";
import {
  DEGRADATIONS,
  type Degradation,
  FAILURES,
  type LastingFault,
  type LastingMachine,
  type LastingWorld,
} from "./lasting-world.ts";

/** Far longer than any run. */
const FOR_GOOD_MS = 1e9;
/** A machine that flaps stays away, and then there, for between so many election timeouts. */
const FLAP_TIMEOUTS = { least: 0.2, most: 3 } as const;

type Repair = () => void;

export class LastingFaults {
  readonly #world: LastingWorld;
  readonly #faults = new Map<MemberKey, LastingFault>();
  readonly #repairs: Repair[] = [];

  constructor(world: LastingWorld) {
    this.#world = world;
  }

  faultOf(key: MemberKey): LastingFault | undefined {
    return this.#faults.get(key);
  }

  drawDegradation(): Degradation {
    const { dice, setFull } = this.#world;
    // Only some worlds have full disks, so those get them more often.
    if (setFull !== undefined && dice.chance(0.3)) return "full";
    return dice.pick(DEGRADATIONS.filter((fault) => fault !== "full"));
  }

  drawFault(): LastingFault {
    const { dice } = this.#world;
    return dice.chance(0.6) ? dice.pick(FAILURES) : this.drawDegradation();
  }

  strike(machine: LastingMachine, fault: LastingFault): void {
    const { leftAlone, trace } = this.#world;
    trace.record("fault", machine.label, 6, fault.length, `lasting fault: ${fault}`);
    leftAlone.add(machine.label);
    this.#faults.set(machine.key, fault);
    this.#repairs.push(this.#begin(machine, fault));
  }

  repairAll(): void {
    this.#world.trace.record("heal", 0, 2, 0, "the lasting faults");
    for (const repair of this.#repairs.splice(0)) repair();
    this.#faults.clear();
    this.#world.leftAlone.clear();
  }

  #begin(machine: LastingMachine, fault: LastingFault): Repair {
    const { dice, network, scheduler, setFull } = this.#world;
    switch (fault) {
      case "dead":
        return kill(machine);
      case "frozen":
        machine.stalledUntilMs = scheduler.nowMs + FOR_GOOD_MS;
        // The events of a stall can't be brought forward, so the process must end.
        return () => {
          const restart = kill(machine);
          machine.stalledUntilMs = 0;
          restart();
        };
      case "flapping":
        return this.#flap(dice.pick([() => kill(machine), () => this.#cutOff(machine, "both")]));
      case "deaf":
        return this.#cutOff(machine, "in");
      case "mute":
        return this.#cutOff(machine, "out");
      case "hung":
        machine.disk.hang();
        return () => machine.disk.resume();
      case "full":
        setFull?.(machine, true);
        return () => setFull?.(machine, false);
      case "behind":
        return network.throttle(machine.label);
      case "snapshot":
        return both(network.throttle(machine.label), this.#keepCompacting());
    }
  }

  #cutOff({ label }: LastingMachine, direction: CutDirection): Repair {
    return this.#world.networks.map((network) => network.cutOff([label], direction)).reduce(both);
  }

  #flap(leave: () => Repair): Repair {
    const { dice, electionTimeoutMs, scheduler } = this.#world;
    let comeBack: Repair | undefined = leave();
    const later = () =>
      scheduler.after(
        electionTimeoutMs * dice.uniform(FLAP_TIMEOUTS.least, FLAP_TIMEOUTS.most),
        () => {
          comeBack?.();
          comeBack = comeBack === undefined ? leave() : undefined;
          timer = later();
        },
      );
    let timer = later();
    return () => {
      timer.cancel();
      comeBack?.();
    };
  }

  #keepCompacting(): Repair {
    const { electionTimeoutMs, scheduler } = this.#world;
    const later = () =>
      scheduler.after(electionTimeoutMs, () => {
        const leader = latestLeader(this.#world);
        leader?.enter(() => leader.driver.compact());
        timer = later();
      });
    let timer = later();
    return () => timer.cancel();
  }
}

/**
 * As many of the candidates as leave a majority of every set of voters intact. Undefined if some set has none
 * to begin with. Half of the time, the machine with the key `favourite` is tried first.
 */
export function chooseMinority(
  world: LastingWorld,
  candidates: readonly LastingMachine[],
  favourite?: MemberKey,
): readonly LastingMachine[] | undefined {
  const sets = world.voterSets();
  if (sets === undefined) return undefined;
  const mayFail = (machines: readonly LastingMachine[]): boolean =>
    sets.every((voters) =>
      hasMajority(voters, (key) => world.isIntact(key) && machines.every((m) => m.key !== key)),
    );
  if (!mayFail([])) return undefined;
  const minority: LastingMachine[] = [];
  const order = world.dice.sample(candidates, candidates.length);
  if (favourite !== undefined && world.dice.chance(0.5))
    order.sort((a, b) => Number(b.key === favourite) - Number(a.key === favourite));
  for (const machine of order)
    if (world.isIntact(machine.key) && mayFail([...minority, machine])) minority.push(machine);
  return minority;
}

function kill(machine: LastingMachine): Repair {
  if (machine.state === "up") machine.crash();
  return () => {
    if (machine.state === "down") machine.start();
  };
}

function both(one: Repair, other: Repair): Repair {
  return () => {
    one();
    other();
  };
}
