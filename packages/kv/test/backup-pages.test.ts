import assert from "node:assert/strict";
import { test } from "node:test";
import { encodeUtf8, latin1 } from "@caucus/base";
import * as fc from "fast-check";
import {
  backupPages,
  type Command,
  isSwept,
  openDeletion,
  type StateReader,
  type StateRecord,
} from "../src/index.ts";
import { anyCommand } from "../testing/arbitraries.ts";
import { put } from "./secured-state.ts";
import { ALL, deletion, SlicingState } from "./slicing-state.ts";

const KEYS = ["a", "b/1", "b/2", "b/3", "b/4", "c\0"];
const SESSION = "aaaaaaaa-0000-0000-0000-000000000000";

const textOf = (records: readonly StateRecord[]) =>
  records.map(({ key, value }) => [latin1(key), latin1(value)]);
const recordsOf = (state: StateReader) => [...state.scan({ ...ALL, limit: Infinity })];

function backupOf(state: StateReader) {
  const rows = recordsOf(state);
  const snapshot = {
    get: (key: Uint8Array) => state.get(key),
    scan: state.scan.bind(state),
    next: () => rows.splice(0, 7),
    close() {},
  };
  return textOf([...backupPages(snapshot)].flatMap(({ records }) => records));
}

function sweep(sliced: SlicingState) {
  while (!isSwept(sliced.state.counters.history)) sliced.send({ kind: "sweep-history" });
}

function compact(sliced: SlicingState, revision = sliced.state.counters.revision) {
  return sliced.send({ kind: "compact", revision });
}

test("K197: a backup is the state after the sweep, however far that has come", async () => {
  const anyKey = fc.constantFrom(...KEYS);
  const anyStep = fc.oneof(
    fc
      .tuple(anyKey, fc.constantFrom(1, 1_024, 1_025, 3_000))
      .map(([key, size]) => put(key, "x".repeat(size))),
    anyKey.map((key): Command => ({ kind: "delete", key: encodeUtf8(key) })),
    anyCommand.filter(({ kind }) => !/session|level/.test(kind)),
    fc.constant(deletion("b/")),
    fc.constantFrom("slice", "sweep", "many"),
    fc.nat(4),
  );
  let [unswept, open, partly] = [0, 0, 0];
  const property = fc.property(fc.array(anyStep, { minLength: 10, maxLength: 40 }), (steps) => {
    const sliced = new SlicingState(KEYS);
    const { state } = sliced;
    for (const step of steps) {
      if (typeof step === "number") compact(sliced, Math.max(1, state.counters.revision - step));
      else if (step === "slice") sliced.slice();
      else if (step === "sweep") sliced.send({ kind: "sweep-history" });
      // More than one command sweeps.
      else if (step === "many") for (let n = 0; n < 70; n++) sliced.send(put("many", `${n}`));
      else sliced.send(step);
    }
    const { history } = state.counters;
    if (!isSwept(history)) unswept++;
    if (!isSwept(history) && openDeletion(state)) open++;
    if (!isSwept(history) && history.sweptRevision > 1) partly++;
    const backup = backupOf(state);
    sweep(sliced);
    assert.deepEqual(backup, textOf(recordsOf(state)));
  });
  await fc.assert(property, { numRuns: 300 });
  assert.ok(unswept > 50 && open > 5 && partly > 5, `${unswept}, ${open}, ${partly}`);
});

test("K197: an old large value stays while its key, or an open deletion, has it", () => {
  const sliced = new SlicingState();
  const large = (name: string) => name.repeat(1_000);
  for (const key of KEYS) sliced.send(put(key, large(`leaked ${key}`)));
  for (const key of KEYS) sliced.send(put(key, large(`kept ${key}`)));
  // The end of a session changes the record of its key, which goes on using the same value.
  const session = { id: SESSION, name: "", node: "n", behavior: "release" as const, ttl: "" };
  const node = {
    name: "n",
    gossipName: "n",
    session: "s",
    owner: "",
    address: "10.0.0.1",
    meta: [],
  };
  const lock = { verb: "lock", flags: 0n, index: 0, session: SESSION } as const;
  const commands: Command[] = [
    { kind: "claim-node", definition: node, ifVersion: 0 },
    {
      kind: "create-consul-session",
      session: { ...session, lockDelayNs: 0n, nodeChecks: [], serviceChecks: [] },
      ttlMs: 20_000,
    },
    {
      kind: "consul-txn",
      operations: [{ ...lock, key: encodeUtf8("held"), value: encodeUtf8(large("kept held")) }],
    },
    { kind: "destroy-consul-session", id: SESSION },
  ];
  for (const command of commands) assert.equal(sliced.outcome(undefined, command), "ok");
  compact(sliced);
  sliced.send(deletion("b/"));
  sliced.slice();
  assert.ok(openDeletion(sliced.state));

  const backup = backupOf(sliced.state);
  assert.doesNotMatch(backup.join(), /leaked/);
  for (const key of [...KEYS, "held"]) assert.ok(backup.join().includes(large(`kept ${key}`)), key);
  sweep(sliced);
  assert.deepEqual(backup, textOf(recordsOf(sliced.state)));
});

test("K197: a backup lacks the replaced value that a session keeps for a retry", () => {
  const sliced = new SlicingState();
  sliced.send(put("k", "leaked"));
  const opened = sliced.send({ kind: "open-session" });
  assert.ok(opened.kind === "session");
  const session = { session: opened.session, sequence: 1, lowestUnanswered: 1 };
  const write = { ...put("k", "new"), lease: 0n, returnPrevious: true };
  sliced.send({ kind: "transact", conditions: [], success: [write], failure: [] }, { session });
  compact(sliced);
  sweep(sliced);
  assert.match(textOf(recordsOf(sliced.state)).join(), /leaked/);
  assert.doesNotMatch(backupOf(sliced.state).join(), /leaked/);
});
