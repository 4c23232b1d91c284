/** `caucus export`: the keys of a prefix at one revision, without those that would not last; or a snapshot for etcd. */

import { type CliCommand, defineCommand, withPrivateOutput } from "@caucus/cli-base";
import { CLIENT_SCHEMA, clientOf } from "@caucus/cli-base/client";
import { bytesWithProgress } from "@caucus/cli-base/process";
import { ACCEPT_LOSSES_OPTION } from "@caucus/migrate";
import { backupDownload } from "../backup/backup-download.ts";
import { resolveRevision, revisionOption } from "../client/given-revision.ts";
import { LITERAL_PREFIX } from "../client/literal.ts";
import { BACKUP_OPTION, withKeySource } from "../undo/backup-option.ts";
import { exportKeys } from "./export-keys.ts";
import { laterChangesOf, laterWritesOf } from "./later-writes.ts";

const OF_SNAPSHOT = { settableBy: "flag", requires: ["etcdSnapshot"] } as const;

export const EXPORT_COMMAND: CliCommand = defineCommand({
  name: "export",
  otherWords: ["dump"],
  summary:
    "prints the keys of a prefix as NDJSON, for caucus import; or writes a snapshot for etcd",
  about: [
    "Prints keys with their values and flags as they were at one revision, one JSON object per line. Keys with a lease, such as those of locks, and keys that a Consul session will delete, are left out: their copies would never expire.",
    "An export is not a backup: it has no history, users or checksums. If the command fails, its output is cut off, so that no import takes it for a whole one.",
    "With --etcd-snapshot, the command moves the whole store to etcd instead. The file has the keys with their revisions, the leases, and the users and roles. The command needs the permission backup, names what etcd can't hold, and prints the commands that start etcd. A secured cluster gives a snapshot with authentication on.",
    "An export that would lose data or lock users out lists those losses, and exits with 11. With --etcd-snapshot or --for-consul, a later write to a running cluster is such a loss.",
  ],
  schema: {
    prefix: {
      type: "text",
      isKey: true,
      settableBy: "flag",
      defaultText: "all keys",
      doc: "Only keys that start with this text.",
    },
    literal: { ...LITERAL_PREFIX, requires: ["prefix"] },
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
    consulValueBytesMax: {
      type: "integer",
      min: 0,
      max: 2 ** 31,
      default: 512 * 1_024,
      settableBy: "flag",
      requires: ["forConsul"],
      doc: "The kv_max_value_size of that Consul.",
    },
    acceptLosses: ACCEPT_LOSSES_OPTION,
    requireQuietMs: {
      type: "integer",
      min: 0,
      max: 600_000,
      settableBy: "flag",
      excludes: ["backup", "revision"],
      defaultText: "no wait, and later writes fail only --etcd-snapshot and --for-consul",
      doc: "Demands that nobody writes a key until the export ends, nor for this long after it begins. Before a move, choose more than the longest pause of your writers.",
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
    if (flags.etcdSnapshot !== undefined) {
      // It loads the code of a node, which printing keys does not need.
      const { exportEtcdFile } = await import("@caucus/migrate/to-etcd-file");
      const { backup } = flags;
      const download = backupDownload(client, flags, context, "read");
      const source =
        backup === undefined
          ? {
              laterWrites: await laterChangesOf(client, requireQuietMs),
              backupOf: download.bytes,
            }
          : {
              laterWrites: undefined,
              backupOf: (signal: AbortSignal) => bytesWithProgress(backup, context, signal),
            };
      await exportEtcdFile(flags.etcdSnapshot, source, flags, context);
      if (!flags.dryRun) await download.confirm();
      return "ok";
    }
    const selection = { prefix: flags.prefix ?? "" };
    const options = { backup: flags.backup, client, selections: [selection] };
    const laterWrites = laterWritesOf(client, selection.prefix, requireQuietMs);
    const isMove = flags.forConsul && flags.backup === undefined && flags.revision === undefined;
    await withPrivateOutput(context.stdout, (write) =>
      withKeySource(options, context, async (source) => {
        const revision =
          (await resolveRevision(flags.revision, source, context)) ??
          (await source.latest(selection));
        const demanded = isMove || requireQuietMs !== undefined ? laterWrites : undefined;
        const job = { ...selection, source, revision, flags, laterWrites: demanded };
        await exportKeys(job, write, context);
      }),
    );
    return "ok";
  },
});
