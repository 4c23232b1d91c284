/**
 * Deletes many keys in a cluster at rest, under low thresholds and any stamp of disk space (K150, K151).
 * While the history is written ahead, a node crashes or sends a snapshot (K139). Random faults rarely
 * hit those few turns.
 */
import { encodeUtf8 } from "@caucus/base";
import { type Command, type KeyOperation, STATE_LEVEL } from "@caucus/kv";
import type { MemberKey } from "@caucus/raft";
import { Dice } from "../kernel/dice.ts";
import { hasHistoryAhead } from "./checkers/history-ahead-hidden.ts";
import type { FullDiskTrial } from "./full-disk-trial.ts";
import type { RaftMachine } from "./raft-machine.ts";
import type { RaftProcess, Stamps } from "./raft-process.ts";

const RANGE = { from: encodeUtf8("m"), to: encodeUtf8("n") };
const LEASE = 1_000n;
const TIMEOUT_MS = 10_000;
const LATE_PUT: Command = {
  kind: "leased-put",
  key: encodeUtf8("m7"),
  value: encodeUtf8("late"),
  lease: LEASE,
  ttlMs: undefined,
  conditions: [],
};
const PLENTY = 2 ** 40;

/** These sizes are part of the stored format or of what an entry means, so the workload crosses them. */
const UNMETERED_KEYS = 8;
const KEY_COUNTS = [UNMETERED_KEYS, UNMETERED_KEYS + 1, 12];
const VALUE_BYTES = [10, 10, 10, 1_024, 1_025];
/** The events of so many keys of this length take two parts. That is slow, so few seeds do it. */
const LONG_KEYS = { count: 19, bytes: 3_900, firstSeed: 4, seeds: 25 };

type Outcome = "copies" | "compacts" | "is refused";

/** What a deletion of more than {@link UNMETERED_KEYS} keys does under each stamp. */
const STAMPS: readonly (readonly [Stamps, Outcome])[] = [
  [{ copyingBytesMax: PLENTY, compactingBytesMax: PLENTY }, "copies"],
  [{ copyingBytesMax: 1 }, "is refused"],
  [{ copyingBytesMax: 1, compactingBytesMax: 1 }, "is refused"],
  [{ copyingBytesMax: 1, compactingBytesMax: PLENTY }, "compacts"],
  [{ copyingBytesMax: 1, principal: { kind: "member" } }, "compacts"],
];

export class LargeDeletionTrial {
  readonly #trial: FullDiskTrial;
  readonly #mayLose: (key: MemberKey) => boolean;
  readonly #dice: Dice;

  constructor(trial: FullDiskTrial, mayLose: (key: MemberKey) => boolean) {
    this.#trial = trial;
    this.#mayLose = mayLose;
    this.#dice = new Dice(trial.world.options.seed, "large deletions");
  }

  run(): void {
    const { leader, unrest, until, world } = this.#trial;
    const { reference } = world.suite;
    if (reference.countersAt(reference.index).level < STATE_LEVEL.history) return;
    for (const { node } of world.machines) node?.setFullDisks([], false);
    for (const round of this.#dice.sample([this.#withCrash, this.#withSnapshot], 2)) {
      round.call(this, leader() as RaftProcess);
      until("a large deletion", unrest);
      if (world.suite.violation !== undefined) return;
    }
  }

