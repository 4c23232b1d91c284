/**
 * Injects all faults into a simulation of whole nodes, and repairs them. Machines that are down are
 * restarted. Nodes that the cluster refuses get an empty directory, as their log advises the
 * operator.
 */
import { KNOWN_STATE_LEVEL } from "@caucus/kv";
import { readIntention, readPromise } from "@caucus/node/testing";
import { memberOf } from "@caucus/raft";
import type { Dice } from "../kernel/dice.ts";
import type { Network } from "../kernel/network.ts";
import type { FoundingGuard } from "./founding-guard.ts";
import type { NodeMachine, NodesCluster } from "./node-machine.ts";

interface Fault {
  readonly intervalMs: number;
  readonly strike: () => void;
}

/** Mean time until a machine that is down is restarted. */
const DOWN_MS_MEAN = 1_500;
/** Interval between checks of the machines. */
const CARE_INTERVAL_MS = 1_000;

const YEAR_MS = 365 * 24 * 3_600_000;
const CLOCK_ERRORS_MS = [3_000, 600_000, 10 * YEAR_MS] as const;

/** Maximum number of machines that are lost for good in one run. */
const LOST_MAX = 2;

/** Part of the message of a node whose promise can no longer be withdrawn. */
const STUCK = "start this one with an empty data directory";

/**
 * Part of the message from a node that has stopped serving its cluster and has saved the writes.
 */
const KEPT = "are saved in";

export class NodesNemesis {
  /** The labels of machines with a lasting fault, which are neither restarted nor repaired. */
  readonly leftAlone: Set<number> = new Set();
  /** Whether leadership is moved regularly, in the runs that do so. */
  isTransferring = true;
  readonly #world: NodesCluster;
  readonly #dice: Dice;
  readonly #guard: FoundingGuard;
  #isOver = false;
  #lost = 0;
  #lastHost: number;

  constructor(world: NodesCluster, dice: Dice, guard: FoundingGuard) {
    this.#world = world;
    this.#dice = dice;
    this.#guard = guard;
    this.#lastHost = world.machines.length;
  }

