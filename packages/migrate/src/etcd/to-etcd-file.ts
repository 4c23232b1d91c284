/** `caucus export --etcd-snapshot FILE`: turns a backup into a snapshot of etcd, without a database. */

import { createHash } from "node:crypto";
import { createReadStream, lstatSync } from "node:fs";
import type { FileHandle } from "node:fs/promises";
import { dirname, resolve } from "node:path";
import { Readable } from "node:stream";
import { setImmediate as nextTurn } from "node:timers/promises";
import { CaucusError, DecodeError, printable } from "@caucus/base";
import { saveWhole } from "@caucus/base/private-files";
import {
  type CommandContext,
  createProgressBar,
  ExitError,
  isDiskFull,
  keysText,
  type ProgressBar,
  print,
  systemCode,
  withProgress,
} from "@caucus/cli-base";
import { interruptible, withLeastMemory } from "@caucus/cli-base/process";
import { EtcdSnapshot, spool } from "@caucus/etcd";
import { isNeededToExport, modRevisionOf, readBackup } from "@caucus/node";
import { type LossFlags, refusedKinds, refuseLosses } from "../losses.ts";
import { readPassword, usage } from "../moving.ts";
import { RowSorter, Run } from "./rows-on-disk.ts";
import {
  type SnapshotReport,
  snapshotLosses,
  snapshotReport,
  snapshotReportText,
} from "./snapshot-report.ts";

const BATCH_BYTES: number = 1_024 * 1_024;
const HASH_BYTES = 32;
/** bcrypt ignores the rest. */
const PASSWORD_BYTES_MAX = 72;
const LOCKED_OUT =
  "the cluster is secured, and root has no password that etcd can check. Give it one with --root-password-file, or add --without-auth if only client certificates are to guard etcd";

export interface SnapshotFlags extends LossFlags {
  readonly dryRun: boolean;
  readonly json: boolean;
  readonly rootPasswordFile: string | undefined;
  readonly withoutAuth: boolean;
}

export interface SnapshotSource {
  backupOf(signal: AbortSignal): AsyncIterable<Uint8Array>;
  /** Says what has changed since the backup. Undefined if that is a file. */
  readonly laterWrites:
    | ((revision: number, signal: AbortSignal) => Promise<readonly string[]>)
    | undefined;
}

interface Job extends Pick<SnapshotSource, "laterWrites"> {
  readonly path: string;
  readonly flags: SnapshotFlags;
  readonly rootPassword: string | undefined;
  readonly backup: AsyncIterable<Uint8Array>;
  readonly bar: ProgressBar;
  readonly signal: AbortSignal;
}

export async function exportEtcdFile(
  given: string,
  { backupOf, laterWrites }: SnapshotSource,
  flags: SnapshotFlags,
  context: CommandContext,
): Promise<void> {
  if (given === "-") throw usage('--etcd-snapshot must name a file, not "-"');
  const path = resolve(given);
  const rootPassword = await passwordIn(flags.rootPasswordFile);
  const bar = createProgressBar({ sink: context.stderr });
  const run = async (signal: AbortSignal): Promise<SnapshotReport> => {
    refuseExisting(path);
    const backup = backupOf(signal);
    const job = { path, flags, rootPassword, backup, laterWrites, bar, signal };
    const scratch = await spool(Readable.from([]), dirname(path));
    try {
      return await convert(job, scratch.fd);
    } finally {
      bar.end();
      await scratch.close();
    }
  };
  const report = await withLeastMemory(context.environment["NODE_OPTIONS"], () =>
    interruptible(run),
  ).catch((thrown: unknown) => {
    if (thrown instanceof DecodeError)
      throw new CaucusError("internal", `the backup is damaged: ${thrown.message}`);
    const code = systemCode(thrown);
    if (thrown instanceof CaucusError || thrown instanceof ExitError || !code) throw thrown;
    const message = printable(`${path} can't be written (${code}); nothing was saved`);
    throw new ExitError(isDiskFull(thrown) ? "diskFull" : "failure", message, thrown);
  });
  print(context, flags, report, snapshotReportText(report, flags.dryRun ? undefined : path, flags));
  // A dry run is made while the writers still run.
  refuseLosses({ ...report.losses, "later-writes": [] }, flags);
}

