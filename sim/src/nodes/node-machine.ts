import { assert } from "@caucus/base";
import { KNOWN_STATE_LEVEL } from "@caucus/kv";
import type { NodeOptions } from "@caucus/node";
import type { Configuration, MemberKey, RaftDriver } from "@caucus/raft";
import { Dice } from "../kernel/dice.ts";
import type { DiskOptions, SimulatedDisk } from "../kernel/disk.ts";
import { MachineClock } from "../kernel/machine-clock.ts";
import { type NodeHost, NodeProcess } from "./node-process.ts";
import type { NodePlan } from "./nodes-options.ts";
import type { NodesWorld } from "./nodes-world.ts";
import { SimulatedDirectory } from "./simulated-directory.ts";
import { GOSSIP_SECURITY } from "./virtual-gossip.ts";

/** `refused`: the cluster does not accept this node in its current state. `gone`: lost for good. */
export type NodeMachineState = "down" | "up" | "refused" | "gone";

/** The world with its machines, for operators, clients and the nemesis to act on. */
export interface NodesCluster extends NodesWorld {
  /** In label order, from 1. */
  readonly machines: readonly NodeMachine[];
  machineAt(address: string): NodeMachine | undefined;
  machineOf(key: MemberKey): NodeMachine | undefined;
}

/** One computer: its addresses, a clock, a data directory that can be lost, and the process. */
export class NodeMachine implements NodeHost {
  readonly label: number;
  readonly clock: MachineClock;
  /** Until this virtual time, events of the process are held back. */
  stalledUntilMs = 0;
  readonly processorUse = { processorMs: 0, activeMs: 0 };
  diskOptions: DiskOptions;
  plan: NodePlan;
  /** The newest state level that the machine's build knows. */
  stateLevel: number;
  readonly #world: NodesCluster;
  readonly #keyDice: Dice;
  readonly #diskDice: Dice;
  #directory: SimulatedDirectory;
  /** A copy of the directory, made while no process used it. */
  #backup: SimulatedDirectory | undefined;
  #process: NodeProcess | undefined;
  #state: NodeMachineState = "down";
  #refusal: string | undefined;
  #kept: Configuration | undefined;
  #backupVoters: readonly MemberKey[] = [];

  constructor(world: NodesCluster, plan: NodePlan) {
    const { options, scheduler } = world;
    this.label = plan.label;
    this.plan = plan;
    this.#world = world;
    this.stateLevel = world.dice.chance(options.oldBuilds) ? 1 : KNOWN_STATE_LEVEL;
    this.#keyDice = new Dice(options.seed, `key ${plan.label}`);
    this.#diskDice = new Dice(options.seed, `disk ${plan.label}`);
    this.diskOptions = options.disk;
    this.clock = new MachineClock(scheduler, plan.label * 1000);
    this.#directory = this.#newDirectory();
  }

  get directory(): SimulatedDirectory {
    return this.#directory;
  }

  get disk(): SimulatedDisk {
    return this.#directory.disk;
  }

  get key(): MemberKey {
    return this.#directory.disk.key;
  }

  get state(): NodeMachineState {
    return this.#state;
  }

  /** Why the cluster has refused this node, if it has. */
  get refusal(): string | undefined {
    return this.#refusal;
  }

  /**
   * The configuration in force, according to the current process. Until Raft runs in it, according
   * to the previous one.
   */
  get lastConfiguration(): Configuration | undefined {
    return this.#process?.driver === undefined ? this.#kept : this.#process.status.configuration;
  }

  get process(): NodeProcess | undefined {
    return this.#process;
  }

  /** The process, once Raft runs in it and it can receive snapshots. */
  get node(): (NodeProcess & { readonly driver: RaftDriver }) | undefined {
    const process = this.#process;
    if (process?.driver === undefined) return undefined;
    return process as NodeProcess & { readonly driver: RaftDriver };
  }

  /** The address on which gRPC and, over UDP, gossip listen. */
  get address(): string {
    return `10.0.0.${this.plan.host}:10001`;
  }

  nodeOptions(): NodeOptions {
    const { machines, options } = this.#world;
    const { bootstrap, bootstrapExpect, gossipSeeds, join } = this.plan;
    const { deadVoterAfterMs, gossipLookMs, replaceAfterMs, settleMs } = options;
    const addressOf = (label: number): string => (machines[label - 1] as NodeMachine).address;
    return {
      label: this.label,
      rpcListenAddress: this.address,
      apiAddress: `10.0.0.${this.plan.host}:8080`,
      storage: "memory",
      stateLevel: this.stateLevel,
      requiresAuth: options.isSecured,
      join: join.map(addressOf),
      bootstrap,
      bootstrapExpect,
      zone: this.plan.zone,
      standby: this.plan.standby,
      handOverPauseMs: options.handOverPauseMs,
      raft: options.raft,
      raftDriver: options.raftDriver,
      gossipLookMs,
      autopilot: { deadVoterAfterMs, replaceAfterMs, settleMs },
      gossip: options.gossips
        ? {
            listenAddress: this.address,
            seeds: gossipSeeds.map(addressOf),
            gossipIntervalMs: options.gossipIntervalMs,
            security: options.isSecured ? GOSSIP_SECURITY : undefined,
          }
        : undefined,
    };
  }