  run(): void {
    for (const machine of this.#world.machines) {
      this.#world.scheduler.after(machine.plan.startMs, () => {
        if (machine.state === "down" && !this.leftAlone.has(machine.label)) machine.start();
      });
    }
    for (const fault of this.#faults()) if (fault.intervalMs > 0) this.#repeat(fault);
    if (this.#world.options.faults.transferMs > 0) this.#transferAgain();
    this.#care();
  }

  /** In the runs that change addresses, does so once more. */
  moveAtLast(): void {
    if (this.#world.options.faults.moveMs > 0) this.#moveAll();
  }

  /** Heals everything. A node that can't recover any other way then gets an empty directory. */
  end(): void {
    this.#isOver = true;
    const { gossipNetwork, machines, network, trace } = this.#world;
    trace.record("heal", 0, 0, 0, "everything");
    network.calm();
    gossipNetwork.calm();
    for (const machine of machines) {
      machine.clock.setWallError(0);
      machine.directory.disk.slowness = 1;
      machine.directory.disk.resume();
      machine.diskOptions = { ...machine.diskOptions, failureRate: 0 };
    }
  }

  #faults(): readonly Fault[] {
    const { faults } = this.#world.options;
    const { gossipNetwork, network } = this.#world;
    return [
      { intervalMs: faults.crashMs, strike: () => this.#crash() },
      { intervalMs: faults.stopMs, strike: () => this.#stop() },
      { intervalMs: faults.partitionMs, strike: () => this.#cutOff([network, gossipNetwork]) },
      { intervalMs: faults.gossipPartitionMs, strike: () => this.#cutOff([gossipNetwork]) },
      { intervalMs: faults.rpcPartitionMs, strike: () => this.#cutOff([network]) },
      { intervalMs: faults.stallMs, strike: () => this.#stall() },
      { intervalMs: faults.slowDiskMs, strike: () => this.#slowDisk() },
      { intervalMs: faults.hangingDiskMs, strike: () => this.#hangDisk() },
      { intervalMs: faults.wallClockMs, strike: () => this.#setClockWrong() },
      { intervalMs: faults.wipeMs, strike: () => this.#wipe() },
      { intervalMs: faults.wipeFounderMs, strike: () => this.#wipeFounder() },
      { intervalMs: faults.loseMs, strike: () => this.#lose() },
      { intervalMs: faults.moveMs, strike: () => this.#moveAll() },
      { intervalMs: faults.buildMs, strike: () => this.#changeBuild() },
      { intervalMs: faults.blackoutMs, strike: () => this.#blackOut() },
      { intervalMs: faults.copyMs, strike: () => this.#copyOrRestore() },
    ];
  }

  #repeat(fault: Fault): void {
    this.#world.scheduler.after(this.#dice.exponential(fault.intervalMs), () => {
      if (this.#isOver) return;
      fault.strike();
      this.#repeat(fault);
    });
  }

  /**
   * N47: Nothing may depend on a long-lived leader, so transfers go on after everything has healed.
   */
  #transferAgain(): void {
    const { counters, machines, options, scheduler } = this.#world;
    scheduler.after(options.faults.transferMs, () => {
      for (const { process } of machines) {
        if (process?.status.role !== "leader" || !this.isTransferring) continue;
        // A snapshot starts again under each new leader, so it needs a reign that outlasts it.
        const isSending = process.driver?.status().peers.some((to) => to.progress === "snapshot");
        if (this.#isOver && isSending) continue;
        counters.add("leadership moved on");
        process.enter(() => {
          process.member.service.transferLeadership(undefined).catch(() => {});
        });
      }
      this.#transferAgain();
    });
  }

  #crash(): void {
    const machine = this.#someRunning();
    if (machine === undefined) return;
    this.#world.counters.add("crash");
    machine.crash();
    this.#startLater(machine);
  }

  /**
   * Call after an operator's request. Sometimes stops the leader, which may still be processing the
   * request.
   */
  disturb(): void {
    if (!this.#dice.chance(this.#world.options.faults.disturbRate)) return;
    this.#world.scheduler.after(this.#dice.exponential(1_000), () => {
      const leader = this.#world.machines.find(({ process }) => process?.status.role === "leader");
      if (!this.#isOver && leader !== undefined) this.#stop(leader);
    });
  }

  #stop(machine = this.#someRunning()): void {
    if (machine === undefined) return;
    this.#world.counters.add("graceful stop");
    machine.stop();
    this.#startLater(machine, 5_000);
  }

  #wipe(): void {
    const machine = this.#someRunning();
    if (machine === undefined || !this.#guard.maySpare(machine)) return;
    this.#empty(machine);
    this.#startLater(machine);
  }

  /**
   * Wipes the founder and restarts it with the same command line, usually cut off from the others.
   */
  #wipeFounder(): void {
    const { gossipNetwork, machines, network, options } = this.#world;
    const machine = machines.find(({ plan }) => plan.bootstrap);
    if (machine?.state !== "up" || !this.#guard.maySpare(machine)) return;
    this.#world.counters.add("founder wiped");
    machine.wipe();
    this.#startLater(machine);
    if (!this.#dice.chance(0.8)) return;
    const lengthMs = 3 * DOWN_MS_MEAN + options.gossipLookMs + this.#dice.exponential(5_000);
    this.#cutOff([network, gossipNetwork], [machine.label], lengthMs);
  }

  /**
   * When a node's cluster has yielded and its writes are saved, the node reports how to rejoin. The
   * operator follows that advice.
   */
  #rejoin(machine: NodeMachine): void {
    const { identity } = machine.directory;
    const reasons = machine.process?.member.service.readiness().reasons.join() ?? "";
    if (readIntention({ current: identity })?.kind === "yields" && reasons.includes(KEPT)) {
      machine.discard();
    }
  }

  #lose(): void {
    const machine = this.#someRunning();
    if (machine === undefined || this.#lost >= LOST_MAX || !this.#guard.maySpare(machine)) return;
    this.#lost++;
    machine.lose();
  }

  /**
   * N46: Changes all addresses at once, as if the network had assigned new ones. Does nothing until
   * every node has a cluster, because addresses decide which node asks for promises. Without
   * gossip, each node is given the addresses of all others.
   */
  #moveAll(): void {
    const { counters, machines, options } = this.#world;
    const left = machines.filter(({ state }) => state !== "gone");
    if (left.some(({ directory }) => directory.identity.cluster === undefined)) return;
    counters.add("all addresses changed");
    for (const machine of left) {
      if (machine.process !== undefined) machine.crash();
      machine.move(++this.#lastHost);
    }
    if (!options.gossips) {
      const join = left.map(({ label }) => label);
      for (const machine of left) machine.plan = { ...machine.plan, join };
    }
    for (const machine of left) this.#startLater(machine);
  }

  /** Upgrades a node or rolls it back, after a graceful stop or after a crash. */
  #changeBuild(): void {
    const old = this.#world.machines.find(
      ({ state, stateLevel }) => state === "up" && stateLevel < KNOWN_STATE_LEVEL,
    );
    const machine = this.#dice.chance(0.5) ? old : this.#someRunning();
    if (machine === undefined) return;
    const isOld = machine.stateLevel < KNOWN_STATE_LEVEL;
    // Once the state level has risen, an old build only reports that it is too old, and stops.
    const isInVain = machine.process?.member.service.status().stateLevel === KNOWN_STATE_LEVEL;
    if (isInVain && this.#dice.chance(0.8)) return;
    this.#world.counters.add(isOld ? "upgrade" : "rollback");
    if (this.#dice.chance(0.5)) this.#stop(machine);
    else machine.crash();
    machine.stateLevel = isOld ? KNOWN_STATE_LEVEL : 1;
    this.#startLater(machine);
  }

  #blackOut(): void {
    const { counters, machines } = this.#world;
    counters.add("all restarted at once");
    for (const machine of machines) {
      if (machine.state !== "up") continue;
      machine.crash();
      this.#startLater(machine);
    }
  }

  /**
   * N23: Copies a data directory, or restores the copy after the original has been in use again.
   */
  #copyOrRestore(): void {
    const copied = this.#world.machines.find(({ backup }) => backup !== undefined);
    if (copied === undefined) {
      const machine = this.#someRunning();
      if (machine === undefined || !this.#guard.isVoter(machine)) return;
      machine.crash();
      machine.backUp();
      this.#startLater(machine);
    } else if (copied.state === "up" && this.#guard.mayRestore(copied)) {
      copied.restore(this.#dice.between(0, 4));
      this.#startLater(copied);
    }
  }

  #stall(): void {
    const machine = this.#someRunning();
    if (machine === undefined) return;
    this.#world.counters.add("stall");
    const untilMs = this.#world.scheduler.nowMs + this.#dice.exponential(2_000);
    // Events are already postponed to the end of the current stall, so that stall must not end
    // sooner.
    machine.stalledUntilMs = Math.max(machine.stalledUntilMs, untilMs);
  }

  /** Sets a wall clock wrong: in at least half of the cases, the leader's. */
  #setClockWrong(): void {
    const { counters, machines, scheduler, trace } = this.#world;
    const leader = machines.find(({ process }) => process?.status.role === "leader");
    const machine =
      leader !== undefined && this.#dice.chance(0.5) ? leader : this.#dice.pick(machines);
    const errorMs = this.#dice.pick(CLOCK_ERRORS_MS) * this.#dice.pick([-1, 1]);
    counters.add("wall clock wrong");
    trace.record("fault", machine.label, 5, machine.label, `its clock is ${errorMs} ms ahead`);
    machine.clock.setWallError(errorMs);
    scheduler.after(this.#dice.exponential(10_000), () => machine.clock.setWallError(0));
  }

  #slowDisk(): void {
    const machine = this.#someRunning();
    if (machine === undefined) return;
    this.#world.counters.add("slow disk");
    const { disk } = machine.directory;
    disk.slowness = this.#dice.uniform(5, 40);
    this.#world.scheduler.after(this.#dice.exponential(3_000), () => {
      disk.slowness = 1;
    });
  }

  /** Makes a disk hang: writes do not fail, but they do not complete either. */
  #hangDisk(): void {
    const machine = this.#someRunning();
    if (machine === undefined) return;
    this.#world.counters.add("hanging disk");
    const { disk } = machine.directory;
    disk.hang();
    this.#world.scheduler.after(this.#dice.exponential(4_000), () => {
      if (!this.#isOver) disk.resume();
    });
  }

  #cutOff(
    networks: readonly Network[],
    inside: readonly number[] = this.#someLabels(),
    lengthMs = this.#dice.exponential(this.#world.options.faults.partitionLengthMs),
  ): void {
    const { counters, gossipNetwork, network, scheduler, trace } = this.#world;
    const isBoth = networks.length > 1;
    counters.add(
      isBoth
        ? "two-way partition"
        : networks.includes(network)
          ? "rpc-only partition"
          : "gossip-only partition",
    );
    const name = isBoth ? "all" : networks.includes(gossipNetwork) ? "gossip" : "rpc";
    trace.record("fault", 0, 2, inside.length, `cut off ${inside} (${name})`);
    const ends = networks.map((net) => net.cutOff(inside, "both"));
    scheduler.after(lengthMs, () => {
      for (const end of ends) end();
    });
  }

  #someLabels(): readonly number[] {
    const labels = this.#world.machines.map(({ label }) => label);
    const count = this.#dice.chance(0.5) ? 1 : this.#dice.between(1, labels.length - 1);
    return this.#dice.sample(labels, count);
  }

  #startLater(machine: NodeMachine, atLeastMs = 0): void {
    const delayMs = atLeastMs + this.#dice.exponential(DOWN_MS_MEAN);
    this.#world.scheduler.after(delayMs, () => {
      if (machine.state === "down" && !this.leftAlone.has(machine.label)) machine.start();
    });
  }

  /**
   * Restarts machines that are down, and follows the advice of nodes that can't continue. In the
   * healed phase, this happens without delay.
   */
  #care(): void {
    const { machines, scheduler } = this.#world;
    for (const machine of machines) {
      if (machine.plan.startMs > scheduler.nowMs || this.leftAlone.has(machine.label)) continue;
      if (!this.#isOver && !this.#dice.chance(0.2)) continue;
      this.#rejoin(machine);
      const isUseless = machine.state === "refused" || isRemoved(machine);
      if (isUseless && (this.#isOver || this.#guard.maySpare(machine))) {
        this.#world.counters.add("node refused");
        this.#empty(machine);
      }
      if (this.#isOver && this.#isStuck(machine)) this.#empty(machine);
      if (this.#isOver && this.#isTooOld(machine)) {
        machine.crash();
        machine.stateLevel = KNOWN_STATE_LEVEL;
      }
      if (machine.state === "down") machine.start();
    }
    scheduler.after(CARE_INTERVAL_MS, () => this.#care());
  }

  /**
   * Whether the build is too old for the cluster. A node that is not yet a member learns this only
   * when an operator tries to add it.
   */
  #isTooOld({ process, stateLevel }: NodeMachine): boolean {
    const running = this.#world.machines.flatMap((machine) => machine.process ?? []);
    const levels = running.map(({ member }) => member.service.status().stateLevel);
    return process !== undefined && stateLevel < Math.max(...levels);
  }

  /**
   * Whether the node's promise can no longer be withdrawn, or no node on its join list is a member.
   */
  #isStuck({ directory, plan, process }: NodeMachine): boolean {
    if (process === undefined || directory.identity.cluster !== undefined) return false;
    const reasons = process.member.service.readiness().reasons.join();
    const promise = readPromise({ current: directory.identity });
    if (reasons.includes(STUCK)) {
      // The advice to empty the node holds only if the founder is gone for good.
      const founder = promise && this.#world.machineOf(promise.asker);
      return founder === undefined || founder.state === "gone";
    }
    // The node is waiting for an invitation, perhaps from a cluster that has just been founded.
    if (promise !== undefined) return false;
    const isMember = (label: number): boolean => {
      const node = this.#world.machines[label - 1]?.node;
      return node !== undefined && memberOf(node.status.configuration, node.key) !== undefined;
    };
    const someCluster = this.#world.machines.some(({ node }) => node !== undefined);
    return someCluster && plan.join.length > 0 && !plan.join.some(isMember);
  }

  /**
   * Gives the machine an empty directory. Its node no longer founds a cluster alone. If nodes find
   * each other by lists, its list names all others.
   */
  #empty(machine: NodeMachine): void {
    machine.wipe();
    const { machines, options } = this.#world;
    const others = machines.filter(
      ({ label, state }) => label !== machine.label && state !== "gone",
    );
    const isByList = options.plans.some(({ join }) => join.length > 0);
    const join = isByList ? others.map(({ label }) => label) : [];
    // In the healed phase, nodes emptied together must not found their own cluster.
    const bootstrapExpect = this.#isOver ? undefined : machine.plan.bootstrapExpect;
    machine.plan = { ...machine.plan, bootstrap: false, bootstrapExpect, join };
  }

  #someRunning(): NodeMachine | undefined {
    const running = this.#world.machines.filter(({ state }) => state === "up");
    return running.length === 0 ? undefined : this.#dice.pick(running);
  }
}

/** Whether the node reports its removal. To bring it back, an operator must empty its directory. */
function isRemoved({ process }: NodeMachine): boolean {
  const reasons = process?.member.service.readiness().reasons ?? [];
  return reasons.some((reason) => reason.includes("removed from the cluster"));
}
