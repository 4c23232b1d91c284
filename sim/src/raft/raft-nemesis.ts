/**
 * Injects all faults into a Raft simulation, and repairs them. Each kind of fault strikes at its
 * own random times. A machine that is down is restarted after a while. A disk that is lost for good
 * is replaced by an empty one with another key.
 */
import type { Dice } from "../kernel/dice.ts";
import type { CutDirection } from "../kernel/network.ts";
import type { QuorumGuard } from "./quorum-guard.ts";
import type { RaftCluster, RaftMachine } from "./raft-machine.ts";
import type { RaftOperator } from "./raft-operator.ts";
import type { RaftFaultIntervals } from "./raft-options.ts";

interface Fault {
  readonly intervalMs: number;
  readonly strike: () => void;
}

/** Interval between checks of the machines that are down. */
const CARE_INTERVAL_MS = 30;
/** Mean time until a machine that is down is restarted. */
const DOWN_MS_MEAN = 150;

export class RaftNemesis {
  /** The labels of machines with a lasting fault, which are not restarted. */
  readonly leftAlone: Set<number> = new Set();
  readonly #world: RaftCluster;
  readonly #dice: Dice;
  readonly #operator: RaftOperator;
  readonly #guard: QuorumGuard;
  /** When each machine that is down will be restarted, by label. */
  readonly #startAtMs = new Map<number, number>();
  #isOver = false;

  constructor(world: RaftCluster, dice: Dice, operator: RaftOperator, guard: QuorumGuard) {
    this.#world = world;
    this.#dice = dice;
    this.#operator = operator;
    this.#guard = guard;
  }

  run(): void {
    if (this.#world.options.driftingClocks) {
      for (const { clock } of this.#world.machines) clock.setRate(this.#driftRate());
    }
    for (const fault of this.#faults(this.#world.options.faults)) {
      if (fault.intervalMs > 0) this.#repeat(fault);
    }
    this.#care();
  }

  /**
   * Heals everything and starts every machine that is down. Stalls end by themselves: if a stall
   * were cut short, later events would overtake those that it has held back.
   */
  end(): void {
    this.#isOver = true;
    const { network, machines, trace } = this.#world;
    trace.record("heal", 0, 0, 0, "everything");
    network.calm();
    for (const machine of machines) {
      machine.clock.setRate(1);
      machine.disk.slowness = 1;
      machine.disk.resume();
      machine.node?.setFullDisks([], false);
      machine.diskOptions = { ...machine.diskOptions, failureRate: 0 };
    }
  }

  /** Crashes a running machine and restarts it after `downMs`. */
  crashBriefly(machine: RaftMachine, downMs: number): void {
    if (this.#isOver || machine.node === undefined) return;
    this.#world.counters.add("crash");
    machine.crash();
    this.#after(downMs, () => {
      if (machine.state === "down") machine.start();
    });
  }

