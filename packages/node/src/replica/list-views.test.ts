import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { type Command, encodeEnvelope, KNOWN_STATE_LEVEL, type StateSnapshot } from "@caucus/kv";
import { EMPTY_CONFIGURATION } from "@caucus/raft";
import { openMemoryStorage } from "@caucus/storage";
import { testContext } from "../../test/test-context.ts";
import type { ListView } from "../api/key-values.ts";
import { KvStateMachine } from "./kv-state-machine.ts";
import { ListViews } from "./list-views.ts";
import { readList } from "./state-reads.ts";

const ALL = { from: new Uint8Array(0), to: undefined };

/** A state whose one key has the value of its revision. */
class Harness {
  nowMs = 0;
  /** If set, the next snapshot is this older one. */
  lagging: StateSnapshot | undefined;
  readonly snapshots = new Set<StateSnapshot>();
  readonly state = openMemoryStorage({ label: 1 }).stateStore;
  readonly views: ListViews;
  readonly #machine: KvStateMachine;

  constructor() {
    const clock = { monotonicMs: () => this.nowMs, wallMs: () => 0 };
    this.views = new ListViews(testContext({ clock, sleep: () => nextTurn() }), this.state);
    this.#machine = new KvStateMachine(this.state, { mayWrite: (to) => this.views.preserve(to) });
    const take = this.state.snapshot.bind(this.state);
    this.state.snapshot = () => {
      const snapshot = this.lagging ?? take();
      this.lagging = undefined;
      snapshot.close = () => void this.snapshots.delete(snapshot);
      this.snapshots.add(snapshot);
      return snapshot;
    };
    for (const kind of ["report-state-level", "raise-state-level"] as const) {
      this.apply({ kind, level: KNOWN_STATE_LEVEL, members: ["a"] });
    }
  }

  /** Returns whether the commands were applied, as one batch. */
  apply(...commands: readonly Command[]): boolean {
    const batch = commands.map((command, place) => {
      const index = this.#machine.appliedIndex + 1 + place;
      const data = encodeEnvelope({ command, session: undefined });
      const meta = { index, term: 1, configuration: EMPTY_CONFIGURATION, configurationIndex: 0 };
      return { entry: { kind: "command", index, term: 1, data } as const, meta };
    });
    return this.#machine.apply(batch).length > 0;
  }

  /** Writes revision `revision`, and returns a view that has read it. */
  viewOf(revision: number): ListView {
    this.apply(put(revision));
    const view = this.views.open();
    assert.equal(this.read(view, undefined), revision);
    return view;
  }

  compact(revision: number): boolean {
    return this.apply(put(revision), { kind: "compact", revision }, { kind: "sweep-history" });
  }

  read(view: ListView, revision: number | undefined): number | undefined {
    return readList(this.state, ALL, 1, { view, revision }).entries[0]?.record.value[0];
  }
}

function put(value: number): Command {
  return { kind: "put", key: Uint8Array.of(1), value: Uint8Array.of(value) };
}

test("N158: the views that a compaction passes share one snapshot, and others need none", () => {
  const node = new Harness();
  const [first, second] = [node.viewOf(2), node.viewOf(3)];
  node.apply({ kind: "compact", revision: 2 });
  assert.equal(node.snapshots.size, 0);
  assert.ok(node.compact(4));
  assert.deepEqual([node.read(first, 2), node.read(second, 3), node.snapshots.size], [2, 3, 1]);
  first.close();
  assert.equal(node.read(second, 3), 3);
  second.close();
  assert.equal(node.snapshots.size, 0);
});

test("N158: a compaction waits until a snapshot has the revision of a view", () => {
  const node = new Harness();
  const older = node.state.snapshot();
  const view = node.viewOf(2);
  node.lagging = older;
  assert.deepEqual([node.compact(3), node.snapshots.size], [false, 0]);
  assert.ok(node.compact(3));
  assert.equal(node.read(view, 2), 2);
  view.close();
});

test("N158: a view of a revision that this node does not have holds up nothing", () => {
  const node = new Harness();
  node.compact(2);
  for (const revision of [1, 9]) assert.throws(() => node.read(node.views.open(), revision));
  assert.deepEqual([node.compact(3), node.snapshots.size], [true, 0]);
});

test("N143: a reader may take any time before a compaction, and 60 s for a page after it", async () => {
  const node = new Harness();
  const view = node.viewOf(2);
  node.nowMs += 10_000_000;
  node.compact(3);
  assert.equal(node.read(view, 2), 2);
  node.nowMs += 61_000;
  await nextTurn();
  assert.throws(() => node.read(view, 2), /revision 2 was compacted.*nothing was read for 60 s/);
  assert.equal(node.snapshots.size, 0);
});
