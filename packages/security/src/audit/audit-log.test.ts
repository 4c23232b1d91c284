import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import {
  appendFile,
  mkdtemp,
  readFile,
  rename,
  rm,
  stat,
  symlink,
  writeFile,
} from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { promisify } from "node:util";
import { gzipSync } from "node:zlib";
import { silentLogger } from "@caucus/base";
import { eventually, needs } from "@caucus/base/testing";
import { type KeptHead, lineAfter, NO_LINES } from "./audit-line.ts";
import { AuditLog, type AuditOptions } from "./audit-log.ts";
import { HeadKeeper } from "./head-keeper.ts";
import { auditFilesOf } from "./read-audit.ts";
import { verifyAudit } from "./verify-audit.ts";

const EVENT = { action: "write", outcome: "allowed", principal: { name: "alice" } } as const;

async function withFile(use: (file: string) => Promise<void>): Promise<void> {
  const directory = await mkdtemp(join(tmpdir(), "caucus-audit-"));
  await use(join(directory, "log")).finally(() => rm(directory, { recursive: true }));
}

/** One life of a node: its start, the events and its stop, each in a batch of its own. */
async function run(options: AuditOptions, events = 3): Promise<KeptHead> {
  const log = await AuditLog.open(options);
  for (let count = 0; count < events; count++) {
    log.record("admin", EVENT);
    await log.flush();
  }
  await log.close();
  return log.head;
}

async function problemsOf(file: string, head?: KeptHead, from?: number): Promise<string> {
  return (await verifyAudit(file, { head, from })).problems.join("\n").replaceAll(file, "log");
}

const linesIn = async (file: string): Promise<string[]> =>
  (await readFile(file, "utf8")).split(/(?<=\n)/);

test("H142: a line that is removed, altered or added is named, and so is a cut end", () =>
  withFile(async (file) => {
    const head = await run({ file });
    assert.equal((await stat(file)).mode & 0o777, 0o600);
    const lines = await linesIn(file);
    const altered = (index: number): string[] =>
      lines.with(index, String(lines[index]).replace("time", "tame"));
    for (const [changed, expected] of [
      [lines, /^$/],
      [lines.toSpliced(2, 1), /^log:3: seq 3 is missing before this line$/],
      [lines.slice(2), /^log:1: seq 1 to 2 are missing before/],
      [altered(2), /^log:3: seq 3 was altered/],
      [altered(4), /^log:5: seq 5 or a line before it was altered/],
      [lines.toSpliced(2, 0, String(lines[1])), /^log:3: seq 2 follows seq 2/],
      [lines.toSpliced(2, 0, "null\n"), /^log:3: this is no audit line$/],
      [lines.slice(0, 3), /^log:3: seq 4 to 5 are missing at the end$/],
      [[lines.join("").slice(0, -9)], /^log:4: seq 5 is missing at the end$/],
    ] as const) {
      await writeFile(file, changed);
      assert.match(await problemsOf(file, head), expected);
    }
    await rm(file);
    assert.equal(await problemsOf(file, head), "log: seq 1 to 5 are missing at the end");
  }));

test("a copy that Windows has saved is intact", () =>
  withFile(async (file) => {
    const head = await run({ file });
    const text = `\uFEFF${(await readFile(file, "utf8")).replaceAll("\n", "\r\n")}`;
    for (const encoding of ["utf8", "utf16le"] as const) {
      await writeFile(file, text, encoding);
      assert.equal(await problemsOf(file, head), "");
    }
  }));

test("a torn last line is no tampering, before a restart or after it", () =>
  withFile(async (file) => {
    let head = await run({ file }, 0);
    for (const length of [1, 40, -1, undefined]) {
      await appendFile(file, lineAfter(head, EVENT).text.slice(0, length));
      assert.equal(await problemsOf(file, head), "");
      head = await run({ file, head }, 0);
    }
    const { problems, remarks } = await verifyAudit(file, { head });
    assert.deepEqual([problems, remarks.length], [[], 3]);
  }));

test("H142: a restart hides neither a cut end nor a chain that was made anew", () =>
  withFile(async (file) => {
    let head = await run({ file });
    await writeFile(file, (await linesIn(file)).slice(0, 3));
    head = await run({ file, head }, 0);
    assert.match(await problemsOf(file, head), /seq 4 to 5 are missing/);

    await rm(file);
    await run({ file }, 7);
    const log = await AuditLog.open({ file, head, auditHeadMs: 10 });
    const heads = [head];
    const store = { read: async () => head, write: async (next: KeptHead) => heads.push(next) };
    const keeper = new HeadKeeper(log, store, silentLogger);
    await eventually("a new head", () => heads.length > 1);
    await log.close();
    await keeper.stop();
    assert.deepEqual(
      heads.map(({ seq }) => seq),
      [7, 11, 12],
    );
    assert.match(await problemsOf(file, heads.at(-1)), /^log:7: seq 7 or a line before it/);
  }));

