import assert from "node:assert/strict";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { silentLogger } from "@caucus/base";
import { eventually } from "@caucus/base/testing";
import { NO_BACKUPS, type RunningNode } from "@caucus/node";
import { BackupSchedule } from "./backup-schedule.ts";

test("the weekly reading back reports a backup that was damaged on its disk", async (t) => {
  const directory = await mkdtemp(join(tmpdir(), "caucus-schedule-"));
  t.after(() => rm(directory, { recursive: true }));
  const file = join(directory, "newest.backup");
  await writeFile(file, "caucus-backup-1\n");
  let status = { ...NO_BACKUPS, label: 1, file };
  const node = {
    service: { status: () => ({ label: 1 }) },
    access: { dateMs: Date.now, catchUp: async (): Promise<unknown> => undefined },
    backups: {
      status: () => status,
      async changeStatus(change) {
        status = { ...status, ...change(status) };
        return true;
      },
    },
  } as RunningNode;
  const schedule = new BackupSchedule({ directory, everyMs: 1e6, keep: 1 }, node, silentLogger);
  t.after(() => schedule.stop());
  await eventually("the failure", () => status.failures === 1);
  assert.match(status.error, /node 1 could not read back .*newest.backup: .* offset 16: it is cut/);
  assert.equal(status.verifiedAtMs, 0);
});