  /**
   * Starts a process. If the disk hangs, waits until it resumes: no process could open it before.
   */
  start(): void {
    assert(this.#process === undefined, `node ${this.label} runs already`);
    const { disk } = this.directory;
    if (disk.isHanging) {
      disk.ends(() => {
        if (this.#process === undefined && disk === this.directory.disk) this.start();
      });
      return;
    }
    const { trace } = this.#world;
    this.#refusal = undefined;
    this.#process = new NodeProcess(this.#world, this);
    this.#state = "up";
    const { key, startCounter } = this.#process;
    trace.record("start", this.label, startCounter, 0, `${key} start ${startCounter}`);
    this.#process.run();
  }

  /** Ends the process at once. */
  crash(): void {
    this.#end("down");
    this.#world.trace.record("crash", this.label, 0, 0, "");
  }

  /** Stops the process gracefully, as a signal would. */
  stop(): void {
    const process = this.#process;
    process?.enter(() => void process.member.stop());
    this.#world.trace.record("stop", this.label, 0, 0, "");
  }

  /** The process has ended by itself. If it can't be restarted as it is, `refusal` says why. */
  ended(process: NodeProcess, refusal: string | undefined): void {
    if (process !== this.#process) return;
    this.#end(refusal === undefined ? "down" : "refused");
    this.#refusal = refusal;
    this.#world.trace.record("stop", this.label, 1, 0, refusal ?? "");
  }

  /**
   * The process has stopped because its build is too old for the state level. Upgrades the build.
   */
  outdated(process: NodeProcess): void {
    if (process !== this.#process) return;
    this.#end("down");
    this.stateLevel = KNOWN_STATE_LEVEL;
    this.#world.counters.add("build too old");
    this.#world.trace.record("stop", this.label, 2, 0, "its build is too old");
  }

  /** Loses the machine for good. */
  lose(): void {
    this.#end("gone");
    this.#kept = undefined;
    this.#backup = undefined;
    this.#world.counters.add("machine lost for good");
    this.#world.trace.record("crash", this.label, 1, 0, "for good");
  }

  /** Changes the address; the next start uses it. */
  move(host: number): void {
    assert(this.#process === undefined, "a node that runs has an address");
    this.plan = { ...this.plan, host };
  }

  get backup(): SimulatedDirectory | undefined {
    return this.#backup;
  }

  /** The voters according to the log in the backup. */
  get backupVoters(): readonly MemberKey[] {
    return this.#backupVoters;
  }

  /** Copies the directory. Call only while no process runs. */
  backUp(): void {
    const { scheduler, trace } = this.#world;
    this.#backupVoters = this.#kept?.voters ?? [];
    this.#backup = this.#directory.copy(scheduler.nowMs);
    trace.record("fault", this.label, 0, 4, "its data directory is copied");
  }

  /** Restores the backup, as if the node had since started `times` times without a network. */
  restore(times: number): void {
    assert(this.#backup !== undefined, `node ${this.label} has no backup`);
    this.#end("down");
    this.#directory = this.#backup;
    this.#directory.startAlone(times);
    this.#backup = undefined;
    this.#world.counters.add("old copy restored");
    this.#world.trace.record("fault", this.label, times, 5, "a copy of its data directory is back");
  }

  /** Replaces the data directory with an empty one that has another key. */
  wipe(): void {
    this.#end("down");
    this.#refusal = undefined;
    this.#kept = undefined;
    this.#backup = undefined;
    this.#directory = this.#newDirectory();
    this.#world.counters.add("wiped disk");
    this.#world.trace.record("fault", this.label, 0, 1, `new disk with key ${this.key}`);
  }

  /**
   * Does what `caucus rejoin` does: replaces the directory with an empty one, which has another key
   * but still knows its cluster.
   */
  discard(): void {
    this.#end("down");
    this.#refusal = undefined;
    this.#kept = undefined;
    this.#directory = this.#newDirectory(this.#directory);
    this.#world.counters.add("came back to its cluster");
    this.#world.trace.record("fault", this.label, 0, 3, `rejoins with key ${this.key}`);
  }

  #end(state: NodeMachineState): void {
    if (this.#process !== undefined) {
      this.#kept = this.lastConfiguration;
      this.#process.end();
      this.#process = undefined;
      this.#directory.crash();
    }
    this.#state = state;
  }

  #newDirectory(discarded?: SimulatedDirectory): SimulatedDirectory {
    const { counters, scheduler } = this.#world;
    const machine = this;
    const key = this.#keyDice.hexId();
    const directory = SimulatedDirectory.create(
      key,
      this.label,
      {
        scheduler,
        dice: this.#diskDice,
        counters,
        get options() {
          return machine.diskOptions;
        },
      },
      discarded,
    );
    this.#world.directories.set(key, directory);
    return directory;
  }
}
