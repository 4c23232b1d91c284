import assert from "node:assert/strict";
import { test } from "node:test";
import { type BackupStatus, NO_BACKUPS } from "@caucus/node";
import {
  abandonedFile,
  backupName,
  isBackupDue,
  isCommandDue,
  isProofDue,
  surplusFiles,
} from "./schedule-rules.ts";

const DAY_MS = 86_400_000;
const THEN_MS = Date.UTC(2027, 0);
const BEGUN: BackupStatus = { ...NO_BACKUPS, attemptedAtMs: THEN_MS, attemptedBy: 1 };
const SAVED: BackupStatus = { ...BEGUN, succeededAtMs: THEN_MS, verifiedAtMs: THEN_MS, label: 1 };
const FAILED: BackupStatus = { ...SAVED, failedAtMs: THEN_MS, error: "full" };

const view = (label: number, afterMs: number) => ({
  label,
  everyMs: DAY_MS,
  nowMs: THEN_MS + afterMs,
});

test("the same member goes on, others step in, and after a failure they come first", () => {
  for (const [status, label, dueMs] of [
    [SAVED, 1, DAY_MS],
    [SAVED, 2, DAY_MS + 2_000],
    [FAILED, 2, 60_000],
    [FAILED, 1, 62_000],
    [BEGUN, 1, 60_000],
    [BEGUN, 2, 3_660_000],
  ] as const) {
    const due = [dueMs - 1, dueMs].map((afterMs) => isBackupDue(status, view(label, afterMs)));
    assert.deepEqual(due, [false, true], `${dueMs}`);
  }
  assert.ok(isBackupDue(NO_BACKUPS, view(1, 0)));
  assert.ok(isBackupDue(SAVED, view(1, -DAY_MS)), "a date in the future holds nothing up");
});

test("N262: after a failed command, one other member tries once, and then the schedule holds", () => {
  const unsent = { ...FAILED, error: "node 1 could not send a file: code 1" };
  const first = { ...unsent, succeededAtMs: THEN_MS - DAY_MS };
  const command = { timeoutMs: 600_000 };
  for (const [status, label, dueMs] of [
    [first, 1, DAY_MS],
    [first, 2, 62_000],
    [{ ...first, label: 2 }, 2, DAY_MS + 602_000],
    [{ ...first, succeededAtMs: THEN_MS - 2 * DAY_MS }, 2, DAY_MS + 602_000],
    [{ ...first, succeededAtMs: 0, label: 0 }, 2, DAY_MS + 602_000],
  ] as const) {
    const due = [dueMs - 1, dueMs].map((ms) =>
      isBackupDue(status, { ...view(label, ms), command }),
    );
    assert.deepEqual(due, [false, true], `${dueMs}`);
  }
  assert.ok(isBackupDue(first, view(1, 62_000)), "the command was taken away");
  const repeats = [view(1, 59_999), view(1, 60_000), view(2, 60_000)];
  assert.deepEqual(
    repeats.map((at) => isCommandDue(first, at)),
    [false, true, false],
  );
  assert.ok(!isCommandDue(FAILED, view(1, 60_000)));
});

test("the member that has the newest backup reads it back each week", () => {
  const weekMs = 7 * DAY_MS;
  const due = [view(1, weekMs - 1), view(1, weekMs), view(2, weekMs)].map((at) =>
    isProofDue(SAVED, at),
  );
  assert.deepEqual(due, [false, true, false]);
});

test("retention takes the oldest backups and stale parts, and nothing of anybody else", () => {
  const newest = { cluster: "a".repeat(32), createdAtMs: THEN_MS, revision: 100 };
  const at = (revision: number, days: number): string =>
    backupName({ ...newest, revision, createdAtMs: THEN_MS + days * DAY_MS });
  const foreign = backupName({ ...newest, cluster: "b".repeat(32), revision: 1 });
  const kept = [at(100, 0), at(20, -1), foreign, `${at(1, -9)}.gpg`, "notes.txt"];
  const surplus = [`${at(50, -1)}.0123abcd.part`, at(20, -2), at(9, 365)];
  assert.deepEqual(surplusFiles([...kept, ...surplus].sort(), newest, 2), surplus);
  assert.deepEqual(surplusFiles([at(100, 0), at(100, 1)], newest, 1), [at(100, 1)]);
});

test("N263: backups are abandoned unless their cluster goes on, or this one was restored from there", () => {
  const [own, other] = ["a".repeat(32), "b".repeat(32)];
  const at = (cluster: string, days: number): string =>
    backupName({ cluster, revision: 1, createdAtMs: THEN_MS + days * DAY_MS });
  const old = [at(other, 2), at(other, 1), "notes.txt"];
  assert.equal(abandonedFile(old, own, []), at(other, 2));
  assert.equal(abandonedFile([...old, at(own, 3)], own, ["c".repeat(32)]), at(other, 2));
  assert.equal(abandonedFile([...old, at(own, 3), at(other, 4)], own, []), undefined);
  assert.equal(abandonedFile(old, own, [other]), undefined);
  assert.equal(abandonedFile([at(own, 3)], own, []), undefined);
});
