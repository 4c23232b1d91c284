/** `caucus export`: the keys of a prefix at one revision, without those that would not last. */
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
} from "@caucus/cli-base/internal";
import { CLIENT_SCHEMA, clientOf } from "@caucus/cli-base/internal/client";
import { lineOf } from "@caucus/migrate/internal";
import { resolveRevision, revisionOption } from "../client/given-revision.ts";
import { BACKUP_OPTION, withKeySource } from "../undo/backup-option.ts";
import { type KeySource, lastingOf, type Selection } from "../undo/key-source.ts";

export const EXPORT_COMMAND: CliCommand = defineCommand({
  name: "export",
  otherWords: ["dump"],
  summary: "prints the keys of a prefix as NDJSON, for caucus import",
  about: [
    "Prints keys with their values and flags as they were at one revision, one JSON object per line. Keys with a lease, such as those of locks, and keys that a Consul session will delete, are left out: their copies would never expire.",
    "An export is not a backup: it has no history, users or checksums. It is complete only if the command exits with 0.",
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
    backup: BACKUP_OPTION,
    ...CLIENT_SCHEMA,
    json: { type: "flag", doc: "Changes nothing: the output is always JSON." },
    timeoutMs: { ...CLIENT_SCHEMA.timeoutMs, doc: "How long to wait for each page of keys." },
  },
  async run(flags, context) {
    const selection = { prefix: flags.prefix ?? "" };
    const options = { backup: flags.backup, client: clientOf(flags), selections: [selection] };
    await withKeySource(options, context, async (source) => {
      const revision = await resolveRevision(flags.revision, source, context);
      await exportKeys(source, selection, revision ?? (await source.latest(selection)), context);
    });
    return "ok";
  },
});

async function exportKeys(
  source: KeySource,
  selection: Selection,
  revision: number,
  { stderr, stdout }: CommandContext,
): Promise<void> {
  const counts = { exported: 0, leased: 0 };
  const lasts = lastingOf(source);
  const bar = createProgressBar({ sink: stderr });
  try {
    for await (const entries of source.pages(selection, revision)) {
      const lines: string[] = [];
      for (const entry of entries) if (await lasts(entry)) lines.push(lineOf(entry));
      await writeWhole(stdout, lines.join(""));
      counts.exported += lines.length;
      counts.leased += entries.length - lines.length;
      // On a terminal, the keys themselves show that it goes on.
      if (stdout.isTTY !== true)
        bar.update(counts.exported, undefined, `exported ${keysText(counts.exported)}`);
    }
  } finally {
    bar.end();
  }
  const leftOut = counts.leased === 0 ? "" : `; left out ${keysText(counts.leased)} with a lease`;
  stderr.write(`exported ${keysText(counts.exported)} at revision ${revision}${leftOut}\n`);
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
