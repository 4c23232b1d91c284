/** `caucus export`: the keys of a prefix at one revision, without those that would not last; or a snapshot for etcd. */
import {
  type ByteSink,
  type CliCommand,
  type CommandContext,
  createProgressBar,
  defineCommand,
  ExitError,
  isDiskFull,
  keysText,
  systemCode,
  warn,
} from "@caucus/cli-base/internal";
import { CLIENT_SCHEMA, clientOf } from "@caucus/cli-base/internal/client";
import { bytesWithProgress } from "@caucus/cli-base/internal/process";
import { ConsulEntries, lineOf, notQuiet } from "@caucus/migrate/internal";
import { resolveRevision, revisionOption } from "../client/given-revision.ts";
import { BACKUP_OPTION, withKeySource } from "../undo/backup-option.ts";
import { type KeySource, lastingOf, type Selection } from "../undo/key-source.ts";
import { laterWritesOf } from "./later-writes.ts";

const OF_SNAPSHOT = { settableBy: "flag", requires: ["etcdSnapshot"] } as const;

export const EXPORT_COMMAND: CliCommand = defineCommand({
  name: "export",
  otherWords: ["dump"],
  summary:
    "prints the keys of a prefix as NDJSON, for caucus import; or writes a snapshot for etcd",
  about: [
    "Prints keys with their values and flags as they were at one revision, one JSON object per line. Keys with a lease, such as those of locks, and keys that a Consul session will delete, are left out: their copies would never expire.",
    "An export is not a backup: it has no history, users or checksums. It is complete only if the command exits with 0.",
    "With --etcd-snapshot, the command moves the whole store to etcd instead. The file has the keys with their revisions, the leases, and the users and roles. The command needs the permission backup, names what etcd can't hold, and prints the commands that start etcd. A secured cluster gives a snapshot with authentication on.",
  ],
  schema: {
    prefix: {
      type: "text",
      isKey: true,
      settableBy: "flag",
      defaultText: "all keys",
      doc: "Only keys that start with this text.",
    },
    revision: revisionOption(
      "Exports the keys as they were at this revision or time.",
      "the latest revision",
    ),
    backup: {
      ...BACKUP_OPTION,
      doc: `${BACKUP_OPTION.doc} With --etcd-snapshot, they are sorted beside that file instead.`,
    },
    etcdSnapshot: {
      type: "path",
      settableBy: "flag",
      placeholder: "FILE",
      excludes: ["prefix", "revision"],
      doc: "Writes a snapshot for etcdutl snapshot restore to this file, which must not exist. Its folder needs room for the snapshot, and for the uncompressed backup.",
    },
    forConsul: {
      type: "flag",
      settableBy: "flag",
      excludes: ["etcdSnapshot"],
      doc: "Prints the keys as one JSON array, for consul kv import.",
    },
    requireQuietMs: {
      type: "integer",
      min: 0,
      max: 600_000,
      settableBy: "flag",
      excludes: ["backup", "revision"],
      defaultText: "later writes don't make the export fail",
      doc: "Demands that nobody writes a key until the export ends, nor for this long after it begins. Otherwise the command exits with 11, and leaves no whole file. Use it for the last export before a move.",
    },
    dryRun: {
      ...OF_SNAPSHOT,
      type: "flag",
      doc: "Reads everything and prints the report, but leaves no file.",
    },
    rootPasswordFile: {
      ...OF_SNAPSHOT,
      type: "path",
      placeholder: "FILE",
      doc: "A file with a new password for etcd's user root. It turns authentication on, also if the cluster has no secret.",
    },
    withoutAuth: {
      ...OF_SNAPSHOT,
      type: "flag",
      excludes: ["rootPasswordFile"],
      doc: "Leaves authentication off, also if the cluster is secured. Client certificates must then guard etcd, as under kubeadm.",
    },
    ...CLIENT_SCHEMA,
    json: {
      type: "flag",
      doc: "Prints the report of --etcd-snapshot as JSON. Keys are always printed as JSON.",
    },
    timeoutMs: {
      ...CLIENT_SCHEMA.timeoutMs,
      doc: "How long to wait for each page of keys, or for the data of a snapshot to begin.",
    },
  },
  async run(flags, context) {
    const { requireQuietMs } = flags;
    const client = clientOf(flags);
    const laterWrites = laterWritesOf(client, flags.prefix ?? "", requireQuietMs);
    if (flags.etcdSnapshot !== undefined) {
      // Both load the code of a node, which printing keys does not need.
      const { downloadBackup } = await import("../backup/backup-commands.ts");
      const { exportEtcdFile } = await import("@caucus/migrate/internal/to-etcd-file");
      const backupOf = (signal: AbortSignal): AsyncIterable<Uint8Array> =>
        flags.backup === undefined
          ? downloadBackup(flags, { signal }, context, "read")
          : bytesWithProgress(flags.backup, context, signal);
      const source = {
        backupOf,
        laterWrites: flags.backup === undefined ? laterWrites : undefined,
      };
      await exportEtcdFile(flags.etcdSnapshot, source, flags, context);
      return "ok";
    }
    const selection = { prefix: flags.prefix ?? "" };
    const options = { backup: flags.backup, client, selections: [selection] };
    await withKeySource(options, context, async (source) => {
      const revision =
        (await resolveRevision(flags.revision, source, context)) ??
        (await source.latest(selection));
      const ofConsul = flags.forConsul ? new ConsulEntries() : undefined;
      const summary = await exportKeys(source, selection, revision, context, ofConsul);
      const writes = requireQuietMs === undefined ? undefined : await laterWrites(revision);
      if (writes !== undefined) throw notQuiet(writes, "The export lacks those writes");
      if (ofConsul !== undefined) await writeWhole(context.stdout, ofConsul.end);
      for (const warning of ofConsul?.warnings ?? []) warn(context, warning);
      context.stderr.write(summary);
    });
    return "ok";
  },
});

