/**
 * Clients that watch the keys of a cluster of whole nodes, through one node after another. Now and
 * then, the history is compacted under them.
 */
import { CaucusError } from "@caucus/base";
import { currentRevision, readCounters, readStateLevel, STATE_LEVEL } from "@caucus/kv";
import type { KeyWatch, WatchMessage, WatchRequest, WatchSink } from "@caucus/node";
import type { ClusterId } from "@caucus/raft";
import { Dice } from "../kernel/dice.ts";
import { watchedEvents } from "../raft/checkers/watched-events.ts";
import { SLICED_RANGES } from "../raft/slices/sliced-ranges.ts";
import { type WatchableNode, Watcher } from "../raft/watcher.ts";
import type { NodesCluster } from "./node-machine.ts";
import type { NodeProcess } from "./node-process.ts";

const WATCHERS = 2;
/** More than all keys. */
const RANGE = { from: "a", to: "z" };
/** Mean durations of connections, in ms. Only long ones show what happens to a lonely node. */
const CONNECTIONS_MS: readonly number[] = [2_000, 30_000];
const MARK_MS = 3_000;
const PAUSE_MS = 100;
const COMPACTION_MS = 10_000;
const TIMEOUT_MS = 1_000;
/** N79: time within which a node says that it has lost its cluster, in ms. */
const LONELY_MS_MAX = 10_000;

interface Connection {
  readonly process: NodeProcess;
  readonly openedMs: number;
  /** When the node last said that it has no news. */
  saidMs: number;
  isOpen: boolean;
}

export class WatchedClusters {
  readonly #world: NodesCluster;
  readonly #dice: Dice;
  readonly #watchers = new Map<ClusterId, readonly Watcher[]>();
  readonly #connections = new Set<Connection>();
  readonly #stayedWith = new WeakSet<NodeProcess>();
  #isOver = false;

  constructor(world: NodesCluster) {
    this.#world = world;
    this.#dice = new Dice(world.options.seed, "watched clusters");
  }

