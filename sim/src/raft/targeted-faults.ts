/**
 * Faults that strike at the worst moments: between a vote and the next vote request, in the middle
 * of a write, just after an election, or while a joint configuration needs two majorities. Random
 * timing rarely hits such moments, but that is where bugs do the most harm.
 */
import { type Configuration, isJoint, type MemberKey } from "@caucus/raft";
import { decodeConfiguration } from "@caucus/raft/internal";
import type { Dice } from "../kernel/dice.ts";
import type { ObservedNode, RaftChecker } from "./checkers/raft-checker.ts";
import type { RaftCluster } from "./raft-machine.ts";
import type { RaftNemesis } from "./raft-nemesis.ts";

/**
 * Mean downtime after a targeted crash, in ms. It is short, so that the other nodes have not moved
 * on yet.
 */
const SHORT_DOWN_MS_MEAN = 20;

export class TargetedFaults {
  readonly #world: RaftCluster;
  readonly #dice: Dice;
  readonly #nemesis: RaftNemesis;

  constructor(world: RaftCluster, dice: Dice, nemesis: RaftNemesis) {
    this.#world = world;
    this.#dice = dice;
    this.#nemesis = nemesis;
  }

  get observer(): RaftChecker {
    const options = this.#world.options.targetedFaults;
    return {
      sent: (node, message) => {
        if (message.kind === options.sendKind && this.#dice.chance(options.sendRate)) {
          this.#crashSoon(node, 1);
        }
      },
      writing: (node, batch) => {
        if (this.#dice.chance(options.writeRate)) {
          this.#crashSoon(node, this.#world.options.disk.syncMsMax);
        }
        for (const entry of batch.entries) {
          if (entry.kind !== "configuration" || node.status.role !== "leader") continue;
          const configuration = decodeConfiguration(entry.data);
          if (isJoint(configuration) && this.#dice.chance(options.jointRate)) {
            this.#splitMajorities(configuration, node);
          }
        }
      },
      stepped: (node, before, after) => {
        if (before.role === "leader" || after.role !== "leader") return;
        if (this.#dice.chance(options.leaderRate)) this.#hunt(node);
      },
    };
  }

  #crashSoon(node: ObservedNode, withinMs: number): void {
    this.#world.scheduler.after(this.#dice.uniform(0, withinMs), () => {
      const machine = this.#world.machineOf(node.key);
      if (machine?.node !== node) return;
      this.#nemesis.crashBriefly(machine, this.#dice.exponential(SHORT_DOWN_MS_MEAN));
    });
  }

  /** Strikes a new leader early: crashes it, or cuts it off in one or both directions. */
  #hunt(node: ObservedNode): void {
    const electionTimeoutMs = this.#world.options.raft.electionTimeoutMs;
    const delayMs = this.#dice.exponential(electionTimeoutMs * this.#dice.pick([0.05, 0.5, 2]));
    if (this.#dice.chance(0.5)) this.#slowDown(node);
    if (this.#dice.chance(0.4)) this.#crashSoon(node, delayMs);
    else {
      this.#world.scheduler.after(delayMs, () => {
        const direction = this.#dice.pick(["both", "both", "in", "out", "out"] as const);
        this.#nemesis.cutOff([node.label], direction, this.#electionsMs());
      });
    }
  }

  /**
   * Slows the leader's clock, so that it still believes it leads after another node was elected.
   */
  #slowDown(node: ObservedNode): void {
    this.#world.counters.add("clock drift");
    this.#world.machineOf(node.key)?.clock.setRate(0.4);
  }

  /**
   * Separates new voters from old ones. A voter in both configurations ends up on a random side.
   */
  #splitMajorities(joint: Configuration, leader: ObservedNode): void {
    const side = joint.voters.filter(
      (key) => !joint.outgoing.includes(key) || this.#dice.chance(0.5),
    );
    const delayMs = this.#dice.exponential(this.#dice.pick([1, 10, 30, 100]));
    this.#world.scheduler.after(delayMs, () => {
      this.#nemesis.cutOff(this.#labelsOf(side), "both", this.#electionsMs());
    });
    if (this.#dice.chance(0.3)) this.#crashSoon(leader, delayMs * 2);
  }

  /** Length of a partition. Usually long enough for the other nodes to elect a leader. */
  #electionsMs(): number {
    return this.#world.options.raft.electionTimeoutMs * this.#dice.uniform(1, 6);
  }

  #labelsOf(keys: readonly MemberKey[]): number[] {
    return keys.flatMap((key) => {
      const machine = this.#world.machineOf(key);
      return machine === undefined ? [] : [machine.label];
    });
  }
}
