/** Each checker of deletions in slices is shown steps, or answers, that break its property. */
import assert from "node:assert/strict";
import { test } from "node:test";
import {
  type Command,
  encodeSliced,
  eventsKey,
  type LeaderStamps,
  STATE_LEVEL,
  wrapCommand,
} from "@caucus/kv";
import type { Report } from "../src/kernel/violation.ts";
import { WholeDeletions } from "../src/nodes/checkers/whole-deletions.ts";
import { deferralsJustified } from "../src/raft/checkers/deferrals-justified.ts";
import { likeAtOnce } from "../src/raft/checkers/like-at-once.ts";
import { keyBytes } from "../src/raft/client-wire.ts";
import { ReferenceState } from "../src/raft/reference-state.ts";
import type { SlicedStep } from "../src/raft/slices/sliced-state.ts";

const LEVEL = { level: STATE_LEVEL.slicedDeletions, members: ["a"] };
const put = (key: string): Command => ({ kind: "put", key: keyBytes(key), value: keyBytes(key) });
const DELETION: Command = { kind: "delete-range", from: keyBytes("a"), to: keyBytes("b") };
const SLICE: Command = { kind: "continue-deletion", keysMax: 1 };

/** Entry 5 begins the deletion of revision 4, entry 6 is deferred, and entry 9 ends it. */
const COMMANDS: readonly Command[] = [
  { kind: "report-state-level", ...LEVEL },
  { kind: "raise-state-level", ...LEVEL },
  ...[put("a1"), put("a2"), DELETION, put("a2"), put("b"), SLICE, SLICE],
];

function applyAll(reference: ReferenceState): void {
  for (const command of COMMANDS) {
    const slicing = command === DELETION ? { keysMax: 1, countedBytes: undefined } : undefined;
    const data = wrapCommand(encodeSliced(command, undefined, slicing), {});
    reference.apply({ index: reference.index + 1, term: 1, kind: "command", data });
  }
}

/** What a checker reports if the step of one entry is distorted. */
function objections(
  make: (report: Report) => (step: SlicedStep) => void,
  index: number,
  distort: (step: SlicedStep) => SlicedStep,
): string {
  const reports: string[] = [];
  const check = make((message) => reports.push(message));
  const reference = new ReferenceState();
  reference.observe((step) => check(step.index === index ? distort(step) : step));
  applyAll(reference);
  return reports.join("\n");
}

test("K190: the reference deletes at once, and passes over a deferred command", () => {
  const reference = new ReferenceState();
  applyAll(reference);
  const keysAt = (revision: number): string =>
    `${[...(reference.recordsAt(revision)?.keys() ?? [])]}`;
  assert.deepEqual([3, 4, 5].map(keysAt), ["a1,a2", "", "b"]);
  const open = [4, 5, 8, 9].map((index) => reference.deletionAt(index)?.revision);
  assert.deepEqual(open, [undefined, 4, 4, undefined]);
});

test("K190 Like At Once: another answer, a key that is left, and a lost event", () => {
  assert.equal(
    objections(likeAtOnce, 0, (step) => step),
    "",
  );
  const result = { kind: "done", revision: 4, count: 1, previous: undefined } as const;
  const answered = (step: SlicedStep): SlicedStep => ({
    ...step,
    atOnce: { ...step.atOnce, result },
  });
  assert.match(objections(likeAtOnce, 7, answered), /^put at entry 7 gave .*revision: 5/);
  assert.match(objections(likeAtOnce, 5, answered), /at entry 9 gave .*count: 2.* not .*count: 1/);
  const changed = (key: Uint8Array, value: Uint8Array | undefined): string =>
    objections(likeAtOnce, 9, (step) => {
      const state = step.sliced.state.clone();
      state.write([{ key, value }]);
      return { ...step, sliced: { ...step.sliced, state } };
    });
  assert.match(changed(keyBytes("da2"), keyBytes("left")), /the state has \["da2","left"\]/);
  assert.match(changed(eventsKey(4, 2), undefined), /not the event 4 .* a2 /);
});

test("K191, K195 Deferrals Justified: a bystander waits, and a small or uncounted range is sliced", () => {
  const changed = (index: number, changes: Partial<SlicedStep>): string =>
    objections(deferralsJustified, index, (step) => ({ ...step, ...changes }));
  assert.equal(changed(0, {}), "");
  assert.match(changed(6, { command: put("b") }), /is deferred, but independent of revision 4/);
  assert.match(changed(6, { before: undefined }), /keys that no deletion has to pass/);
  assert.match(changed(5, { slicing: { keysMax: 2, countedBytes: undefined } }), /but small/);
  const stamps: LeaderStamps = { leaderTimeMs: 0, elapsedMs: 0, dateMs: 0, copyingBytesMax: 9 };
  assert.match(changed(5, { stamps }), /with a count of undefined bytes, and 9 left/);
});

test("N350, N351 Whole Deletions: half a deletion, an old read, a wrong count and a wrong outcome", () => {
  const reports: string[] = [];
  const reference = new ReferenceState();
  const checker = new WholeDeletions((message) => reports.push(message), reference);
  checker.sent(DELETION);
  applyAll(reference);
  const read = (found: string, revision: number): void =>
    checker.read("a list", { found, revision, wanted: (records) => `${[...records.keys()]}` }, 4);
  const count = (keys: number): void => {
    const result = { kind: "done", revision: 4, count: keys, previous: undefined } as const;
    checker.written(DELETION, { index: 5, term: 1, result });
  };
  read("", 4);
  count(2);
  assert.equal(reports.length, 0);
  read("a2", 4);
  read("a1,a2", 3);
  count(1);
  checker.notApplied(DELETION);
  assert.match(
    reports.join("\n"),
    /^.*saw \[a2\].*\n.*3 after 4\n.*count: 1.*\n.*not to be applied$/,
  );
});