async function convert(job: Job, scratch: number): Promise<SnapshotReport> {
  const { bar, flags, rootPassword } = job;
  const file = { fd: scratch, bytes: 0 };
  // Large values are stored apart under their revisions, so only the rest of each key needs sorting.
  const [state, keys] = [new Run(file), new RowSorter(file)];
  const backup = await readBackup(job.backup, async (records) => {
    for (const record of records) {
      const revision = modRevisionOf(record);
      if (revision !== undefined) keys.add(record, revision);
      else if (isNeededToExport(record.key)) state.add(record);
    }
  });
  state.flush();
  const { withoutAuth } = flags;
  const snapshot = new EtcdSnapshot(state, { rootPassword, withoutAuth, nowMs: Date.now() });
  refuseAccess(snapshot);
  const pages = snapshot.pages(keys.sorted());
  const onBatch = (): void =>
    bar.update(snapshot.counts.keys, backup.keys, `converted ${keysText(snapshot.counts.keys)}`);
  const write = async (target?: FileHandle, part = ""): Promise<SnapshotReport> => {
    const bytes = await writePages(pages, target, job.signal, onBatch);
    if (target !== undefined) await appendHash(target, part, bytes, job);
    const losses = snapshotLosses(
      snapshot,
      (await job.laterWrites?.(backup.revision, job.signal)) ?? [],
    );
    if (!flags.dryRun) refuseLosses(losses, flags);
    refuseExisting(job.path);
    const isOfCluster = job.laterWrites !== undefined;
    return snapshotReport(snapshot, backup, { bytes: bytes + HASH_BYTES, isOfCluster, losses });
  };
  // An export that will be refused still reads the keys, so that its error lists all losses.
  const isRefused = refusedKinds(snapshotLosses(snapshot, []), flags).length > 0;
  return flags.dryRun || isRefused ? await write() : await saveWhole(job.path, write);
}

/** No flag accepts an etcd that nobody can manage, or one that lets a disabled user in. */
function refuseAccess({ hasAuth, rights }: EtcdSnapshot): void {
  if (rights.readmitted.length > 0) {
    const other = hasAuth ? "" : "Export with authentication, which leaves them out. Or else: ";
    throw new ExitError(
      "conditionFailed",
      printable(
        `a certificate would let these disabled users into etcd: ${rights.readmitted.join(", ")}. Nothing was saved. ${other}Revoke their certificates, for the members and for etcd (--client-crl-file), then enable the users, and export again`,
      ),
    );
  }
  if (hasAuth && !rights.canRootSignIn) throw usage(`${LOCKED_OUT}. Nothing was saved`);
}

/** Returns their size. Until its first pages follow at the end, no etcd takes the file. */
async function writePages(
  pages: Generator<Buffer, Buffer>,
  target: FileHandle | undefined,
  signal: AbortSignal,
  onBatch: () => void,
): Promise<number> {
  let [batch, bytes, written]: [Buffer[], number, number] = [[], 0, 0];
  for (;;) {
    const { done, value } = pages.next();
    if (!done) {
      batch.push(value);
      bytes += value.length;
      if (bytes - written < BATCH_BYTES) continue;
    }
    await (target?.appendFile(Buffer.concat(batch)) ?? nextTurn());
    [batch, written] = [[], bytes];
    signal.throwIfAborted();
    onBatch();
    if (!done) continue;
    await target?.write(value, 0, value.length, 0);
    return bytes;
  }
}

/** The hash begins with the pages that were written last, so the file is read again. */
async function appendHash(
  target: FileHandle,
  path: string,
  bytes: number,
  { bar, signal }: Job,
): Promise<void> {
  const hash = createHash("sha256");
  const pieces = createReadStream(path, { highWaterMark: BATCH_BYTES, signal });
  for await (const piece of withProgress(pieces, bar, "hashed", bytes)) hash.update(piece);
  await target.appendFile(hash.digest());
  await target.sync();
  signal.throwIfAborted();
}

/** It may be the backup itself, or the last snapshot of the old etcd. */
function refuseExisting(path: string): void {
  if (lstatSync(path, { throwIfNoEntry: false }) !== undefined)
    throw usage(printable(`${path} exists already, and an export replaces no file`));
}

async function passwordIn(file: string | undefined): Promise<string | undefined> {
  if (file === undefined) return undefined;
  const password = await readPassword(file);
  if (/^[ \t]|[ \t]$/.test(password))
    throw usage("--root-password-file has a blank before or after its password; remove it");
  if (/^[^\r\n]+$/.test(password) && Buffer.byteLength(password) <= PASSWORD_BYTES_MAX)
    return password;
  throw usage(`--root-password-file must have one line of 1 to ${PASSWORD_BYTES_MAX} bytes`);
}
