/** `caucus backup`, and its `verify`, `show` and `status`. */

import { existsSync, realpathSync, statSync } from "node:fs";
import { CaucusError } from "@caucus/base";
import {
  type ByteSink,
  type CliCommand,
  controlProblem,
  defineCommand,
  ExitError,
  editDistance,
  isDiskFull,
  print,
  tableText,
  withPrivateOutput,
  withTemporaryFolder,
} from "@caucus/cli-base";
import { CLIENT_SCHEMA, clientOf } from "@caucus/cli-base/client";
import { bytesWithProgress, chunksOf, interruptible } from "@caucus/cli-base/process";
import {
  type BackupSummary,
  copyBackup,
  readBackup,
  readManifest,
  saveBackup,
} from "@caucus/node/backup";
import { dateText } from "../auth/auth-text.ts";
import { backupDownload } from "./backup-download.ts";
import { manifestText, summaryText } from "./backup-text.ts";

export const BACKUP_FILE = {
  name: "FILE",
  doc: "A backup, or - for standard input. One made of Caucus with etcdctl snapshot save works too.",
} as const;

export const BACKUP_COMMAND: CliCommand = defineCommand({
  name: "backup",
  otherWords: ["snapshot"],
  summary: "saves a backup of a running cluster",
  about: [
    "Saves keys, leases, locks, services, permissions and policies as they were at one revision, including every write acknowledged before. The node compares the keys with a second member. You need the permission backup.",
    "FILE is replaced only by a complete, verified backup, and not if it is a backup of another cluster from which this one was not restored; otherwise the command fails. The timeout limits the wait for the backup to begin. A large deletion can delay that, so with the default timeout the command also waits up to five minutes for one to end.",
    "See also caucus backup verify, show and status, and caucus restore.",
  ],
  positionals: [{ name: "FILE", doc: "Where to save the backup, or - for standard output." }],
  schema: {
    local: {
      type: "flag",
      settableBy: "flag",
      doc: "Backs up the local state of one node, even without a leader. The backup records how old that state is.",
    },
    ...CLIENT_SCHEMA,
  },
  async run(flags, context, [file = ""]) {
    const download = backupDownload(clientOf(flags), flags, context, "saved");
    const saving =
      file === "-"
        ? toOutput(download.bytes(), context.stdout)
        : interruptible((signal) => saveBackup(download.bytes(signal), targetOf(file), signal));
    const summary = await saving.catch((thrown) => unwritable(file, thrown));
    await download.confirm();
    const stdout =
      file === "-"
        ? { write: (text: unknown) => context.stderr.write(String(text)) }
        : context.stdout;
    print({ ...context, stdout }, flags, summary, summaryText(summary));
    return "ok";
  },
});

const SUBCOMMANDS = ["verify", "show", "status"];

/** What people try as a subcommand, or know from other programs. */
const VERBS =
  /^(list|ls|create|save|make|take|new|run|now|start|restore|load|check|info|inspect|delete|remove|rm|prune|schedule|help)$/;

/** Renaming would replace a link or a device, instead of writing to it. */
function targetOf(file: string): string {
  if (
    VERBS.test(file) ||
    (/^[a-z]+$/.test(file) && SUBCOMMANDS.some((word) => editDistance(file, word) <= 1))
  ) {
    const known = `caucus backup FILE saves a backup, and its subcommands are ${SUBCOMMANDS.join(", ")}`;
    throw new ExitError(
      "usage",
      `unknown command "backup ${file}"; ${known}. For a file of that name, write ./${file}`,
    );
  }
  const control = controlProblem("FILE", file);
  if (control !== undefined) throw new ExitError("usage", control);
  if (file !== "" && !existsSync(file)) return file;
  if (file !== "" && statSync(file).isFile()) return realpathSync(file);
  throw new ExitError("usage", `FILE must be a regular file or -, not ${JSON.stringify(file)}`);
}

function toOutput(source: AsyncIterable<Uint8Array>, stdout: ByteSink): Promise<BackupSummary> {
  if (stdout.isTTY === true)
    throw new ExitError("usage", "a backup is not text: name a FILE, or redirect the output");
  return withPrivateOutput(stdout, (write) => copyBackup(source, write));
}

function unwritable(what: string, thrown: unknown): never {
  if (thrown instanceof CaucusError || thrown instanceof ExitError) throw thrown;
  throw new ExitError(
    isDiskFull(thrown) ? "diskFull" : "failure",
    `${what} can't be written: ${CaucusError.from(thrown).message}`,
    thrown,
  );
}

export const VERIFY_COMMAND: CliCommand = defineCommand({
  name: "backup verify",
  summary: "checks that a backup is complete and undamaged",
  about: [
    "Checks all checksums and counts, and decodes every record. If anything is wrong, it says at which offset and why. You need neither a cluster nor the secret.",
  ],
  positionals: [BACKUP_FILE],
  schema: {
    deep: {
      type: "flag",
      settableBy: "flag",
      doc: "Also restores the backup to a temporary directory in TMPDIR, reads every key from there, and compares their digest.",
    },
    json: CLIENT_SCHEMA.json,
  },
  async run(flags, context, [file = ""]) {
    const summary = await interruptible((signal) => {
      const source = bytesWithProgress(file, context, signal);
      return flags.deep ? rehearse(source, signal) : readBackup(source);
    });
    const outcome = summary.openDeletion === undefined ? "has the same keys" : "has succeeded";
    const trial = flags.deep ? `, and a trial restore ${outcome}` : "";
    print(context, flags, summary, `${summaryText(summary)}\nThe backup is intact${trial}.`);
    return "ok";
  },
});

async function rehearse(
  source: AsyncIterable<Uint8Array>,
  signal: AbortSignal,
): Promise<BackupSummary> {
  const { restoreBackup } = await import("@caucus/node");
  const restored = await withTemporaryFolder("caucus-verify-", (directory) =>
    restoreBackup(source, { directory, label: 1 }, { signal }),
  );
  return restored.backup;
}

export const SHOW_COMMAND: CliCommand = defineCommand({
  name: "backup show",
  summary: "prints where and when a backup was made",
  about: ["Reads only the manifest. To check the rest of the file, use caucus backup verify."],
  positionals: [BACKUP_FILE],
  schema: { json: CLIENT_SCHEMA.json },
  async run(flags, context, [file = ""]) {
    const manifest = await interruptible((signal) => readManifest(chunksOf(file, context, signal)));
    print(context, flags, manifest, manifestText(manifest));
    return "ok";
  },
});

export const BACKUP_STATUS_COMMAND: CliCommand = defineCommand({
  name: "backup status",
  summary: "says when the last backups were made, and where the newest is",
  about: ["Needs the permission cluster:view. Exits with 1 while scheduled backups are failing."],
  schema: CLIENT_SCHEMA,
  async run(flags, context) {
    const status = await clientOf(flags).backupStatus();
    const { error, everyMs, failures, file, nodeId } = status;
    const when = (atMs: number): string => dateText(atMs || undefined);
    const rows = [
      [
        "schedule",
        everyMs === 0 ? "none; see --backup-dir of caucus node" : `every ${everyMs / 1_000} s`,
      ],
      [error === "" ? "last saved" : "last success", when(status.succeededAtMs)],
      ...(file === "" ? [] : [["file", `${file} on node ${nodeId}`]]),
      ["last read back", when(status.verifiedAtMs)],
      ["last downloaded", when(status.downloadedAtMs)],
      ["failures", String(failures)],
      ...(error === "" ? [] : [["FAILING", error]]),
    ];
    print(context, flags, status, tableText(rows));
    return error === "" ? "ok" : "failure";
  },
});
