import { type Command, isSwept, planCompaction, readCounters, STATE_LEVEL } from "@caucus/kv";
import type { Dice } from "../kernel/dice.ts";
import type { RaftProcess } from "./raft-process.ts";
import type { RaftWorld } from "./raft-world.ts";

/** Chance that an act changes the retention policy. */
const POLICY_RATE = 0.05;
/**
 * Chance that an act compacts everything while a member waits for a snapshot. Whoever watches keys
 * there must then learn that events are missing.
 */
const LATE_COMPACTION_RATE = 0.8;

/**
 * Keeps the history short, as the leader does, and now and then compacts it as an operator might, or
 * changes the retention policy.
 */
export class HistoryKeeper {
  readonly #world: RaftWorld;
  readonly #dice: Dice;
  readonly #leader: () => RaftProcess | undefined;

  constructor(world: RaftWorld, dice: Dice, leader: () => RaftProcess | undefined) {
    this.#world = world;
    this.#dice = dice;
    this.#leader = leader;
  }

  run(): void {
    const { network, options, scheduler } = this.#world;
    scheduler.after(this.#dice.exponential(options.history.upkeepMs), () => {
      if (network.isCalm) return;
      const leader = this.#leader();
      leader?.enter(() => this.#act(leader));
      this.run();
    });
  }

  #act(leader: RaftProcess): void {
    const { counters, options } = this.#world;
    const { history, level, revision } = readCounters(leader.state);
    if (level < STATE_LEVEL.history) return;
    const write = (command: Command): void => {
      leader.write(command, undefined, options.workload.timeoutMs, ({ kind }) => {
        if (kind === "applied" && command.kind === "compact") counters.add("history compacted");
        if (kind === "applied" && command.kind === "sweep-history") counters.add("history swept");
      });
    };
    if (this.#dice.chance(POLICY_RATE)) write(this.#choosePolicy());
    if (this.#needsSnapshot(leader) && this.#dice.chance(LATE_COMPACTION_RATE)) {
      write({ kind: "compact", revision });
      return;
    }
    if (this.#dice.chance(options.history.compactionRate)) {
      write({ kind: "compact", revision: this.#dice.between(1, revision + 1) });
      return;
    }
    const nowMs = leader.replicatedMs();
    const planned = planCompaction(leader.state, nowMs);
    if (planned !== undefined) {
      counters.add("history compacted by policy");
      this.#world.suite.compactionPlanned(leader, planned, nowMs);
      write({ kind: "compact", revision: planned });
    } else if (!isSwept(history)) write({ kind: "sweep-history" });
  }

  /** Whether a running member is so far behind that its next state is a snapshot. */
  #needsSnapshot(leader: RaftProcess): boolean {
    const { compactedIndex, configuration } = leader.status;
    return configuration.members.some(({ key }) => {
      const lastIndex = this.#world.machineOf(key)?.node?.status.lastIndex;
      return lastIndex !== undefined && lastIndex < compactedIndex;
    });
  }

  #choosePolicy(): Command {
    return {
      kind: "set-retention",
      revisionsMax: this.#dice.pick([0, 0, 1, 10, 30]),
      ageMaxMs: this.#dice.pick([0, 0, 1, 400_000, 1_000_000]),
      bytesMax: this.#dice.pick([0, 0, 1, 1000, 10_000]),
    };
  }
}
