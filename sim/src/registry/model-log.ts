/**
 * Consensus as a model: one log, a leader that the nemesis names, and replicas that apply the real
 * commands some time after their commit. The other simulations show that Raft gives this.
 */
import { assert } from "@caucus/base";
import {
  applyEnvelope,
  type Command,
  encodeEnvelope,
  PendingState,
  type RegistryCommand,
  readRegistryHead,
} from "@caucus/kv";
import { packRows, SharedFeed } from "@caucus/registry";
import { DATE_ORIGIN_MS, MEMBERS, type RegistryWorld } from "./registry-world.ts";

export class Replica {
  readonly state: PendingState = new PendingState({ get: () => undefined, scan: () => [] });
  readonly shared: SharedFeed = new SharedFeed(packRows);
  /** How long after its commit it applies an entry. */
  lagMs = 1;
  #busyUntilMs = 0;
  #waiting: (() => void)[] = [];

  constructor(level: number) {
    this.apply({ kind: "report-state-level", level, members: ["a"] });
    this.apply({ kind: "raise-state-level", level, members: ["a"] });
  }

  get index(): number {
    return readRegistryHead(this.state).index;
  }

  /** Returns whether the command was executed. */
  apply(command: Command, dateMs = 0): boolean {
    const outcome = applyEnvelope(
      this.state,
      encodeEnvelope({ command, session: undefined, dateMs }),
    );
    assert(outcome.kind === "applied", "a replica knows every command");
    for (const wake of this.#waiting.splice(0)) wake();
    return outcome.result.kind !== "refused";
  }

  receive(command: Command, dateMs: number, { scheduler }: RegistryWorld): void {
    this.#busyUntilMs = Math.max(this.#busyUntilMs + 0.01, scheduler.nowMs + this.lagMs);
    scheduler.after(this.#busyUntilMs - scheduler.nowMs, () => this.apply(command, dateMs));
  }

  onNext(wake: () => void): void {
    this.#waiting.push(wake);
  }
}

export class ModelLog {
  /** Has every committed entry at once. */
  readonly truth: Replica;
  readonly replicas: readonly Replica[];
  /** The number of the member that leads; undefined without a quorum. */
  leader: number | undefined = 0;
  term = 1;
  entries = 0;
  readonly #world: RegistryWorld;
  readonly #changed: (command: RegistryCommand) => void;

  /** `changed` is told of each command that has changed the registry. */
  constructor(world: RegistryWorld, changed: (command: RegistryCommand) => void) {
    this.#world = world;
    this.#changed = changed;
    this.truth = new Replica(world.stateLevel);
    this.replicas = Array.from({ length: MEMBERS }, () => new Replica(world.stateLevel));
  }

  elect(leader: number | undefined): void {
    this.leader = leader;
    this.term++;
    this.#world.trace.record("role", 0, leader ?? -1, this.term, `member ${leader} leads`);
  }

  /** Returns the index after it; undefined if it was refused. */
  commit(command: RegistryCommand): number | undefined {
    const { scheduler, trace } = this.#world;
    const dateMs = DATE_ORIGIN_MS + Math.floor(scheduler.nowMs);
    const before = this.truth.index;
    const isExecuted = this.truth.apply(command, dateMs);
    const { index } = this.truth;
    trace.record("commit", 0, ++this.entries, index, trace.readable ? JSON.stringify(command) : "");
    if (index > before) this.#changed(command);
    for (const replica of this.replicas) replica.receive(command, dateMs, this.#world);
    return isExecuted ? index : undefined;
  }
}
