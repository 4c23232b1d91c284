/**
 * One Raft process: the real driver, core, state machine and fence check in a simulated
 * environment. Everything that happens to the process enters here as an event. The checkers see its
 * status before and after the event. When the event ends, the process sends its messages, one frame
 * per peer.
 */
import {
  type Command,
  currentRevision,
  encodePrincipal,
  encodeSliced,
  getRecord,
  type KeyRecord,
  type LeaderStamps,
  type Principal,
  readAppliedPosition,
  readStateLevel,
  type SessionTag,
  type Slicing,
  STATE_LEVEL,
  type StateStore,
  wrapCommand,
} from "@caucus/kv";
import { type KeyWatch, WatchHub, type WatchRequest, type WatchSink } from "@caucus/node";
import { KvStateMachine } from "@caucus/node/state-machine";
import {
  encodeMessages,
  type MemberKey,
  type Message,
  type ProposalOutcome,
  RaftDriver,
  resolveRaftConfig,
  resolveRaftDriverConfig,
} from "@caucus/raft";
import { needsAnnouncements } from "@caucus/raft/internal";
import { Dice } from "../kernel/dice.ts";
import { DISK_FAILURE, type DiskSession, type SimulatedDisk } from "../kernel/disk.ts";
import { createLogStore, createStateStore } from "../kernel/disk-ports.ts";
import { type EventHost, EventLoop } from "../kernel/event-loop.ts";
import type { LogView } from "../kernel/log-image.ts";
import { SnapshotStream } from "../kernel/snapshot-stream.ts";
import type { StateImage } from "../kernel/state-image.ts";
import { withShortcuts } from "../kernel/store-shortcuts.ts";
import type { ObservedNode } from "./checkers/raft-checker.ts";
import { decodeFrame, framesByPeer, hasNoEntries } from "./frames.ts";
import { observeStateMachine } from "./observed-state-machine.ts";
import { type ObservedStatus, observedStatus, traceStatus } from "./observed-status.ts";
import type { RaftPeer, RaftWorld } from "./raft-world.ts";
import type { WatchableNode } from "./watcher.ts";

/** More than there are watchers. */
const WATCHES_MAX = 100;

/** What the receiving node and the leader add to a command. */
export type Stamps = Partial<LeaderStamps> & {
  readonly principal?: Principal;
  readonly slicing?: Slicing;
};

/** What a read saw. */
export interface ReadReply {
  readonly record: KeyRecord | undefined;
  readonly revision: number;
}

/** The machine, as its process sees it. */
export interface RaftHost extends EventHost {
  readonly key: MemberKey;
  readonly label: number;
  readonly disk: SimulatedDisk;
  /** Ends the process at once. */
  crash(): void;
}

export class RaftProcess implements ObservedNode, WatchableNode {
  readonly key: MemberKey;
  readonly label: number;
  readonly startCounter: number;
  readonly log: LogView;
  readonly driver: RaftDriver;
  readonly state: StateStore;
  readonly #watches: WatchHub;
  readonly machine: RaftHost;
  status: ObservedStatus;
  isPaused = false;
  readonly takesAnnouncements: boolean;
  /** Each turn that ends with history written ahead counts this down. At 0, the process applies nothing. */
  piecesUntilHold: number = Infinity;
  /** Appends with entries to this member are lost, while the messages around them arrive. */
  losesEntriesTo: MemberKey | undefined;
  readonly #world: RaftWorld;
  readonly #session: DiskSession;
  readonly #loop: EventLoop;
  /** In odd seeds, the driver gets only the ticks that it asks for (R46). */
  readonly #mayRest: boolean;
  #nextTick: { readonly dueMs: number; readonly cancel: () => void } | undefined;
  #failed = false;
  #outgoing: Message[] = [];

