import type { CommandContext, PathOption } from "@caucus/cli-base";
import type { Client } from "@caucus/client";
import { clusterSource, type KeySource, type Selection } from "./key-source.ts";

export const BACKUP_OPTION: PathOption = {
  type: "path",
  settableBy: "flag",
  placeholder: "FILE",
  defaultText: "the cluster's own history",
  doc: "Reads the old keys from this backup, or from standard input for -. The whole backup is verified first. The requested keys are unpacked into a private folder of TMPDIR.",
};

interface SourceOptions {
  readonly backup: string | undefined;
  readonly client: Client;
  /** Of a backup, only these keys can be read. */
  readonly selections: readonly Selection[];
}

/** Calls `read` with the backup if there is one, and otherwise with the cluster. */
export async function withKeySource<Result>(
  { backup, client, selections }: SourceOptions,
  context: CommandContext,
  read: (source: KeySource) => Promise<Result>,
): Promise<Result> {
  if (backup === undefined) return read(clusterSource(client));
  // It loads the database, which no other command of a client needs.
  return (await import("./backup-source.ts")).withBackupSource(backup, selections, context, read);
}