  /** Temporarily blocks what these machines receive from the others, or send to them, or both. */
  cutOff(labels: readonly number[], direction: CutDirection, lastsMs: number): void {
    if (this.#isOver) return;
    const { network, counters, trace } = this.#world;
    counters.add(direction === "both" ? "two-way partition" : "one-way partition");
    trace.record("fault", 0, 2, labels.length, `cut off ${labels}, ${direction}`);
    this.#healAfter(lastsMs, network.cutOff(labels, direction));
  }

  /** Makes a disk hang: writes do not fail, but they do not complete either. */
  hangDisk({ disk, label }: Pick<RaftMachine, "disk" | "label">): void {
    if (this.#isOver) return;
    const hangsMs = this.#dice.exponential(this.#world.options.raft.electionTimeoutMs * 3);
    this.#world.counters.add("hanging disk");
    this.#world.trace.record("fault", label, 4, Math.floor(hangsMs), `disk hangs ${hangsMs} ms`);
    disk.hang();
    this.#after(hangsMs, () => disk.resume());
  }

  /** Tells one node that its disk and some others are full. Nodes need not agree on that. */
  fillDisks({ key, label, node }: RaftMachine): void {
    if (this.#isOver) return;
    const { counters, machines, options, trace } = this.#world;
    const others = machines.filter(() => this.#dice.chance(0.3)).map((other) => other.key);
    const fullMs = this.#dice.exponential(options.raft.electionTimeoutMs * 3);
    counters.add("full disk");
    trace.record("fault", label, 5, Math.floor(fullMs), `disk is full ${fullMs} ms`);
    node?.setFullDisks([key, ...others], this.#dice.chance(0.7));
    this.#after(fullMs, () => node?.setFullDisks([], false));
  }

  changeMembership(): void {
    if (!this.#isOver) this.#operator.changeMembership();
  }

  #faults(intervals: RaftFaultIntervals): readonly Fault[] {
    const operator = this.#operator;
    return [
      { intervalMs: intervals.crashMs, strike: () => this.#crash() },
      { intervalMs: intervals.gracefulStopMs, strike: () => this.#stopGracefully() },
      { intervalMs: intervals.twoWayPartitionMs, strike: () => this.#partition(true) },
      { intervalMs: intervals.oneWayPartitionMs, strike: () => this.#partition(false) },
      { intervalMs: intervals.flakyLinkMs, strike: () => this.#makeLinksFlaky() },
      { intervalMs: intervals.stallMs, strike: () => this.#stall() },
      { intervalMs: intervals.clockDriftMs, strike: () => this.#drift() },
      { intervalMs: intervals.slowDiskMs, strike: () => this.#slowDisk() },
      { intervalMs: intervals.hangingDiskMs, strike: () => this.hangDisk(this.#likelyLeader()) },
      {
        intervalMs: intervals.fullDiskMs,
        strike: () => this.fillDisks(this.#dice.pick(this.#world.machines)),
      },
      { intervalMs: intervals.forgetMs, strike: () => this.#forget() },
      { intervalMs: intervals.wipeMs, strike: () => this.#wipe() },
      { intervalMs: intervals.membershipMs, strike: () => this.changeMembership() },
      { intervalMs: intervals.transferMs, strike: () => operator.transferLeadership() },
      { intervalMs: intervals.compactionMs, strike: () => this.#compact() },
    ];
  }

  #repeat(fault: Fault): void {
    this.#world.scheduler.after(this.#dice.exponential(fault.intervalMs), () => {
      if (this.#isOver) return;
      fault.strike();
      this.#repeat(fault);
    });
  }

  #after(delayMs: number, undo: () => void): void {
    this.#world.scheduler.after(delayMs, () => {
      if (!this.#isOver) undo();
    });
  }

  #crash(): void {
    const running = this.#world.machines.filter(({ node }) => node !== undefined);
    const count = this.#dice.chance(0.2) ? this.#dice.between(1, running.length) : 1;
    for (const machine of this.#dice.sample(running, count)) {
      this.#world.counters.add("crash");
      machine.crash();
      this.#reportDown(machine);
    }
  }

  /** R36: tells the others that a process is gone. Of one that only stalls, that is a lie. */
  #reportDown({ key }: RaftMachine): void {
    for (const { node } of this.#world.machines) node?.enter(() => node.driver.reportDown(key));
  }

  /** Stops a process as SIGTERM does: a leader transfers its leadership first. */
  #stopGracefully(): void {
    const machine = this.#dice.pick(this.#world.machines);
    const node = machine.node;
    if (node === undefined) return;
    this.#world.counters.add("graceful stop");
    const stop = (): void => {
      node.driver.stop();
      this.#world.trace.record("stop", machine.label, 0, 0, "");
      // The process ends after the current event.
      this.#world.scheduler.after(0, () => {
        if (machine.node === node) machine.crash();
      });
    };
    node.enter(() => node.driver.transferLeadership(undefined, stop));
  }

  #partition(bothWays: boolean): void {
    const { machines } = this.#world;
    const side = this.#dice.sample(machines, this.#dice.between(1, machines.length - 1));
    this.cutOff(
      side.map(({ label }) => label),
      bothWays ? "both" : this.#dice.pick(["in", "out"]),
      this.#networkFaultMs(),
    );
  }

  #makeLinksFlaky(): void {
    const { machines, network, counters } = this.#world;
    counters.add("flaky link");
    const one = this.#dice.pick(machines).label;
    const heal = network.makeLinksFlaky(one, this.#dice.uniform(0.1, 0.7));
    this.#healAfter(this.#networkFaultMs(), heal);
  }

  /** Length of a network fault: from a fraction of an election timeout to several timeouts. */
  #networkFaultMs(): number {
    const electionTimeoutMs = this.#world.options.raft.electionTimeoutMs;
    return this.#dice.exponential(electionTimeoutMs * this.#dice.pick([0.5, 2, 4]));
  }

  #healAfter(delayMs: number, heal: () => void): void {
    this.#after(delayMs, () => {
      this.#world.trace.record("heal", 0, 1, 0, "some links");
      heal();
    });
  }

  #stall(): void {
    const machine = this.#dice.pick(this.#world.machines);
    const electionTimeoutMs = this.#world.options.raft.electionTimeoutMs;
    const stallMs = this.#dice.exponential(electionTimeoutMs * 1.5);
    this.#world.counters.add("stall");
    this.#world.trace.record(
      "fault",
      machine.label,
      3,
      Math.floor(stallMs),
      `stalls ${stallMs} ms`,
    );
    machine.stalledUntilMs = this.#world.scheduler.nowMs + stallMs;
    this.#reportDown(machine);
  }

  #drift(): void {
    const machine = this.#dice.pick(this.#world.machines);
    this.#world.counters.add("clock drift");
    machine.clock.setRate(this.#driftRate());
    if (this.#dice.chance(0.3)) machine.clock.jumpWall(this.#dice.uniform(-60_000, 60_000));
  }

  /** Far worse than real clocks, because safety must not depend on clocks at all. */
  #driftRate(): number {
    return this.#dice.pick([0.4, 0.7, 1, 1.5, 2.5]);
  }

  #slowDisk(): void {
    const { disk } = this.#dice.pick(this.#world.machines);
    this.#world.counters.add("slow disk");
    disk.slowness = this.#dice.uniform(5, 60);
    this.#after(this.#dice.exponential(1000), () => {
      disk.slowness = 1;
    });
  }

  #likelyLeader(): Pick<RaftMachine, "disk" | "label"> {
    const leader = this.#dice.chance(0.5) ? this.#operator.leader()?.machine : undefined;
    return leader ?? this.#dice.pick(this.#world.machines);
  }