  #withCrash(leader: RaftProcess): void {
    const { counters, options } = this.#trial.world;
    const machine = this.#dice.pick(this.#members(leader));
    this.#fill(leader);
    this.#delete(leader, machine.node as RaftProcess, () => {
      this.#wait(options.disk.flushMsMax * this.#dice.pick([0, 0, 0.5]));
      const written = (machine.node as RaftProcess).stateImage;
      machine.crash();
      const kept = machine.disk.durable.state;
      if (kept.difference(written) !== undefined) counters.add("history ahead lost");
      if (hasHistoryAhead(kept)) counters.add("restart with history ahead");
      machine.start();
    });
  }

  #withSnapshot(leader: RaftProcess): void {
    const { disk, raft } = this.#trial.world.options;
    const absent = this.#members(leader).find(
      ({ key }) => key !== leader.key && this.#mayLose(key),
    );
    absent?.crash();
    // The nemesis restarts every machine that is down, unless its disk hangs.
    absent?.disk.hang();
    this.#fill(leader);
    this.#delete(leader, leader, () => {
      // The log is compacted only as far as the state is durable.
      this.#wait(disk.flushMsMax + disk.syncMsMax);
      leader.enter(() => leader.driver.compact());
      absent?.disk.resume();
      absent?.start();
      this.#wait(
        2 * raft.electionTimeoutMs,
        () => !absent?.node || hasHistoryAhead(absent.node.state),
      );
    });
    absent?.disk.resume();
  }

  #members({ status }: RaftProcess): readonly RaftMachine[] {
    return this.#trial.world.machines.filter(
      ({ key, node }) => node && status.configuration.members.some((member) => member.key === key),
    );
  }

  #fill(leader: RaftProcess): void {
    const dice = this.#dice;
    const { bytes, count } =
      this.#trial.world.options.seed % LONG_KEYS.seeds === LONG_KEYS.firstSeed
        ? LONG_KEYS
        : { bytes: 0, count: dice.pick(KEY_COUNTS) };
    const puts = Array.from({ length: count }, (_, at) =>
      putOf(`m${at}`.padEnd(bytes), dice.pick(VALUE_BYTES), LEASE),
    );
    const grant: Command = { kind: "grant-lease", lease: LEASE, ttlMs: TIMEOUT_MS };
    for (const command of [grant, transactionOf(puts)]) {
      const answer = propose(leader, command, {});
      this.#until(() => answer() !== undefined);
    }
  }

  /** `strike` is called if `victim` has written history ahead. It applies nothing until that returns. */
  #delete(leader: RaftProcess, victim: RaftProcess, strike: () => void): void {
    const { counters, options, suite } = this.#trial.world;
    const { reference } = suite;
    const keys = (): number => [...reference.current.keys()].filter((key) => key[0] === "m").length;
    const before = keys();
    const isStamped =
      reference.countersAt(reference.index).level >= STATE_LEVEL.diskSpace &&
      this.#dice.chance(0.6);
    const [stamps, outcome] = isStamped ? this.#dice.pick(STAMPS) : [{}, "copies"];
    // In one batch with the deletion, this record is not in the store when the history is written ahead.
    const hasPut = before > 0 && this.#dice.chance(0.5);
    const index = leader.status.lastIndex + (hasPut ? 2 : 1);
    victim.piecesUntilHold = 0;
    if (hasPut) propose(leader, LATE_PUT, {});
    const answer = propose(leader, this.#drawDeletion(), stamps);
    this.#wait(options.raft.electionTimeoutMs, () => victim.status.commitIndex >= index);
    victim.piecesUntilHold = this.#dice.between(1, 2);
    const isThrough = (): boolean =>
      answer() !== undefined && victim.status.appliedIndex >= reference.index;
    this.#until(() => victim.piecesUntilHold === 0 || isThrough());
    if (victim.piecesUntilHold === 0) strike();
    victim.piecesUntilHold = Infinity;
    this.#until(() => answer() !== undefined || !leader.isAlive);
    if (answer() !== "applied" || before === 0) return;
    const { history, revision } = reference.countersAt(reference.index);
    const deleted = history.compactedRevision === revision ? "compacts" : "copies";
    const found: Outcome = keys() > 0 ? "is refused" : deleted;
    counters.add(`large deletion ${found}`);
    if (found === (before > UNMETERED_KEYS ? outcome : "copies")) return;
    const message = `a deletion of ${before} keys ${found} under ${JSON.stringify(stamps)}`;
    suite.report("K150: Deletions Fit On The Disks", message);
  }

  #drawDeletion(): Command {
    const middle = encodeUtf8("m4");
    const overlapping = [{ from: middle, to: RANGE.to }, RANGE];
    return this.#dice.pick<Command>([
      { kind: "delete-range", ...RANGE },
      { kind: "end-lease", lease: LEASE, expiredGrant: undefined },
      transactionOf([
        ...overlapping.map((keys) => ({ kind: "delete", keys, returnPrevious: false }) as const),
        putOf("n", 10, 0n),
      ]),
    ]);
  }

  /** Stops at the very event, before a disk can sync what that has written. */
  #until(isDone: () => boolean): void {
    this.#wait(2 * TIMEOUT_MS, isDone);
    if (!isDone())
      this.#trial.world.suite.report("Liveness", "a write of many keys is not applied");
  }

  #wait(delayMs: number, isDone?: () => boolean): void {
    const { scheduler, suite } = this.#trial.world;
    const endMs = scheduler.nowMs + delayMs;
    while (scheduler.nowMs < endMs && suite.violation === undefined && !isDone?.())
      scheduler.step();
  }
}

/** Returns a function that tells the kind of the outcome, once there is one. */
function propose(leader: RaftProcess, command: Command, stamps: Stamps): () => string | undefined {
  const kinds: string[] = [];
  leader.enter(() =>
    leader.write(command, undefined, TIMEOUT_MS, ({ kind }) => kinds.push(kind), stamps),
  );
  return () => kinds[0];
}

function putOf(key: string, valueBytes: number, lease: bigint): KeyOperation {
  const value = encodeUtf8(key.trim().padEnd(valueBytes));
  return { kind: "put", key: encodeUtf8(key), value, lease, returnPrevious: false };
}

function transactionOf(success: readonly KeyOperation[]): Command {
  return { kind: "transact", conditions: [], success, failure: [] };
}
