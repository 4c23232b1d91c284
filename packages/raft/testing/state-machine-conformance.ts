/**
 * Conformance tests for what Raft relies on in a StateMachine: call `testStateMachine` in
 * a test file of the implementation. The test names carry the invariants of
 * docs/spec/raft.md that they check.
 */
import assert from "node:assert/strict";
import { afterEach, beforeEach, describe, it } from "node:test";
import { eventually } from "@caucus/base/testing";
import {
  type AppliedEntry,
  type Configuration,
  EMPTY_CONFIGURATION,
  type SnapshotInstall,
  type SnapshotMeta,
  type StateMachine,
} from "@caucus/raft";
import { encodeConfiguration } from "@caucus/raft/internal";

/** An empty state machine, and the operations that the suite needs but the port does not offer. */
export interface StateMachineHarness {
  readonly machine: StateMachine;
  /** Returns a command that changes the state, a different one for each number. */
  command(number: number): Uint8Array;
  /** Returns the current state, to be compared by value. */
  state(): unknown;
  /**
   * Writes to the log. Needed only if the effects of commands become durable together with the log.
   */
  writeLog?(): Promise<void>;
  /**
   * Does what the log store does with a received state before `installed` is called. Omit
   * if there is nothing to do.
   */
  install?(install: SnapshotInstall): Promise<void>;
  close?(): Promise<void>;
}

const KEY = "a".repeat(32);
const MEMBER = { key: KEY, label: 1, rpcAddress: "127.0.0.1:1", apiAddress: "127.0.0.1:2" };
const CONFIGURATION: Configuration = { ...EMPTY_CONFIGURATION, voters: [KEY], members: [MEMBER] };

function metaAt(index: number): SnapshotMeta {
  return { index, term: 1, configuration: CONFIGURATION, configurationIndex: 1 };
}

/**
 * Creates the entries `from` to `to`. Entry 1 is a configuration, entry 2 is empty, and
 * the others are commands.
 */
function entries(harness: StateMachineHarness, from: number, to: number): AppliedEntry[] {
  return Array.from({ length: to - from + 1 }, (_, place) => {
    const index = from + place;
    const meta = metaAt(index);
    if (index === 1) {
      const data = encodeConfiguration(CONFIGURATION);
      return { entry: { index, term: 1, kind: "configuration", data }, meta };
    }
    if (index === 2) {
      return { entry: { index, term: 1, kind: "empty", data: new Uint8Array(0) }, meta };
    }
    return { entry: { index, term: 1, kind: "command", data: harness.command(index) }, meta };
  });
}

export function testStateMachine(
  name: string,
  start: () => StateMachineHarness | Promise<StateMachineHarness>,
): void {
  describe(`${name} as StateMachine`, () => {
    let one: StateMachineHarness;
    let other: StateMachineHarness;
    beforeEach(async () => {
      one = await start();
      other = await start();
    });
    afterEach(async () => {
      await one.close?.();
      await other.close?.();
    });

    it("begins before the first entry, and reads its own commands", () => {
      assert.equal(one.machine.opened.index, 0);
      assert.equal(one.machine.canRead(one.command(3)), true);
    });

    it("answers each entry, and every member in the same way, however they come", () => {
      const together = applyAll(one.machine, entries(one, 1, 6));
      const apart = entries(other, 1, 6).flatMap((entry) => other.machine.apply([entry]));
      assert.deepEqual(together, apart);
      assert.deepEqual(together.slice(0, 2), [undefined, undefined]);
      assert.ok(together.slice(2).every((result) => result !== undefined));
      assert.deepEqual(one.state(), other.state());
    });

    it("says which entries are on disk, and never one that was not applied", async () => {
      applyAll(one.machine, entries(one, 1, 6));
      await one.writeLog?.();
      await eventually("all are durable", () => {
        assert.ok(one.machine.durableIndex() <= 6);
        return one.machine.durableIndex() === 6;
      });
    });

    it("R7: a snapshot brings another member to the same state, which goes on from there", async () => {
      applyAll(one.machine, entries(one, 1, 6));
      const install = await transfer(one.machine, other.machine, () => {
        // This entry is not part of the snapshot, which shows the state at the time of opening.
        one.machine.apply(entries(one, 7, 7));
      });
      assert.deepEqual(install.meta, metaAt(6));
      await other.install?.(install);
      other.machine.installed(install.meta);
      const next = entries(one, 7, 7);
      assert.equal(other.machine.apply(next).length, 1);
      assert.deepEqual(other.state(), one.state());
    });

    it("R7: a received state changes nothing before it is installed", async () => {
      applyAll(one.machine, entries(one, 1, 6));
      const before = other.state();
      const install = await transfer(one.machine, other.machine);
      assert.deepEqual(other.state(), before);
      install.discard();
      assert.deepEqual(other.state(), before);
    });

    it("a snapshot that ends before it is whole is refused", async () => {
      const receiver = other.machine.receiveSnapshot(metaAt(6));
      const result = await new Promise((resolve) => receiver.finish(resolve));
      assert.ok(result instanceof Error);
      receiver.abort();
    });
  });
}

/** Transfers a snapshot chunk by chunk. Calls `during` after reading the first one. */
async function transfer(
  from: StateMachine,
  to: StateMachine,
  during: () => void = () => {},
): Promise<SnapshotInstall> {
  const source = from.openSnapshot();
  const receiver = to.receiveSnapshot(source.meta);
  let chunk = source.next();
  during();
  for (; chunk !== undefined; chunk = source.next()) {
    const taken: Uint8Array = chunk;
    const error = await new Promise<Error | undefined>((done) => receiver.write(taken, done));
    assert.equal(error, undefined);
  }
  source.close();
  const result = await new Promise<SnapshotInstall | Error>((done) => receiver.finish(done));
  if (result instanceof Error) throw result;
  return result;
}

/** R42: a machine may stop early. With so few entries, it has no reason to take none. */
function applyAll(machine: StateMachine, all: readonly AppliedEntry[]): readonly unknown[] {
  const results = machine.apply(all);
  assert.ok(results.length > 0, "no entry was applied");
  const rest = all.slice(results.length);
  return rest.length === 0 ? results : [...results, ...applyAll(machine, rest)];
}
