/**
 * Random commands, compactions, snapshots and clients against a simple model. Everything runs in one
 * call, in an order that the test chooses.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { type Command, readCounters, type StateReader, THRESHOLDS } from "@caucus/kv";
import * as fc from "fast-check";
import type { SinkState, WatchEvent, WatchMessage, WatchRequest } from "../src/api/key-watch.ts";
import { WatchHub } from "../src/watch/watch-hub.ts";
import { MemoryKeyValues } from "../testing/index.ts";

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);
const text = (key: Uint8Array): string => new TextDecoder().decode(key);

/** An event as text: what happened, the value, and what it replaced. */
interface ModelEvent {
  readonly revision: number;
  readonly key: string;
  readonly isPut: boolean;
  readonly value: string;
  readonly previous: string;
}

/** What the keys were and are, by the simplest means. */
class Model {
  readonly keys = new Map<string, string>();
  readonly events: ModelEvent[] = [];
  revision = 1;

  /** Runs puts and deletes as one command; an undefined value deletes. */
  change(changes: readonly (readonly [string, string | undefined])[]): void {
    const before = new Map(this.keys);
    // In the order in which they were first touched. To delete a key that is missing does nothing.
    const touched = new Set<string>();
    for (const [key, value] of changes) {
      if (value !== undefined || this.keys.has(key)) touched.add(key);
      if (value === undefined) this.keys.delete(key);
      else this.keys.set(key, value);
    }
    const changed = [...touched].filter((key) => before.has(key) || this.keys.has(key));
    if (changed.length === 0) return;
    this.revision += 1;
    for (const key of changed) {
      const value = this.keys.get(key);
      this.events.push({
        revision: this.revision,
        key,
        isPut: value !== undefined,
        value: value ?? "",
        previous: before.get(key) ?? "",
      });
    }
  }
}

type Action =
  | {
      readonly kind: "change";
      readonly changes: readonly (readonly [string, string | undefined])[];
    }
  | { readonly kind: "delete-all"; readonly prefix: string }
  | { readonly kind: "compact"; readonly back: number }
  /** The node applies some more commands; with `jump`, it installs a snapshot instead. */
  | { readonly kind: "apply"; readonly count: number; readonly jump: boolean }
  | { readonly kind: "watch"; readonly from: string; readonly to: string; readonly start: number }
  | { readonly kind: "turn" }
  | { readonly kind: "resume" | "mark" | "leave"; readonly which: number };

const key = fc.constantFrom("a", "ab", "b", "ba", "c", "d");
const value = fc.option(fc.constantFrom("1", "2", "3"), { nil: undefined, freq: 2 });
const which = fc.nat(9);
const action: fc.Arbitrary<Action> = fc.oneof(
  {
    weight: 6,
    arbitrary: record("change", { changes: fc.array(fc.tuple(key, value), { maxLength: 3 }) }),
  },
  { weight: 1, arbitrary: record("delete-all", { prefix: fc.constantFrom("", "a", "b") }) },
  { weight: 1, arbitrary: record("compact", { back: fc.nat(30) }) },
  { weight: 3, arbitrary: record("apply", { count: fc.nat(40), jump: fc.boolean() }) },
  {
    weight: 3,
    arbitrary: record("watch", {
      from: fc.constantFrom("", "a", "ab", "b"),
      to: fc.constantFrom("key", "prefix", "end", "bb"),
      start: fc.integer({ min: -40, max: 8 }),
    }),
  },
  { weight: 4, arbitrary: record("turn", {}) },
  { weight: 3, arbitrary: record("resume", { which }) },
  { weight: 1, arbitrary: record("mark", { which }) },
  { weight: 1, arbitrary: record("leave", { which }) },
) as fc.Arbitrary<Action>;

function record(
  kind: string,
  fields: Record<string, fc.Arbitrary<unknown>>,
): fc.Arbitrary<unknown> {
  return fc.record({ kind: fc.constant(kind), ...fields });
}

/** A client, which compares everything that it gets with the model. */
class Client {
  readonly #model: Model;
  readonly #request: WatchRequest;
  readonly #moods: () => SinkState;
  readonly #oldest: () => number;
  readonly watch: ReturnType<WatchHub["open"]>;
  #position: number;
  #compacted: number | undefined;
  /** Of a revision that is not complete yet. */
  #begun: readonly WatchEvent[] = [];

