/**
 * A client that watches keys. Its connection breaks now and then, or with the node. It then goes on
 * at any other node, from the revision after the last one that it has been told completely.
 */
import type {
  KeyWatch,
  RevisionMessage,
  SinkState,
  Taken,
  WatchEnd,
  WatchMessage,
  WatchRequest,
  WatchSink,
} from "@caucus/node";
import type { Counters } from "../kernel/counters.ts";
import type { Dice } from "../kernel/dice.ts";
import type { Network } from "../kernel/network.ts";
import type { Scheduler } from "../kernel/scheduler.ts";
import type { WatchChecker, WatchedRange } from "./checkers/client-checker.ts";
import { keyBytes } from "./client-wire.ts";

/** A process through which keys can be watched. */
export interface WatchableNode {
  /** Runs one event of the process. */
  enter(event: () => void): void;
  /** The latest revision of its state; undefined while keys can't be watched. */
  latestRevision(): number | undefined;
  /** Returns undefined if the node serves nothing any more. */
  watch(request: WatchRequest, sink: WatchSink): KeyWatch | undefined;
}

export interface WatcherParts {
  readonly name: string;
  readonly world: {
    readonly scheduler: Scheduler;
    readonly network: Pick<Network, "delayMs">;
    readonly counters: Pick<
      Counters<"watch told" | "watch resumed" | "watch compacted" | "open deletion meets a watch">,
      "add"
    >;
  };
  readonly dice: Dice;
  readonly checkers: WatchChecker;
  readonly range: WatchedRange;
  /** Mean duration of a connection. */
  readonly connectionMs: number;
  /** Mean time between two requests for a mark. */
  readonly markMs: number;
  /** Mean time that the client needs when it can't take more. */
  readonly pauseMs: number;
  /** Any running node of the cluster. */
  readonly anyNode: () => WatchableNode | undefined;
}

/** Shares of the messages after which, or instead of which, the client needs a moment. */
const FULL_RATE = 0.05;
const DECLINED_RATE = 0.05;
/** Share of the connections that have a second watch. */
const TWIN_RATE = 0.5;

interface Connection {
  readonly node: WatchableNode;
  watch: KeyWatch | undefined;
  /** A quick watch of the same keys, which leaves what it has read in the node's cache. */
  twin?: KeyWatch | undefined;
  /** When the last message arrives: they don't overtake each other. */
  arrivalMs: number;
}

export class Watcher {
  readonly #parts: WatcherParts;
  /** The first revision that it wants; undefined until it has begun. */
  #next: number | undefined;
  #connection: Connection | undefined;

  constructor(parts: WatcherParts) {
    this.#parts = parts;
  }

  /** Whether it has yet to learn what happened up to `revision`. */
  isBehind(revision: number): boolean {
    return this.#next !== undefined && this.#next <= revision;
  }

  run(): void {
    const { connectionMs, dice, world } = this.#parts;
    const { network, scheduler } = world;
    scheduler.after(network.delayMs(), () => this.#connect());
    // It waits this long even if its node has ended, which must not outlast healing.
    const lastsMs = Math.min(dice.exponential(connectionMs), 3 * connectionMs);
    scheduler.after(lastsMs, () => {
      this.#disconnect();
      this.run();
    });
  }

  #connect(): void {
    const { anyNode, checkers, dice, name, range, world } = this.#parts;
    const node = anyNode();
    node?.enter(() => {
      const latest = node.latestRevision();
      if (latest === undefined) return;
      const connection: Connection = { node, watch: undefined, arrivalMs: 0 };
      this.#connection = connection;
      if (this.#next === undefined) {
        this.#next = latest + 1;
        checkers.watchBegun(name, range, this.#next);
      } else {
        world.counters.add("watch resumed");
        checkers.watchResumed(name);
      }
      const request = {
        range: { from: keyBytes(range.from), to: keyBytes(range.to) },
        revision: this.#next,
        previous: true,
      };
      if (dice.chance(TWIN_RATE)) {
        const twin = { ...request, previous: dice.chance(0.5) };
        connection.twin = node.watch(twin, { tell: () => "ready", end: () => {} });
      }
      connection.watch = node.watch(request, {
        tell: (message) => this.#take(connection, message),
        tellJoined: (messages) => this.#takeJoined(connection, messages),
        end: (reason) => this.#travel(connection, () => this.#ended(reason)),
      });
      this.#askForMarks(connection);
    });
  }

  #askForMarks(connection: Connection): void {
    if (this.#connection !== connection) return;
    const { dice, markMs, world } = this.#parts;
    connection.node.enter(() => {
      if (connection.watch?.awaitsDeletion()) world.counters.add("open deletion meets a watch");
      connection.watch?.mark();
    });
    world.scheduler.after(dice.exponential(markMs), () => this.#askForMarks(connection));
  }

  #disconnect(): void {
    const { node, twin, watch } = this.#connection ?? {};
    this.#connection = undefined;
    node?.enter(() => {
      watch?.close();
      twin?.close();
    });
  }

  /** The node has a message, which the client may not be able to take now. */
  #take(connection: Connection, message: WatchMessage): SinkState {
    const { dice, pauseMs, world } = this.#parts;
    const isDeclined = dice.chance(DECLINED_RATE);
    if (!isDeclined) this.#travel(connection, () => this.#told(message));
    if (!isDeclined && !dice.chance(FULL_RATE)) return "ready";
    world.scheduler.after(dice.exponential(pauseMs), () => {
      connection.node.enter(() => connection.watch?.resume());
    });
    return isDeclined ? "declined" : "full";
  }

  /** It takes the first few, as a client does whose node is short of memory. */
  #takeJoined(connection: Connection, messages: readonly RevisionMessage[]): Taken {
    const wanted = this.#parts.dice.pick([1, 2, messages.length, messages.length]);
    for (const [at, message] of messages.slice(0, wanted).entries()) {
      const state = this.#take(connection, message);
      if (state !== "ready") return { count: state === "full" ? at + 1 : at, state };
    }
    return { count: wanted, state: "ready" };
  }

  /** Runs `arrive` after a network delay, unless the client has given up the connection. */
  #travel(connection: Connection, arrive: () => void): void {
    const { network, scheduler } = this.#parts.world;
    connection.arrivalMs = Math.max(connection.arrivalMs, scheduler.nowMs + network.delayMs());
    scheduler.after(connection.arrivalMs - scheduler.nowMs, () => {
      if (this.#connection === connection) arrive();
    });
  }

  #told(message: WatchMessage): void {
    const { checkers, name, world } = this.#parts;
    checkers.watched(name, message);
    if (message.kind === "waiting") return;
    if (message.kind === "events") world.counters.add("watch told");
    if (message.kind === "mark" || message.isLast) this.#next = message.revision + 1;
  }

  #ended(reason: WatchEnd): void {
    const { checkers, name, world } = this.#parts;
    checkers.watchEnded(name, reason);
    if (reason.kind === "failed") return;
    world.counters.add("watch compacted");
    // The events of the oldest revision are complete.
    this.#next = reason.oldest;
    this.#disconnect();
    this.#connect();
  }
}