test("files that the node deletes as too old are not missed, but any other is", () =>
  withFile(async (file) => {
    const head = await run({ file, auditFileBytesMax: 1, auditFilesMax: 2 });
    const files = await auditFilesOf(file);
    assert.deepEqual([files.length, await problemsOf(file, head)], [3, ""]);
    await rm(String(files[0]));
    assert.match(await problemsOf(file, head), /seq 3 is missing/);
    assert.equal(await problemsOf(file, head, 4), "");
  }));

test("H142: a forged line about pruning excuses nothing, even after a restart", () =>
  withFile(async (file) => {
    const head = await run({ file });
    const prune = { prev: "", action: "audit.prune", through: 4 };
    await writeFile(
      file,
      (await linesIn(file)).with(0, `${JSON.stringify({ seq: 1, ...prune })}\n`),
    );
    assert.match(await problemsOf(file, head), /seq 1 was altered/);
    await writeFile(file, JSON.stringify({ seq: 6, ...prune, through: 5 }));
    assert.match(await problemsOf(file, head), /seq 1 to 5 are missing/);
    assert.match(await problemsOf(file, await run({ file, head }, 0)), /seq 1 to 5 are missing/);
  }));

test("an old file is rotated however small it is", ({ mock }) =>
  withFile(async (file) => {
    const log = await AuditLog.open({ file });
    const laterMs = Date.now() + 8 * 86_400_000;
    mock.method(Date, "now", () => laterMs);
    await log.close();
    assert.equal((await auditFilesOf(file)).length, (await stat(file)).birthtimeMs > 0 ? 2 : 1);
  }));

test("rotation from outside loses nothing, during writes or while the node is off", () =>
  withFile(async (file) => {
    const log = await AuditLog.open({ file });
    for (let round = 20; round > 1; round--) {
      log.record("admin", EVENT);
      await Promise.all([log.flush(), rename(file, `${file}.${round}`)]);
      await appendFile(file, "");
    }
    await log.close();
    const archive = gzipSync(await readFile(file));
    await writeFile(`${file}.1.gz`, archive);
    await rm(file);
    const { lines, problems } = await verifyAudit(file, { head: await run({ file }, 0) });
    assert.deepEqual([lines, problems], [23, []]);
    await writeFile(`${file}.1.gz`, archive.subarray(0, 30));
    assert.match(await problemsOf(file), /log.1.gz:1: this is no audit line/);
  }));

test(
  "on a full disk, lines wait within a limit, and the log tells later how many are lost",
  needs("/dev/full"),
  () =>
    withFile(async (file) => {
      await symlink("/dev/full", file);
      const log = await AuditLog.open({ file, auditQueueBytesMax: 4_096 });
      for (let count = 0; count < 100; count++) log.record("writes", EVENT);
      assert.ok(log.record("admin", EVENT) && log.counts.queuedBytes < 4_096);
      assert.deepEqual([await log.flush(), log.head.seq], [false, 0]);
      assert.match(log.warnings().join(), /ENOSPC/);
      await rm(file);
      await eventually("a write", () => log.warnings().length === 0);
      await log.close();
      const { lines, problems, remarks } = await verifyAudit(file, { head: log.head });
      assert.deepEqual([problems, lines + log.counts.lost], [[], 104]);
      assert.match(remarks.join(), new RegExp(`: ${log.counts.lost} events could not be written$`));
    }),
);

test("a batch of which the disk takes only a part goes on with the torn line", needs("Linux"), () =>
  withFile(async (file) => {
    const program = `
      const { AuditLog } = await import("${import.meta.resolve("./audit-log.ts")}");
      const file = process.argv[1], log = await AuditLog.open({ file });
      for (let count = 0; count < 20; count++) log.record("admin", { action: "é" });
      for (let next = 1; !(await log.flush()); next++) fs.renameSync(file, file + "." + next);`;
    const limited = 'ulimit -f 2 && exec "$0" --input-type=module -e "$1" "$2"';
    await promisify(execFile)("sh", ["-c", limited, process.execPath, program, file]);
    const { lines, problems, remarks } = await verifyAudit(file);
    assert.deepEqual([lines, problems], [21, []]);
    assert.match(remarks.join(), /a torn line/);
  }),
);

test("a flood of strangers is collapsed into a count, and hides no other refusal", () =>
  withFile(async (file) => {
    const log = await AuditLog.open({ file });
    for (let count = 0; count < 5_000; count++)
      log.record("reads", { action: "read", outcome: "denied" });
    assert.ok(log.record("writes", { ...EVENT, outcome: "denied" }));
    await log.close();
    assert.match(
      await readFile(file, "utf8"),
      new RegExp(`"audit.collapsed","count":${log.counts.collapsed}`),
    );
    assert.ok((await stat(file)).size < 300_000);
  }));

test("a path that can't be a log is refused at the start", () =>
  assert.rejects(AuditLog.open({ file: tmpdir() }), /can't use the audit log .*EISDIR/));

test("a line can't steer a terminal, and hides a JWT that follows an escaped character", () => {
  const { text } = lineAfter(NO_LINES, { key: "a\u009b\u202e", input: "\neyJa.eyJb \0eyJc.eyJd" });
  assert.match(text, /"a\\u009b\\u202e"/);
  const { input, key } = JSON.parse(text);
  assert.deepEqual([key, input], ["a\u009b\u202e", "\neyJ… \0eyJ…"]);
});