  /** Makes a disk silently lose some fsynced records, which the fence must detect. */
  #forget(): void {
    const machine = this.#dice.pick(this.#world.machines);
    if (machine.node === undefined || !this.#guard.mayLose(machine.key)) return;
    machine.crash(true);
  }

  #wipe(): void {
    const machine = this.#dice.pick(this.#world.machines);
    if (!this.#guard.mayLose(machine.key)) return;
    machine.replaceDisk();
  }

  #compact(): void {
    const { node } = this.#dice.pick(this.#world.machines);
    node?.enter(() => node.driver.compact());
  }

  #care(): void {
    this.#world.scheduler.after(CARE_INTERVAL_MS, () => {
      for (const machine of this.#world.machines) {
        if (!this.#isOver) this.#lookAfter(machine);
        else if (machine.state === "down" && !this.leftAlone.has(machine.label)) machine.start();
      }
      this.#care();
    });
  }

  #lookAfter(machine: RaftMachine): void {
    const { nowMs } = this.#world.scheduler;
    const isUseless =
      machine.state === "refused" ||
      this.#guard.configuration?.removed.includes(machine.key) === true;
    if (machine.state === "up" && !isUseless) return;
    const startAtMs = this.#startAtMs.get(machine.label);
    if (startAtMs === undefined) {
      this.#startAtMs.set(machine.label, nowMs + this.#dice.exponential(DOWN_MS_MEAN));
    } else if (nowMs >= startAtMs) {
      this.#startAtMs.delete(machine.label);
      // A refused disk is discarded. A removed member returns under a new key.
      if (isUseless) machine.replaceDisk();
      machine.start();
    }
  }
}