  run(): void {
    this.#world.suite.observe({
      began: (_who, cluster) => {
        if (!this.#watchers.has(cluster)) this.#begin(cluster);
      },
    });
    this.#compactLater();
  }

  /** Nothing is compacted any more. */
  end(): void {
    this.#isOver = true;
  }

  /** N75: names a cluster whose watchers do not know everything yet. */
  left(): string | undefined {
    for (const { process } of this.#world.machines) {
      const { cluster } = process?.identity ?? {};
      if (process?.status.role !== "leader" || cluster === undefined) continue;
      const latest = currentRevision(process.stateImage);
      const isBehind = this.#watchers.get(cluster)?.some((watcher) => watcher.isBehind(latest));
      if (isBehind) return `a watcher does not know revision ${latest} of its cluster yet`;
    }
    return undefined;
  }

  /** Call this now and then. N79: watches are told when their node has lost its cluster. */
  look(): void {
    const { nowMs } = this.#world.scheduler;
    for (const process of this.#running()) this.#stayWith(process);
    for (const connection of this.#connections) {
      const { openedMs, process, saidMs } = connection;
      const lonelySinceMs = Math.max(process.ledMs, openedMs, process.machine.stalledUntilMs);
      if (!process.isAlive || !connection.isOpen) this.#connections.delete(connection);
      else if (saidMs < lonelySinceMs && nowMs > lonelySinceMs + LONELY_MS_MAX) {
        const silentMs = Math.round(nowMs - lonelySinceMs);
        this.#report(
          `node ${process.label} has had no leader for ${silentMs} ms and does not say so`,
        );
      }
    }
  }

  /** The watchers move on too soon to see much of a lonely node, so each gets a watch that stays. */
  #stayWith(process: NodeProcess): void {
    const isReady =
      process.identity.cluster !== undefined &&
      readStateLevel(process.stateImage) >= STATE_LEVEL.history;
    if (!isReady || this.#stayedWith.has(process)) return;
    this.#stayedWith.add(process);
    const range = { from: Uint8Array.of(0), to: Uint8Array.of(1) };
    process.enter(() => void this.#watch(process, { range }, { tell: () => "ready", end() {} }));
  }

  #begin(cluster: ClusterId): void {
    const { options, suite } = this.#world;
    const raft = suite.raft(cluster);
    if (raft === undefined) return;
    const { reference } = raft;
    raft.observe({
      committed: (_node, { entry, first }) => {
        if (first) reference.apply(entry);
      },
    });
    const report = (message: string): void => suite.report("Watched Events", message);
    const checkers = watchedEvents(report, reference);
    const watchers = Array.from(
      { length: WATCHERS + Number(options.deletesRanges === true) },
      (_, place) => {
        const name = `watcher ${place + 1} of ${cluster.slice(0, 8)}`;
        const dice = new Dice(options.seed, name);
        return new Watcher({
          ...{ name, dice, checkers, range: place < WATCHERS ? RANGE : dice.pick(SLICED_RANGES) },
          world: this.#world,
          ...{ connectionMs: dice.pick(CONNECTIONS_MS), markMs: MARK_MS, pauseMs: PAUSE_MS },
          anyNode: () => this.#anyNode(cluster, dice),
        });
      },
    );
    this.#watchers.set(cluster, watchers);
    for (const watcher of watchers) watcher.run();
  }

  #anyNode(cluster: ClusterId, dice: Dice): WatchableNode | undefined {
    const all = this.#running().filter(({ identity }) => identity.cluster === cluster);
    // At rest, a removed member learns nothing, and two long connections to it would outlast the time limit.
    const removed = this.#isOver ? all.flatMap(({ status }) => status.configuration.removed) : [];
    const running = all.filter(({ key }) => !removed.includes(key));
    if (running.length === 0) return undefined;
    const process = dice.pick(running);
    return {
      enter: (event) => process.enter(event),
      latestRevision() {
        const state = process.stateImage;
        return readStateLevel(state) < STATE_LEVEL.history ? undefined : currentRevision(state);
      },
      watch: (request, sink) => this.#watch(process, request, sink),
    };
  }

  #watch(process: NodeProcess, request: WatchRequest, sink: WatchSink): KeyWatch | undefined {
    const { nowMs } = this.#world.scheduler;
    const connection = { process, openedMs: nowMs, saidMs: 0, isOpen: true };
    const observed: WatchSink = {
      tell: (message) => {
        this.#told(connection, message);
        return sink.tell(message);
      },
      tellJoined: (messages) => {
        for (const message of messages) this.#told(connection, message);
        return sink.tellJoined?.(messages);
      },
      end: (reason) => {
        connection.isOpen = false;
        if (reason.kind !== "failed" || !isFarewell(reason.error)) sink.end(reason);
      },
    };
    try {
      const watch = process.member.service.watch(request, observed);
      this.#connections.add(connection);
      return {
        position: watch.position,
        resume: () => watch.resume(),
        mark: () => watch.mark(),
        awaitsDeletion: () => watch.awaitsDeletion() === true,
        close() {
          connection.isOpen = false;
          watch.close();
        },
      };
    } catch (thrown) {
      if (isFarewell(thrown)) return undefined;
      throw thrown;
    }
  }

  #told(connection: Connection, { kind }: WatchMessage): void {
    const { nowMs } = this.#world.scheduler;
    const { process } = connection;
    if (kind === "waiting") {
      this.#world.counters.add("watch without news");
      connection.saidMs = nowMs;
    }
    const silentMs = nowMs - Math.max(process.ledMs, process.machine.stalledUntilMs);
    if (kind !== "mark" || silentMs <= LONELY_MS_MAX) return;
    const silence = `has had no leader for ${Math.round(silentMs)} ms`;
    this.#report(`node ${process.label} gives a mark, but ${silence}`);
  }

  #report(message: string): void {
    this.#world.suite.report("N79: Lonely Nodes Say So", message);
  }

  #compactLater(): void {
    this.#world.scheduler.after(this.#dice.exponential(COMPACTION_MS), () => {
      if (this.#isOver) return;
      const running = this.#running();
      if (running.length > 0) this.#compact(this.#dice.pick(running));
      this.#compactLater();
    });
  }

  #compact(process: NodeProcess): void {
    const { level, revision } = readCounters(process.stateImage);
    if (level < STATE_LEVEL.history) return;
    const options = { timeoutMs: TIMEOUT_MS };
    process.enter(() => {
      process.write({ kind: "compact", revision }, options).then(
        () => this.#world.counters.add("history compacted"),
        () => {},
      );
    });
  }

  #running(): readonly NodeProcess[] {
    return this.#world.machines.flatMap(({ process }) => process ?? []);
  }
}

/** Whether this is the error of a node that serves nothing any more. */
function isFarewell(thrown: unknown): boolean {
  return thrown instanceof CaucusError && ["unavailable", "poisoned"].includes(thrown.code);
}