  constructor(world: RaftWorld, machine: RaftHost, session: DiskSession, startCounter: number) {
    this.#world = world;
    this.#session = session;
    this.#mayRest = world.options.seed % 2 === 1;
    this.machine = machine;
    this.#loop = new EventLoop(world, machine, {
      failed: (thrown) => this.#blame(thrown),
      settled: () => this.#settle(),
    });
    this.key = machine.key;
    this.label = machine.label;
    this.startCounter = startCounter;
    const build = new Dice(world.options.seed, `build ${this.key} ${startCounter}`);
    this.takesAnnouncements = build.chance(world.options.announcingShare);
    this.log = session.live.log;
    const store = createStateStore(session);
    const hasShortcuts = new Dice(world.options.seed, `store ${this.label}`).chance(0.5);
    this.state = hasShortcuts ? withShortcuts(store) : store;
    this.#watches = new WatchHub({
      state: this.state,
      nowMs: () => machine.clock.monotonicMs(),
      turn: (work) => this.#loop.defer(work),
      after: (delayMs, run) => void this.#loop.after(delayMs, run),
      watchesMax: WATCHES_MAX,
    });
    this.driver = this.#createDriver();
    this.status = observedStatus(this.driver.view());
  }

  get isAlive(): boolean {
    return !this.#loop.isOver;
  }

  /** The state after all applied entries. */
  get stateImage(): StateImage {
    return this.#session.live.state;
  }

  run(): void {
    this.#world.suite.started(this, this.machine.disk.forgot);
    this.#world.inspector.replaced(this, this.state);
    if (this.#mayRest) this.#tickBy(this.machine.clock.monotonicMs());
    else this.#loop.repeat(this.#world.options.raftDriver.tickMs, () => this.#tick());
  }

  /** Ends the process and drops its pending events. */
  end(): void {
    this.#loop.end();
    this.#outgoing = [];
  }

  /** Runs one event of this process. */
  enter(event: () => void): void {
    this.#loop.run(event);
  }

  setFullDisks(keys: readonly MemberKey[], isPaused: boolean): void {
    this.isPaused = isPaused;
    this.driver.setFullDisks({ members: new Set(keys), isPaused });
  }

  /** The replicated time. It runs faster than the simulation, so that a run lasts long enough. */
  replicatedMs(): number {
    const { options, scheduler } = this.#world;
    return Math.floor(1 + scheduler.nowMs * options.history.timeRate);
  }

  write(
    command: Command,
    session: SessionTag | undefined,
    timeoutMs: number,
    done: (outcome: ProposalOutcome) => void,
    { principal, slicing, ...limits }: Stamps = {},
  ): void {
    const nowMs = this.replicatedMs();
    const stamps = { leaderTimeMs: nowMs, elapsedMs: nowMs, ...limits };
    const bytes = encodeSliced(command, session, slicing);
    const deadlineMs = this.machine.clock.monotonicMs() + timeoutMs;
    this.driver.propose(
      wrapCommand(bytes, stamps, principal && encodePrincipal(principal)),
      deadlineMs,
      done,
    );
  }

  /**
   * A linearizable read. `look` reads the state as soon as that is allowed; `done` receives what it
   * returned, or undefined if the read failed.
   */
  read<Seen>(look: () => Seen, timeoutMs: number, done: (seen: Seen | undefined) => void): void {
    const { suite } = this.#world;
    const committedBefore = suite.committed.lastIndex;
    this.driver.read(this.machine.clock.monotonicMs() + timeoutMs, (outcome) => {
      if (outcome.kind === "ready") {
        const appliedIndex = readAppliedPosition(this.state).index;
        suite.readAnswered(this, { index: outcome.index, committedBefore, appliedIndex });
      }
      done(outcome.kind === "ready" ? look() : undefined);
    });
  }

  localRead(key: Uint8Array): ReadReply {
    return { record: getRecord(this.state, key), revision: currentRevision(this.state) };
  }

  /** Below state level 3, there is no history to watch. */
  latestRevision(): number | undefined {
    return readStateLevel(this.state) < STATE_LEVEL.history
      ? undefined
      : currentRevision(this.state);
  }

  watch(request: WatchRequest, sink: WatchSink): KeyWatch {
    return this.#watches.open(request, sink);
  }

  #createDriver(): RaftDriver {
    const { options, cluster } = this.#world;
    // In most seeds, each key of an entry takes a turn, as thousands do on a real node.
    const machine = new KvStateMachine(
      this.state,
      options.seed % 4 !== 0 ? { turnWorkBytes: 1 } : {},
    );
    return new RaftDriver({
      self: this.key,
      cluster,
      startCounter: this.startCounter,
      raftConfig: resolveRaftConfig(options.raft),
      driverConfig: resolveRaftDriverConfig(options.raftDriver),
      logStore: this.#createLogStore(),
      stateMachine: observeStateMachine(machine, this, this.#world),
      transport: {
        send: (message) => this.#send(message),
        takesAnnouncements: (key) =>
          this.takesAnnouncements && this.#world.machineOf(key)?.node?.takesAnnouncements === true,
        sendSnapshot: (header, source, done) => {
          new SnapshotStream(this.#world, this, { header, source, done }).open();
        },
      },
      rng: new Dice(options.seed, `node ${this.key} ${this.startCounter}`),
      schedule: (turn) => this.#loop.defer(turn),
      scheduleAfter: (delayMs, turn) => void this.#loop.after(delayMs, turn),
      tickBy: this.#mayRest ? (dueMs) => this.#tickBy(dueMs) : undefined,
      nowMs: () => this.machine.clock.monotonicMs(),
      observer: {
        poisoned: (error) => this.#blame(error),
        applied: () => this.#watches.changed(),
      },
    });
  }

  #createLogStore(): ReturnType<typeof createLogStore> {
    const { suite, counters } = this.#world;
    const session = this.#session;
    return createLogStore(session, {
      enter: (event) => this.enter(event),
      writing: (batch) => {
        if (batch.install !== undefined) counters.add("snapshot install");
        suite.writing(this, batch);
        this.#traceBatch(batch.entries.length, batch.install?.meta.index ?? 0);
      },
      compacting: (index) => {
        counters.add("compaction");
        suite.compacting(this, index, readAppliedPosition(session.durable.state).index);
      },
    });
  }

  #tickBy(dueMs: number): void {
    if (this.#nextTick !== undefined && this.#nextTick.dueMs <= dueMs) return;
    this.#nextTick?.cancel();
    const delayMs = Math.max(1, dueMs - this.machine.clock.monotonicMs());
    this.#nextTick = { dueMs, cancel: this.#loop.interval(delayMs, () => this.#tick()) };
  }

  #tick(): void {
    this.#nextTick?.cancel();
    this.#nextTick = undefined;
    this.driver.tick();
    const { messagesRefused } = this.driver.counts();
    if (messagesRefused === 0) return;
    const message = `node ${this.label} refused ${messagesRefused} messages of honest peers`;
    this.#world.suite.report("R29: Honest Peers Are Heard", message);
  }

  #send(message: Message): void {
    this.#world.suite.sent(this, message);
    if (hasNoEntries(message) || message.to !== this.losesEntriesTo) this.#outgoing.push(message);
  }

  /** Ends an event: the checkers see what it changed, and its messages are sent. */
  #settle(): void {
    const before = this.status;
    const after = observedStatus(this.driver.view());
    this.status = after;
    this.#world.suite.stepped(this, before, after);
    traceStatus(this.#world, this.label, before, after);
    if (this.#outgoing.length > 0) this.#flush();
    if (this.#failed) this.machine.crash();
  }

  /** Sends all messages for the same peer together. */
  #flush(): void {
    const messages = this.#outgoing;
    this.#outgoing = [];
    const { network, trace, cluster, options } = this.#world;
    for (const [to, all] of framesByPeer(messages)) {
      const target = this.#world.machineOf(to);
      if (target === undefined) continue;
      const frame = network.isThrottled(target.label) ? all.filter(hasNoEntries) : all;
      if (frame.length === 0) continue;
      if (trace.readable) trace.print("send", this.label, `to ${target.label}: ${describe(frame)}`);
      const header = { cluster, from: this.key, to };
      // Encodes the messages, as real processes do, or passes them on as objects, which is faster.
      const bytes = options.encodesMessages ? encodeMessages(header, frame) : undefined;
      network.send(this.label, target.label, () => {
        this.#deliver(target, to, bytes === undefined ? frame : decodeFrame(bytes, header));
      });
    }
  }

  #deliver(target: RaftPeer, to: MemberKey, frame: readonly Message[]): void {
    const node = target.node;
    // The handshake of a connection proves the key, so a frame for another key is never delivered.
    if (node === undefined || node.key !== to) return;
    // A connection ends with its process, so no older build gets what was meant for a newer one.
    if (!node.takesAnnouncements && frame.some(needsAnnouncements)) return;
    const { trace } = this.#world;
    const text = trace.readable ? `from ${this.label}: ${describe(frame)}` : undefined;
    trace.record("deliver", target.label, this.label, frame.length, text);
    node.enter(() => {
      this.#world.suite.received(node, frame);
      node.driver.receive(frame);
    });
  }

  #traceBatch(entries: number, installed: number): void {
    const { trace } = this.#world;
    const at = this.log.lastIndex;
    const text = trace.readable
      ? `${entries} entries at ${at}${installed > 0 ? `, snapshot at ${installed}` : ""}`
      : undefined;
    trace.record("write", this.label, at * 64 + entries, installed, text);
  }

  #blame(thrown: unknown): void {
    this.#failed = true;
    const message = thrown instanceof Error ? thrown.message : String(thrown);
    if (message === DISK_FAILURE) return;
    const name = thrown instanceof Error ? thrown.name : "Error";
    this.#world.suite.report(
      name === "InvariantViolation" ? "Invariant of the core" : "No Exception",
      `node ${this.label}: ${message}`,
    );
    if (thrown instanceof Error) this.#world.trace.print("fault", this.label, thrown.stack ?? "");
  }
}

function describe(frame: readonly Message[]): string {
  return frame.map(describeMessage).join(", ");
}

function describeMessage(message: Message): string {
  const facts = Object.entries(message).flatMap(([name, value]) => {
    if (name === "kind" || name === "from" || name === "to") return [];
    if (name === "entries") return [`entries ${(value as readonly unknown[]).length}`];
    if (name === "context")
      return [`context ${message.kind.includes("read") ? JSON.stringify(value) : ""}`];
    return [`${name} ${String(value)}`];
  });
  return `${message.kind} (${facts.join(", ")})`;
}