  constructor(world: World, request: WatchRequest, moods: () => SinkState) {
    const { hub, model } = world;
    this.#model = model;
    this.#request = request;
    this.#moods = moods;
    this.#oldest = () => world.oldest;
    this.watch = hub.open(request, {
      tell: (message) => this.#tell(message),
      tellJoined: (messages) => {
        assert.ok(
          this.#begun.length === 0 && messages.every(({ isLast }) => isLast),
          "only whole revisions are joined",
        );
        for (const [at, message] of messages.entries()) {
          const state = this.#tell(message);
          if (state !== "ready") return { count: state === "full" ? at + 1 : at, state };
        }
        return { count: messages.length, state: "ready" };
      },
      end: (reason) => {
        assert.equal(reason.kind, "compacted");
        this.#compacted = reason.kind === "compacted" ? reason.oldest : 0;
        assert.ok(this.#position + 1 < this.#compacted, "it ends only if something is missing");
      },
    });
    this.#position = this.watch.position ?? Number.NaN;
  }

  /** Once nothing is left to do, the client has seen everything. */
  finish(latest: number): void {
    if (this.#compacted !== undefined) return;
    assert.deepEqual(this.#expected(this.#position, latest), [], "nothing is missing at the end");
  }

  #tell(message: WatchMessage): SinkState {
    assert.equal(this.#compacted, undefined, "nothing follows the end");
    const mood = this.#moods();
    if (mood === "declined" || message.kind === "waiting") return mood;
    const { revision } = message;
    assert.ok(revision >= this.#position, `${revision} after ${this.#position}`);
    const events = message.kind === "events" ? [...this.#begun, ...message.events] : [];
    if (message.kind === "events") this.#begun = message.isLast ? [] : events;
    if (message.kind === "events" && !message.isLast) return mood;
    const missed = this.#expected(this.#position, revision);
    if (message.kind === "mark") assert.deepEqual(missed, [], "a mark comes after the events");
    else {
      const told = events.map((event) => ({
        revision: event.record?.modRevision ?? revision,
        key: text(event.key),
        isPut: event.kind === "put",
        value: event.record === undefined ? "" : text(event.record.value),
        previous: event.previous === undefined ? "" : text(event.previous.value),
      }));
      // What an event at the oldest revision has replaced is not kept.
      const shown = missed.map((event, place) =>
        this.#request.previous === false ||
        (told[place]?.previous === "" && event.revision <= this.#oldest())
          ? { ...event, previous: "" }
          : event,
      );
      assert.deepEqual(told, shown, "the next revision comes, whole and in order");
    }
    this.#position = revision;
    return mood;
  }

  #expected(after: number, upTo: number): readonly ModelEvent[] {
    const { deletes = true, puts = true, range } = this.#request;
    const [from, to] = [text(range.from), range.to && text(range.to)];
    return this.#model.events.filter(
      (event) =>
        event.revision > after &&
        event.revision <= upTo &&
        (event.isPut ? puts : deletes) &&
        event.key >= from &&
        (to === undefined || event.key < to),
    );
  }
}

/** A node that applies commands later than the cluster commits them. */
class World {
  readonly model = new Model();
  readonly commands: Command[] = [];
  readonly turns: (() => void)[] = [];
  readonly clients: Client[] = [];
  #node = new MemoryKeyValues();
  #applied = 0;
  #nowMs = 0;
  #moods = 0;
  readonly #state: StateReader = {
    get: (at) => this.#node.state.get(at),
    scan: (range) => this.#node.state.scan(range),
  };
  readonly hub = new WatchHub({
    state: this.#state,
    // Every look at the clock takes a while, so that turns end early.
    nowMs: () => (this.#nowMs += 0.3),
    turn: (work) => this.turns.push(work),
    after: (_, run) => this.turns.push(run),
    watchesMax: 1_000,
  });

  /** The oldest revision that the node can read. */
  get oldest(): number {
    return readCounters(this.#state).history.compactedRevision;
  }

  run(next: Action): void {
    const { clients, commands, hub, model, turns } = this;
    switch (next.kind) {
      case "change": {
        model.change(next.changes);
        const operations = next.changes.map(([at, to]) =>
          to === undefined
            ? ({ kind: "delete", key: bytes(at) } as const)
            : ({ kind: "put", key: bytes(at), value: bytes(to) } as const),
        );
        if (operations.length > 0) commands.push({ kind: "batch", operations });
        break;
      }
      case "delete-all": {
        const keys = [...model.keys.keys()]
          .filter((each) => each.startsWith(next.prefix))
          .sort((a, b) => (a < b ? -1 : 1));
        model.change(keys.map((each) => [each, undefined]));
        const to = next.prefix === "" ? undefined : bytes(`${next.prefix}\u007f`);
        commands.push({ kind: "delete-range", from: bytes(next.prefix), to });
        break;
      }
      case "compact":
        commands.push({ kind: "compact", revision: Math.max(1, model.revision - next.back) });
        commands.push({ kind: "sweep-history" });
        break;
      case "apply":
        this.#apply(Math.min(this.#applied + next.count, commands.length), next.jump);
        break;
      case "watch":
        this.#watch(next);
        break;
      case "turn":
        turns.shift()?.();
        break;
      case "resume":
        clients[next.which]?.watch.resume();
        break;
      case "mark":
        clients[next.which]?.watch.mark();
        break;
      case "leave":
        clients[next.which]?.watch.close();
        clients.splice(next.which, 1);
        break;
      default:
        next satisfies never;
    }
    hub.beat(undefined);
  }

  finish(): void {
    this.#apply(this.commands.length, false);
    for (let rounds = 0; rounds < 10_000; rounds++) {
      for (const { watch } of this.clients) watch.resume();
      const work = this.turns.shift();
      if (work === undefined) break;
      work();
    }
    assert.equal(this.turns.length, 0, "the work ends");
    assert.equal(this.#node.revision, this.model.revision);
    for (const client of this.clients) client.finish(this.model.revision);
  }

  #apply(upTo: number, isJump: boolean): void {
    const node = isJump ? new MemoryKeyValues() : this.#node;
    for (const command of this.commands.slice(isJump ? 0 : this.#applied, upTo)) {
      try {
        node.apply(command);
      } catch {
        // A compaction to a revision that is compacted already.
      }
    }
    this.#node = node;
    this.#applied = upTo;
    this.hub.changed();
  }

  #watch({ from, start, to }: Extract<Action, { readonly kind: "watch" }>): void {
    const ends = { key: `${from}\0`, prefix: `${from}\u007f`, end: undefined, bb: "bb" };
    const end = ends[to as keyof typeof ends];
    const request: WatchRequest = {
      range: { from: bytes(from), to: end === undefined ? undefined : bytes(end) },
      revision: start === 0 ? undefined : Math.max(1, this.#node.revision + start),
      puts: start % 5 !== 1,
      deletes: start % 5 !== 2,
      previous: start % 3 !== 1,
    };
    const moods = (): SinkState => {
      const states = ["ready", "ready", "full", "ready", "declined", "ready", "full"] as const;
      return states[this.#moods++ % states.length] ?? "ready";
    };
    this.clients.push(new Client(this, request, moods));
  }
}

const limits = fc.record({
  stepEventsMax: fc.constantFrom(1, 3, 512),
  messageBytesMax: fc.constantFrom(1, 250, 10_000),
  batchBytesMax: fc.constantFrom(1, 500, 10_000),
  placesPerWatch: fc.constantFrom(1, 4, 32),
  placesMax: fc.constant(64),
  paceMsPerWatch: fc.constantFrom(0, 0.5, 5),
  cacheBytes: fc.constantFrom(1, 10_000, 1_000_000),
});

test("N75, N76, N77: every watch gets its events once, in order and whole, and no mark is early", async (t) => {
  const { nearRevisionsMax, watch } = THRESHOLDS;
  t.after(() => Object.assign(THRESHOLDS, { nearRevisionsMax, watch }));
  const actions = fc.array(action, { minLength: 20, maxLength: 200, size: "max" });
  await fc.assert(
    fc.property(actions, limits, fc.constantFrom(0, 32), (steps, drawn, near) => {
      Object.assign(THRESHOLDS, { nearRevisionsMax: near, watch: drawn });
      const world = new World();
      for (const next of steps) world.run(next);
      world.finish();
    }),
    { numRuns: 150 },
  );
});
