import assert from "node:assert/strict";
import fs from "node:fs";
import { mkdir, mkdtemp, readdir, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { silentLogger } from "@caucus/base";
import { eventually, freePorts } from "@caucus/base/testing";
import { NO_BACKUPS, type RunningNode, startNode } from "@caucus/node";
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

const MINUTE_MS = 60_000;
const HOUR_MS = 60 * MINUTE_MS;

/** One member with a clock that the test moves. Its command fails for the files that `refuse` names. */
async function openMember(t: TestContext, keep: number) {
  const folder = await mkdtemp(join(tmpdir(), "caucus-schedule-"));
  const [directory, sent] = [join(folder, "backups"), join(folder, "sent")];
  const refused = join(folder, "refused");
  await Promise.all([mkdir(directory), writeFile(sent, ""), writeFile(refused, "")]);
  const script = `echo "$BACKUP_FILE" | grep -v -f "${refused}" >> "${sent}"`;
  const settings = { directory, everyMs: HOUR_MS, keep, command: { script, timeoutMs: MINUTE_MS } };
  const [address] = (await freePorts(1)).map((port) => `127.0.0.1:${port}`) as [string];
  const addresses = { rpcListenAddress: address, rpcAddress: address, apiAddress: address };
  const real = await startNode({ ...addresses, label: 1, storage: "memory", bootstrap: true });
  t.after(() => real.stop());
  await eventually("the node is ready", () => real.service.readiness().isReady);
  const key = Uint8Array.of(1);
  const world = { status: NO_BACKUPS, nowMs: Date.UTC(2020, 0) };
  const { revision: firstRevision } = (await real.service.write({ kind: "delete", key })).result;
  const node = {
    service: real.service,
    access: {
      dateMs: () => world.nowMs,
      catchUp: () => real.access.catchUp(),
      view: () => real.access.view(),
    },
    backups: {
      status: () => world.status,
      async open() {
        await real.service.write({ kind: "put", key, value: key });
        return await real.backups.open();
      },
      async changeStatus(change) {
        const changes = change(world.status);
        world.status = { ...world.status, ...changes };
        return changes !== undefined;
      },
    },
  } as RunningNode;
  let schedule: BackupSchedule | undefined;
  t.after(async () => {
    schedule?.stop();
    await rm(folder, { recursive: true, maxRetries: 3 });
  });
  /** The backups are numbered from 1, by their revisions. */
  const numbersIn = (text: string): string =>
    (text.match(/(?<=-r)\d+(?=\.backup)/g) ?? [])
      .map((each) => Number(each) - firstRevision)
      .join();
  return {
    directory,
    node,
    world,
    refuse: (...numbers: number[]) =>
      writeFile(refused, numbers.map((each) => `-r${firstRevision + each}.backup\n`).join("")),
    sent: async () => numbersIn(await readFile(sent, "utf8")),
    kept: async () => numbersIn((await readdir(directory)).sort().join()),
    restart(): void {
      schedule?.stop();
      schedule = new BackupSchedule(settings, node, silentLogger);
    },
    /** Moves the clock, and waits for the outcome of what is then due. */
    async after(ms: number): Promise<void> {
      const { failures, file } = world.status;
      world.nowMs += ms;
      await eventually(
        "an outcome",
        () => world.status.failures > failures || world.status.file !== file,
      );
    },
  };
}

test("N262: while the command fails, backups keep their schedule, and afterwards it gets them in order", async (t) => {
  const { after, kept, refuse, restart, sent, world } = await openMember(t, 3);
  restart();
  await after(0);
  const good = world.status;
  await refuse(2, 3, 4, 5);
  await after(HOUR_MS);
  await after(2 * MINUTE_MS);
  assert.equal(await kept(), "1,2", "only the command is repeated");
  for (const _ of [3, 4, 5]) await after(HOUR_MS);
  assert.equal(await kept(), "1,3,4,5", "the last good backup stays beside the newest ones");
  assert.match(world.status.error, /^node 1 could not send caucus-.*: --backup-command ended with/);
  assert.deepEqual(
    [world.status.file, world.status.succeededAtMs],
    [good.file, good.succeededAtMs],
  );

  restart();
  await refuse();
  await after(2 * MINUTE_MS);
  const { attemptedAtMs, error, file, succeededAtMs } = world.status;
  assert.deepEqual([await sent(), error], ["1,3,4,5", ""]);
  assert.equal(succeededAtMs, attemptedAtMs);
  assert.notEqual(file, good.file);
  await after(HOUR_MS);
  assert.deepEqual([await sent(), await kept()], ["1,3,4,5,6", "4,5,6"]);
});

test("N262: a file that the command always refuses is passed over, and one that has gone is made anew", async (t) => {
  const { after, directory, kept, refuse, restart, sent, world } = await openMember(t, 9);
  await refuse(1, 3);
  restart();
  await after(0);
  await after(HOUR_MS);
  assert.deepEqual([await sent(), await kept(), world.status.error], ["2", "1,2", ""]);
  await after(HOUR_MS);
  await rm(join(directory, /caucus-\S+\.backup/.exec(world.status.error)?.[0] ?? assert.fail()));
  await after(2 * MINUTE_MS);
  assert.match(world.status.error, /has gone/);
  await after(2 * MINUTE_MS);
  assert.deepEqual([await sent(), world.status.error], ["2,4", ""]);
});

test("N262: the failures of another member lead to no further files, which would push out old ones", async (t) => {
  const { after, kept, refuse, restart, sent, world } = await openMember(t, 9);
  world.nowMs = Date.now();
  await refuse(1, 2);
  restart();
  await after(0);
  for (const ms of [2 * MINUTE_MS, HOUR_MS]) {
    world.status = { ...world.status, attemptedBy: 2, error: "node 2 could not save a backup" };
    await after(ms);
  }
  assert.deepEqual([await kept(), await sent()], ["1,2", ""]);
});

test("N262: the unsent file of 0.6.0 becomes an ordinary backup, and is sent", async (t) => {
  const { after, directory, node, restart, sent } = await openMember(t, 2);
  const { bytes, manifest } = await node.backups.open();
  await writeFile(join(directory, `caucus-${manifest.cluster}.unsent`), bytes);
  restart();
  await after(0);
  assert.equal(await sent(), "1,2");
  await after(HOUR_MS);
  assert.equal((await readdir(directory)).length, 2);
});

test("N261: an old backup stays while it can't be read, since it may be the way back", async (t) => {
  const { after, kept, restart, world } = await openMember(t, 2);
  restart();
  await after(0);
  const { file } = world.status;
  await after(HOUR_MS);
  const { open } = fs;
  const opening = t.mock.method(fs, "open", (...given: unknown[]): unknown =>
    given[0] === file
      ? (given.at(-1) as (error: Error) => void)(Object.assign(new Error("I/O"), { code: "EIO" }))
      : Reflect.apply(open, fs, given),
  );
  await after(HOUR_MS);
  assert.deepEqual([await kept(), world.status.error], ["1,2,3", ""]);
  opening.mock.restore();
  await after(HOUR_MS);
  assert.equal(await kept(), "3,4");
});
