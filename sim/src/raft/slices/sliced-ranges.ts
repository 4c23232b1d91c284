/**
 * Range deletions in a simulation of Raft: their clients, and a leader that is slow to propose the slices. Random faults
 * let few writes through, so the clients return once the cluster is at rest, and meet one fault after another.
 */
import { openDeletion, STATE_LEVEL, THRESHOLDS } from "@caucus/kv";
import type { MemberKey } from "@caucus/raft";
import { Dice } from "../../kernel/dice.ts";
import type { WatchedRange } from "../checkers/client-checker.ts";
import type { FullDiskTrial } from "../full-disk-trial.ts";
import type { RaftMachine } from "../raft-machine.ts";
import type { RaftProcess } from "../raft-process.ts";
import { countMeetings } from "./meetings.ts";
import { RangeClient } from "./range-client.ts";

/** A deletion may pass these early or late, begin within them, or miss them. */
export const SLICED_RANGES: readonly WatchedRange[] = [
  { from: "q", to: "s" },
  { from: "r/a", to: "r/b" },
  { from: "r/b2", to: "r/b3" },
  { from: "r/b", to: "r/n" },
];

const CLIENTS_UNDER_FAULTS = 2;
const CLIENTS_AT_REST = 4;
/** Mean time between two slices, in pauses of a client: one of these. */
const SLICE_PAUSES = [0.5, 1.5, 3];
/** So many entries follow each fault at rest. */
const ROUND_ENTRIES = 30;

export class SlicedRanges {
  readonly #trial: FullDiskTrial;
  readonly #mayLose: (key: MemberKey) => boolean;
  readonly #dice: Dice;
  readonly #sliceMs: number;
  readonly #clients: RangeClient[] = [];
  #isHeld = false;

  constructor(trial: FullDiskTrial, mayLose: (key: MemberKey) => boolean) {
    const { seed, workload } = trial.world.options;
    this.#trial = trial;
    this.#mayLose = mayLose;
    this.#dice = new Dice(seed, "sliced ranges");
    this.#sliceMs = workload.pauseMs * this.#dice.pick(SLICE_PAUSES);
  }

  run(): void {
    const { counters, suite } = this.#trial.world;
    countMeetings(suite, counters);
    this.#addClients(CLIENTS_UNDER_FAULTS);
    this.#sliceLater();
  }

  /** Ends the clients. The slices go on. */
  stop(): void {
    for (const client of this.#clients) client.stop();
  }

  /** Call this at rest. */
  tryFaults(): void {
    const { leader, unrest, until, world } = this.#trial;
    const { reference } = world.suite;
    if (reference.countersAt(reference.index).level < STATE_LEVEL.slicedDeletions) return;
    this.#addClients(CLIENTS_AT_REST);
    const faults = [this.#crash, this.#sendSnapshot, this.#fillDisk];
    for (const fault of this.#dice.sample(faults, faults.length)) {
      // The clients may fill and delete nothing for long, which only the floors object to.
      this.#waitForEntries(() => reference.deletionAt(reference.index) !== undefined);
      const first = leader();
      if (first !== undefined) fault.call(this, first);
      this.#waitForEntries(() => false);
    }
    this.stop();
    until("the last deletion of a range", unrest);
  }

  #addClients(count: number): void {
    for (let added = 0; added < count; added++) {
      const client = new RangeClient(this.#clients.length + 1, this.#trial.world);
      this.#clients.push(client);
      client.run();
    }
  }

  #sliceLater(): void {
    const { leader, world } = this.#trial;
    world.scheduler.after(this.#dice.exponential(this.#sliceMs), () => {
      this.#sliceLater();
      const node = leader();
      if (node === undefined || this.#isHeld || openDeletion(node.state) === undefined) return;
      const { commitIndex, lastIndex } = node.status;
      // A leader that commits nothing must not fill its log with slices.
      if (lastIndex > commitIndex + CLIENTS_AT_REST) return;
      const command = { kind: "continue-deletion", keysMax: THRESHOLDS.sliceKeys } as const;
      node.enter(() => node.write(command, undefined, world.options.workload.timeoutMs, () => {}));
    });
  }

  #crash(leader: RaftProcess): void {
    const machine = this.#trial.world.machineOf(leader.key) as RaftMachine;
    machine.crash();
    machine.start();
  }

  #sendSnapshot(leader: RaftProcess): void {
    const { disk, raft } = this.#trial.world.options;
    const absent = this.#spare(leader);
    if (absent === undefined) return;
    this.#isHeld = true;
    absent.crash();
    // The nemesis restarts every machine that is down, unless its disk hangs.
    absent.disk.hang();
    // The log is compacted only as far as the state is durable.
    this.#wait(raft.electionTimeoutMs + disk.flushMsMax + disk.syncMsMax);
    leader.enter(() => leader.driver.compact());
    absent.disk.resume();
    absent.start();
    this.#wait(raft.electionTimeoutMs);
    this.#isHeld = false;
  }

  #fillDisk(leader: RaftProcess): void {
    const { counters, options } = this.#trial.world;
    const node = this.#spare(leader)?.node;
    if (node === undefined) return;
    if (openDeletion(node.state) !== undefined) counters.add("open deletion meets a full disk");
    node.setFullDisks([node.key], true);
    this.#wait(options.raft.electionTimeoutMs);
    node.setFullDisks([], false);
  }

  /** A running member without which the others go on. */
  #spare(leader: RaftProcess): RaftMachine | undefined {
    return leader.status.configuration.members
      .flatMap(({ key }) => this.#trial.world.machineOf(key) ?? [])
      .find(({ key, node }) => node && key !== leader.key && this.#mayLose(key));
  }

  #waitForEntries(isEnough: () => boolean): void {
    const { until, world } = this.#trial;
    const { reference } = world.suite;
    const last = reference.index + ROUND_ENTRIES;
    until("the clients of ranges returned", () =>
      reference.index >= last || isEnough() ? undefined : "too few entries are applied",
    );
  }

  #wait(delayMs: number): void {
    const { until, world } = this.#trial;
    const endMs = world.scheduler.nowMs + delayMs;
    until("a fault", () => (world.scheduler.nowMs < endMs ? "it lasts" : undefined));
  }
}
