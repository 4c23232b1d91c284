/**
 * The worst case for a founder that has lost its disk and is not told of any other node. Nodes that
 * start late find only the founder, so its second cluster gains voters. These nodes are down when
 * that cluster ends, and do not learn of its end. Together they are a majority of its voters.
 */
import type { ClusterId } from "@caucus/raft";
import type { FoundingGuard } from "./founding-guard.ts";
import type { NodeMachine, NodesCluster } from "./node-machine.ts";

const LOOK_EVERY_MS = 200;

/** Time for the second cluster to gain its voters, in ms. */
const GROWING_MS_MAX = 20_000;

/** Time for the whole scenario, in ms. Other faults can keep the founder from ever coming back. */
const SCENARIO_MS_MAX = 60_000;

const VOTERS = 3;

export class Fork {
  readonly #world: NodesCluster;
  readonly #guard: FoundingGuard;
  #next: () => boolean = () => this.#begins();
  #isOver = false;
  #underWayUntilMs = 0;

  constructor(world: NodesCluster, guard: FoundingGuard) {
    this.#world = world;
    this.#guard = guard;
  }

  /**
   * Whether the scenario has begun and needs more time. A founder whose majority is gone takes ten
   * seconds to save its writes, which can be more events than a whole safety phase has.
   */
  get isUnderWay(): boolean {
    return !this.#isOver && this.#world.scheduler.nowMs < this.#underWayUntilMs;
  }

  run(): void {
    this.#world.scheduler.after(LOOK_EVERY_MS, () => {
      this.#isOver ||= this.#next();
      if (!this.#isOver) this.run();
    });
  }

  /** Ends the scenario. Machines that are still down are restarted like all others. */
  end(): void {
    this.#isOver = true;
  }

  /** Waits until the founder's disk may be lost. Each step returns whether it was the last one. */
  #begins(): boolean {
    const { counters, gossipNetwork, machines, network, scheduler } = this.#world;
    const [founder] = machines as readonly [NodeMachine];
    const first = founder.process?.identity.cluster;
    const voters = founder.node?.status.configuration.voters.length ?? 0;
    if (first === undefined || voters < VOTERS || !this.#guard.maySpare(founder)) return false;
    const late = machines.filter(({ plan }) => plan.startMs > scheduler.nowMs);
    const side = [founder, ...late].map(({ label }) => label);
    const heals = [network, gossipNetwork].map((net) => net.cutOff(side, "both"));
    counters.add("founder wiped");
    founder.wipe();
    founder.start();
    for (const machine of late) {
      machine.plan = { ...machine.plan, startMs: scheduler.nowMs };
      machine.start();
    }
    this.#underWayUntilMs = scheduler.nowMs + SCENARIO_MS_MAX;
    const untilMs = scheduler.nowMs + GROWING_MS_MAX;
    this.#next = () => {
      const second = founder.process?.identity.cluster;
      const has = founder.node?.status.configuration.voters.length ?? 0;
      const isGrown = second !== undefined && has >= VOTERS;
      if (!isGrown && scheduler.nowMs < untilMs) return false;
      for (const heal of heals) heal();
      return !isGrown || this.#leave(founder, late, second);
    };
    return false;
  }

  /** Keeps the late nodes down until their founder belongs to the first cluster again. */
  #leave(founder: NodeMachine, late: readonly NodeMachine[], second: ClusterId): false {
    this.#world.counters.add("second cluster grown");
    for (const machine of late) {
      if (machine.state === "up") machine.crash();
      machine.directory.disk.hang();
    }
    this.#next = () => {
      const { cluster } = founder.directory.identity;
      if (cluster === undefined || cluster === second) return false;
      this.#world.counters.add("members of an ended cluster back");
      for (const { directory } of late) directory.disk.resume();
      return true;
    };
    return false;
  }
}
