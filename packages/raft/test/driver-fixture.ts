/** A driver on ports that the test controls. */
import { createSeededRng, type LogFields } from "@caucus/base";
import type { Configuration, SnapshotMeta } from "../src/core/configuration.ts";
import { EMPTY_CONFIGURATION } from "../src/core/configuration.ts";
import type { Entry } from "../src/core/entry.ts";
import type { LogIndex, Term } from "../src/core/identity.ts";
import type { Message } from "../src/core/message.ts";
import { RAFT_DEFAULTS } from "../src/core/raft-config.ts";
import { type RaftDriverOptions, resolveRaftDriverConfig } from "../src/driver/driver-config.ts";
import { createInitialBatch } from "../src/driver/initial-batch.ts";
import type {
  AppliedEntry,
  LogBatch,
  LogState,
  LogStore,
  SnapshotHeader,
  SnapshotOutcome,
  SnapshotReceiver,
  SnapshotSource,
  StateMachine,
} from "../src/driver/ports.ts";
import { RaftDriver } from "../src/driver/raft-driver.ts";
import { MemoryLog } from "../src/memory/memory-log.ts";
import { configurationOf, keyOf } from "../testing/core-cluster.ts";

/** A log store whose writes become durable when the test says so. */
class HeldLogStore implements LogStore {
  readonly opened: LogState;
  readonly #log: MemoryLog = new MemoryLog();
  #waiting: ((error?: Error) => void)[] = [];
  compactedIndex = 0;

  constructor(initial: Configuration | undefined) {
    if (initial !== undefined) {
      this.#log.write({ ...createInitialBatch(initial), installed: undefined });
    }
    const { hardState, lastIndex } = this.#log;
    this.opened = { hardState, compactedIndex: 0, compactedTerm: 0, lastIndex };
  }

  term(index: LogIndex): Term {
    return this.#log.term(index);
  }

  entries(from: LogIndex, to: LogIndex, bytesMax: number): readonly Entry[] {
    return this.#log.entries(from, to, bytesMax);
  }

  write({ install, entries, hardState }: LogBatch, done: (error?: Error) => void): void {
    this.#log.write({ installed: install?.meta, entries, hardState });
    this.#waiting.push(done);
  }

  compact(index: LogIndex): void {
    this.compactedIndex = index;
  }

  close(done: () => void): void {
    done();
  }

  flush(error?: Error): void {
    const waiting = this.#waiting;
    this.#waiting = [];
    for (const done of waiting) done(error);
  }
}

class CountingStateMachine implements StateMachine {
  readonly opened: SnapshotMeta = {
    index: 0,
    term: 0,
    configuration: EMPTY_CONFIGURATION,
    configurationIndex: 0,
  };
  meta: SnapshotMeta = this.opened;
  readonly commands: string[] = [];
  installs: SnapshotMeta[] = [];
  /** It stops after this many entries of a batch. */
  entriesMax: number = Infinity;

  /** It needs so many more turns for the next batch. */
  turnsLeft = 0;
  #isWorking = false;

  isWorking(): boolean {
    return this.#isWorking;
  }