/** Returns the line that sums it up. */
async function exportKeys(
  source: KeySource,
  selection: Selection,
  revision: number,
  { stderr, stdout }: CommandContext,
  ofConsul: ConsulEntries | undefined,
): Promise<string> {
  const counts = { exported: 0, leased: 0 };
  const lasts = lastingOf(source);
  const bar = createProgressBar({ sink: stderr });
  try {
    for await (const entries of source.pages(selection, revision)) {
      const lines: string[] = [];
      for (const entry of entries)
        if (await lasts(entry)) lines.push(ofConsul?.textOf(entry) ?? lineOf(entry));
      await writeWhole(stdout, lines.join(""));
      counts.exported += lines.filter(Boolean).length;
      counts.leased += entries.length - lines.length;
      // On a terminal, the keys themselves show that it goes on.
      if (stdout.isTTY !== true)
        bar.update(counts.exported, undefined, `exported ${keysText(counts.exported)}`);
    }
  } finally {
    bar.end();
  }
  if (counts.exported + counts.leased === 0 && selection.prefix !== "")
    warn({ stderr }, `no key is exported for the prefix ${JSON.stringify(selection.prefix)}`);
  const leftOut = counts.leased === 0 ? "" : `; left out ${keysText(counts.leased)} with a lease`;
  return `exported ${keysText(counts.exported)} at revision ${revision}${leftOut}\n`;
}

/** When a disk fills up, Node.js reports no error for the write that is cut, only for the next one. */
async function writeWhole(stdout: ByteSink, text: string): Promise<void> {
  for (const part of [text.slice(0, -1), text.slice(-1)]) {
    const failure = await new Promise((resolve) => stdout.write(part, resolve));
    if (failure)
      throw new ExitError(
        isDiskFull(failure) ? "diskFull" : "failure",
        `the export can't be written (${systemCode(failure)})`,
      );
  }
}
