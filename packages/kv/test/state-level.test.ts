import assert from "node:assert/strict";
import { test } from "node:test";
import { applyEnvelope } from "../src/core/apply.ts";
import { encodeCommand, encodeEnvelope } from "../src/core/command-codec.ts";
import { currentRevision } from "../src/core/keys/query.ts";
import { LEVEL_REPORTS_MAX, readLevelReports, readStateLevel } from "../src/core/level-commands.ts";
import { PendingState } from "../src/core/pending-state.ts";
import type { Command } from "../src/model/command.ts";
import type { CommandResult } from "../src/model/result.ts";
import { wrapCommand } from "../src/wire/envelope-codec.ts";
import { MapStateStore } from "./map-state-store.ts";

const STAMPS = { leaderTimeMs: 1 };

function apply(state: PendingState, command: Command): CommandResult {
  const outcome = applyEnvelope(state, encodeEnvelope({ ...STAMPS, command, session: undefined }));
  assert.ok(outcome.kind === "applied", JSON.stringify(outcome));
  return outcome.result;
}

function report(level: number, ...members: readonly string[]): Command {
  return { kind: "report-state-level", level, members };
}

function raise(level: number, ...members: readonly string[]): Command {
  return { kind: "raise-state-level", level, members };
}

test("K28: the last report of each member is kept, whatever its level", () => {
  const state = new PendingState(new MapStateStore());
  apply(state, report(2, "a", "b"));
  apply(state, report(1, "a"));
  assert.deepEqual(Object.fromEntries(readLevelReports(state)), { a: 1, b: 2 });
  const again = apply(state, report(1, "a"));
  assert.ok(again.kind === "done" && again.count === 0);
  assert.equal(currentRevision(state), 0, "it is about the cluster and not its data");
});

test("K28: so many reports are kept, and the oldest goes first", () => {
  const state = new PendingState(new MapStateStore());
  const members = Array.from({ length: LEVEL_REPORTS_MAX }, (_, place) => `m${place}`);
  apply(state, report(2, ...members));
  apply(state, report(2, "new"));
  const reports = readLevelReports(state);
  assert.equal(reports.size, LEVEL_REPORTS_MAX);
  assert.ok(reports.has("new") && reports.has("m1") && !reports.has("m0"));
});

test("K29: the level rises once every member has reported it, and never falls", () => {
  const state = new PendingState(new MapStateStore());
  assert.equal(readStateLevel(state), 1, "a state of Caucus 0.1.0");
  apply(state, report(2, "a", "gone"));
  assert.deepEqual(apply(state, raise(2, "a", "b")), {
    kind: "refused",
    reason: "state-level",
    message: "the state level can't rise to 2, because member b has not reported one",
  });
  apply(state, report(1, "b"));
  assert.equal(apply(state, raise(2, "a", "b")).kind, "refused");
  assert.equal(readStateLevel(state), 1);
  apply(state, report(2, "b"));
  assert.equal(apply(state, raise(2, "a", "b")).kind, "done");
  assert.equal(readStateLevel(state), 2);
  assert.deepEqual([...readLevelReports(state).keys()], ["a", "b"], "only members are remembered");
  assert.equal(apply(state, raise(1, "a")).kind, "done");
  assert.equal(readStateLevel(state), 2);
});

test("K29: a build that does not know the level stops where it rises, not where it fails to", () => {
  const state = new PendingState(new MapStateStore());
  const rise = encodeEnvelope({ ...STAMPS, command: raise(2, "a"), session: undefined });
  const refused = applyEnvelope(state, rise, 1);
  assert.ok(refused.kind === "applied" && refused.result.kind === "refused");
  apply(state, report(2, "a"));
  const stopped = applyEnvelope(state, rise, 1);
  assert.ok(stopped.kind === "stop");
  assert.match(
    stopped.message,
    /has level 2 from here on, but this build .* up to 1\. Nothing was/,
  );
  assert.equal(readStateLevel(state), 1);
});

test("K30: a command of a higher level than the state's is refused alike by every build", () => {
  const command = encodeCommand({ kind: "put", key: Uint8Array.of(1), value: Uint8Array.of(2) });
  for (const [format, level] of [
    [3, 2],
    [4, 3],
    [9, 8],
  ] as const) {
    command[0] = format;
    const state = new PendingState(new MapStateStore());
    assert.deepEqual(applyEnvelope(state, wrapCommand(command, STAMPS)), {
      kind: "applied",
      result: {
        kind: "refused",
        reason: "state-level",
        message: `the command needs state level ${level}, but the cluster is at level 1`,
      },
    });
    assert.deepEqual(state.changes(), []);
  }
});
