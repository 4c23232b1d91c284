import type { Client } from "@caucus/client";
import type { CommandContext } from "../../framework/command/command.ts";
import type { PathOption } from "../../framework/command/option-schema.ts";
import { clusterSource, type KeySource, type Selection } from "./key-source.ts";

export const BACKUP_OPTION: PathOption = {
  type: "path",
  settableBy: "flag",
  placeholder: "FILE",
  defaultText: "the cluster's own history",
  doc: "Reads the past from this backup, or from standard input for -. It is verified whole first. The keys that are asked for are unpacked into a private folder of TMPDIR.",
};

/** Calls `read` with the backup if there is one, and otherwise with the cluster. */
export async function withKeySource<Result>(
  {
    backup,
    client,
    ...selection
  }: Selection & { readonly backup: string | undefined; readonly client: Client },
  context: CommandContext,
  read: (source: KeySource) => Promise<Result>,
): Promise<Result> {
  if (backup === undefined) return read(clusterSource(client, selection));
  // It loads the database, which no other command of a client needs.
  return (await import("./backup-source.ts")).withBackupSource(backup, selection, context, read);
}
