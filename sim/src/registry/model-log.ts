/**
 * Consensus as a model: one log, a leader that the nemesis names, and replicas that apply the real
 * commands some time after their commit. The other simulations show that Raft gives this.
 */
import { assert } from "@caucus/base";
import {
  applyEnvelope,
  type Command,
  encodeEnvelope,
  KNOWN_STATE_LEVEL,
  PendingState,
  type RegistryCommand,
  readRegistryHead,
} from "@caucus/kv";
import { packRows, SharedFeed } from "@caucus/registry";
import { MEMBERS, type RegistryWorld } from "./registry-world.ts";

export class Replica {
  readonly state: PendingState = new PendingState({ get: () => undefined, scan: () => [] });
  readonly shared: SharedFeed = new SharedFeed(packRows);
  /** How long after its commit it applies an entry. */
  lagMs = 1;
  #busyUntilMs = 0;
  #waiting: (() => void)[] = [];

  constructor() {
    this.apply({ kind: "report-state-level", level: KNOWN_STATE_LEVEL, members: ["a"] });
    this.apply({ kind: "raise-state-level", level: KNOWN_STATE_LEVEL, members: ["a"] });
  }

  get index(): number {
    return readRegistryHead(this.state).index;
  }

  /** Returns whether the command was executed. */
  apply(command: Command): boolean {
    const outcome = applyEnvelope(this.state, encodeEnvelope({ command, session: undefined }));
    assert(outcome.kind === "applied", "a replica knows every command");
    for (const wake of this.#waiting.splice(0)) wake();
    return outcome.result.kind !== "refused";
  }

  receive(command: Command, { scheduler }: RegistryWorld): void {
    this.#busyUntilMs = Math.max(this.#busyUntilMs + 0.01, scheduler.nowMs + this.lagMs);
    scheduler.after(this.#busyUntilMs - scheduler.nowMs, () => this.apply(command));
  }

  onNext(wake: () => void): void {
    this.#waiting.push(wake);
  }
}

export class ModelLog {
  /** Has every committed entry at once. */
  readonly truth: Replica = new Replica();
  readonly replicas: readonly Replica[] = Array.from({ length: MEMBERS }, () => new Replica());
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
  }

  elect(leader: number | undefined): void {
    this.leader = leader;
    this.term++;
    this.#world.trace.record("role", 0, leader ?? -1, this.term, `member ${leader} leads`);
  }

  /** Returns the index after it; undefined if it was refused. */
  commit(command: RegistryCommand): number | undefined {
    const { trace } = this.#world;
    const before = this.truth.index;
    const isExecuted = this.truth.apply(command);
    const { index } = this.truth;
    trace.record("commit", 0, ++this.entries, index, trace.readable ? JSON.stringify(command) : "");
    if (index > before) this.#changed(command);
    for (const replica of this.replicas) replica.receive(command, this.#world);
    return isExecuted ? index : undefined;
  }
}
