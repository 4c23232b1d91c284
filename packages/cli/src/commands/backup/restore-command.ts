import { resolve } from "node:path";
import {
  type CliCommand,
  defineCommand,
  directoryFailed,
  FIRST_NODE_SCHEMA,
  newClusterText,
  print,
} from "@caucus/cli-base";
import { CLIENT_SCHEMA } from "@caucus/cli-base/client";
import { bytesWithProgress, interruptible, tuneCollector } from "@caucus/cli-base/process";
import { restoreBackup } from "@caucus/node";
import { BACKUP_FILE } from "./backup-commands.ts";
import { summaryText } from "./backup-text.ts";

export const REVOKE_TOKENS = {
  type: "flag",
  settableBy: "flag",
  doc: "A token becomes valid again if its revocation is missing from the restored data. This option prevents that by revoking all tokens.",
} as const;

export const RESTORE_COMMAND: CliCommand = defineCommand({
  name: "restore",
  summary: "makes the first node of a new cluster from a backup",
  about: [
    "Restore one node only; the others join it with empty directories. The cluster gets a new id, so that nodes and clients of the old one can't mix with it. Its revisions continue far above the old ones, without the history. Sessions and invitations end.",
    "You don't need the secret. If anything is wrong, the directory stays as it was.",
  ],
  positionals: [BACKUP_FILE],
  schema: {
    dataDir: {
      type: "path",
      placeholder: "DIR",
      required: true,
      doc: "The node's data directory, which must be empty or not exist.",
    },
    ...FIRST_NODE_SCHEMA,
    revokeTokens: REVOKE_TOKENS,
    json: CLIENT_SCHEMA.json,
  },
  async run(flags, context, [file = ""]) {
    const directory = resolve(flags.dataDir);
    const target = { directory, label: flags.id, engine: flags.storage };
    tuneCollector();
    const restored = await interruptible((signal) =>
      restoreBackup(bytesWithProgress(file, context, signal), target, {
        revokesTokens: flags.revokeTokens,
        signal,
      }),
    ).catch((thrown) => directoryFailed(directory, thrown));
    print(
      context,
      flags,
      restored,
      `${summaryText(restored.backup)}\n\n${newClusterText(restored, directory)}`,
    );
    return "ok";
  },
});