  apply(entries: readonly AppliedEntry[]): readonly unknown[] {
    this.#isWorking = this.turnsLeft-- > 0;
    if (this.#isWorking) return [];
    return entries.slice(0, this.entriesMax).map(({ entry, meta }) => {
      this.meta = meta;
      if (entry.kind !== "command") return undefined;
      const text = new TextDecoder().decode(entry.data);
      if (text === "unreadable") throw new Error("a newer format");
      this.commands.push(text);
      return `did ${text}`;
    });
  }

  canRead(): boolean {
    return true;
  }

  durableIndex(): LogIndex {
    return this.meta.index;
  }

  openSnapshot(): SnapshotSource {
    return { meta: this.meta, next: () => Uint8Array.of(1), close: () => undefined };
  }

  receiveSnapshot(meta: SnapshotMeta): SnapshotReceiver {
    return {
      write: (_chunk, done) => done(),
      finish: (done) => done({ meta, generation: undefined, discard: () => undefined }),
      abort: () => undefined,
    };
  }

  installed(meta: SnapshotMeta): void {
    this.installs.push(meta);
  }
}

export interface DriverFixture {
  readonly driver: RaftDriver;
  readonly log: HeldLogStore;
  readonly state: CountingStateMachine;
  readonly sent: Message[];
  readonly snapshots: {
    readonly header: SnapshotHeader;
    readonly source: SnapshotSource;
    readonly done: (outcome: SnapshotOutcome) => void;
  }[];
  readonly poisoned: Error[];
  /** Log messages for operators, at level info and above. */
  readonly logged: string[];
  /** Latencies of committed batches, in ms. */
  readonly commits: number[];
  /** What `scheduleAfter` was given. The test runs it. */
  readonly timers: { readonly delayMs: number; readonly turn: () => void }[];
  nowMs: number;
  /** Runs scheduled turns and makes every batch durable, until nothing more happens. */
  settle(): void;
  /** Runs scheduled turns, but makes nothing durable. */
  turn(): void;
  /** Delivers a heartbeat from `leader` in `term`. */
  follow(leader: number, term: number): void;
  /** Advances the clock and ticks. */
  wait(durationMs: number): void;
}

export interface DriverFixtureOptions {
  /**
   * Labels of the voters. The member under test has label 1. If undefined, its log starts empty.
   */
  readonly voters?: readonly number[];
  readonly config?: RaftDriverOptions;
}

export const CLUSTER: string = "c".repeat(32);

export function createDriver(options: DriverFixtureOptions): DriverFixture {
  const log = new HeldLogStore(
    options.voters === undefined ? undefined : configurationOf(options.voters),
  );
  const state = new CountingStateMachine();
  const turns: (() => void)[] = [];
  const say = (message: string, fields: LogFields = {}): void => {
    fixture.logged.push([message, fields["leader"]].join(" ").trim());
  };
  const fixture: DriverFixture = {
    log,
    state,
    sent: [],
    snapshots: [],
    poisoned: [],
    logged: [],
    commits: [],
    timers: [],
    nowMs: 0,
    driver: undefined as never,
    turn() {
      for (let turn = turns.shift(); turn !== undefined; turn = turns.shift()) turn();
    },
    settle() {
      while (turns.length > 0) {
        this.turn();
        log.flush();
      }
      log.flush();
      this.turn();
    },
    follow(leader, term) {
      const heads = { from: keyOf(leader), to: keyOf(1), term };
      const beat = { kind: "heartbeat", commit: 0, readIndex: 0, readRound: 0 } as const;
      this.driver.receive([{ ...beat, ...heads }]);
      this.settle();
    },
    wait(durationMs) {
      for (const end = this.nowMs + durationMs; this.nowMs < end; ) {
        this.nowMs += 10;
        this.driver.tick();
        this.settle();
      }
    },
  };
  const driver = new RaftDriver({
    self: keyOf(1),
    cluster: CLUSTER,
    startCounter: 1,
    raftConfig: RAFT_DEFAULTS,
    driverConfig: resolveRaftDriverConfig(options.config ?? {}),
    logStore: log,
    stateMachine: state,
    transport: {
      send: (message) => fixture.sent.push(message),
      sendSnapshot: (header, source, done) => fixture.snapshots.push({ header, source, done }),
    },
    rng: createSeededRng(1),
    schedule: (turn) => turns.push(turn),
    scheduleAfter: (delayMs, turn) => fixture.timers.push({ delayMs, turn }),
    nowMs: () => fixture.nowMs,
    logger: { debug() {}, info: say, warn: say, error: say },
    observer: {
      poisoned: (error) => fixture.poisoned.push(error),
      committed: (latencyMs) => fixture.commits.push(latencyMs),
    },
  });
  return Object.assign(fixture, { driver });
}
