/** `caucus kv changes` and `caucus kv diff`: what has happened below a prefix, and what has come of it. */

import { printable } from "@caucus/base";
import {
  type AnySchema,
  type CliCommand,
  defineCommand,
  ExitError,
  type FlagsOf,
  keysText,
  printLines,
  timeText,
} from "@caucus/cli-base";
import { CLIENT_SCHEMA, clientOf } from "@caucus/cli-base/client";
import type { RevisionChanges } from "@caucus/client";
import {
  historyText,
  resolveRevision,
  revisionOption,
  revisionText,
} from "../client/given-revision.ts";
import { LITERAL_PREFIX, refuseWildcard } from "../client/literal.ts";
import { BACKUP_OPTION, withKeySource } from "./backup-option.ts";
import { type Difference, differences, keyText, transitionText } from "./differences.ts";
import { clusterSource, noKeyText, type Pages, type Selection } from "./key-source.ts";

const PREFIX = {
  name: "PREFIX",
  doc: "Only keys that start with this. Default: all keys.",
  optional: true,
} as const;
const EXACT = { type: "flag", settableBy: "flag", doc: "Only the key PREFIX itself." } as const;
const PAGE_TIMEOUT = { ...CLIENT_SCHEMA.timeoutMs, doc: "How long to wait for each page." };

function selectionOf(prefix: string, { exact }: SpanFlags): Selection {
  if (exact && prefix === "") throw new ExitError("usage", "--exact needs a key");
  return { prefix, isExact: exact };
}

type Line = Omit<RevisionChanges, "changes"> & RevisionChanges["changes"][number];

const SPAN_SCHEMA = {
  since: revisionOption("Lists the changes after this revision or time.", "all that are kept"),
  until: revisionOption("Lists the changes up to this revision or time.", "the latest revision"),
  exact: EXACT,
  literal: LITERAL_PREFIX,
  backup: BACKUP_OPTION,
  ...CLIENT_SCHEMA,
  timeoutMs: PAGE_TIMEOUT,
} as const satisfies AnySchema;

type SpanFlags = FlagsOf<typeof SPAN_SCHEMA>;

export const CHANGES: CliCommand = defineCommand({
  name: "kv changes",
  otherWords: ["log", "blame"],
  summary: "lists when the keys of a prefix were changed, and by whom",
  about: [
    "Prints one line per change, oldest first: the revision, the time, the user, what happened and the key. Users are known if the cluster has a secret, and you need the permission cluster:operate to see them. Anything unknown is shown as -.",
  ],
  positionals: [PREFIX],
  schema: SPAN_SCHEMA,
  async run(flags, context, [prefix = ""]) {
    const selection = selectionOf(prefix, flags);
    const options = { backup: flags.backup, client: clientOf(flags), selections: [selection] };
    await withKeySource(options, context, async (source) => {
      const since = await resolveRevision(flags.since, source, context);
      const until = await resolveRevision(flags.until, source, context);
      async function* lines(): AsyncGenerator<Line> {
        let isEmpty = true;
        for await (const found of source.changes(selection, since && since + 1, until)) {
          isEmpty = false;
          const { changes, ...revision } = found;
          for (const change of changes) yield { ...revision, ...change };
        }
        if (isEmpty && !flags.exact) refuseWildcard(prefix, flags);
        if (isEmpty) context.stderr.write("the history has no such changes\n");
        const begin = since === undefined && !flags.json && (await historyText(source));
        if (begin) context.stderr.write(`${begin}\n`);
      }
      await printLines(
        context.stdout,
        flags,
        lines(),
        ({ revision, timeMs, type, user = "-", ...key }) =>
          [revision, timeMs ? timeText(timeMs) : "-", printable(user), type, keyText(key)].join(
            "  ",
          ),
      );
    });
    return "ok";
  },
});

export const DIFF: CliCommand = defineCommand({
  name: "kv diff",
  otherWords: ["compare"],
  summary: "compares the keys of a prefix with an earlier revision",
  about: [
    "Prints a line for each key that was created, changed or deleted. Long values are cut around their first difference; --json prints both in full, one object per line.",
  ],
  positionals: [PREFIX],
  schema: {
    since: revisionOption(
      "The earlier revision or time to compare with.",
      "the last revision of --backup",
      "revision",
    ),
    until: revisionOption("The later revision or time of the comparison.", "the latest revision"),
    exact: EXACT,
    literal: LITERAL_PREFIX,
    backup: BACKUP_OPTION,
    ...CLIENT_SCHEMA,
    timeoutMs: PAGE_TIMEOUT,
  },
  async run(flags, context, [prefix = ""]) {
    const [{ backup }, client] = [flags, clientOf(flags)];
    if (flags.since === undefined && backup === undefined)
      throw new ExitError("usage", 'name the past, as in --since "10m ago" or --backup FILE');
    const [present, selection] = [clusterSource(client), selectionOf(prefix, flags)];
    await withKeySource({ backup, client, selections: [selection] }, context, async (past) => {
      const since =
        (await resolveRevision(flags.since, past, context)) ?? (await past.latest(selection));
      const until =
        (await resolveRevision(flags.until, present, context)) ?? (await present.latest(selection));
      let isFound = false;
      async function* noticed(pages: Pages): Pages {
        for await (const page of pages) {
          isFound ||= page.length > 0;
          yield page;
        }
      }
      async function* lines(): AsyncGenerator<Difference & { readonly type: string }> {
        let count = 0;
        const older = noticed(past.pages(selection, since));
        for await (const each of differences(older, noticed(present.pages(selection, until)))) {
          count++;
          yield { type: each.after ? (each.before ? "changed" : "created") : "deleted", ...each };
        }
        if (!isFound && !flags.exact) refuseWildcard(prefix, flags);
        if (!isFound) context.stderr.write(`${printable(noKeyText(selection))}\n`);
        const of =
          past.backup === undefined ? "" : ` of the backup (cluster ${past.backup.cluster})`;
        context.stderr.write(
          `revision ${until} differs from ${await revisionText(past, since)}${of} in ${keysText(count)}\n`,
        );
      }
      await printLines(context.stdout, flags, lines(), (each) =>
        [each.type, keyText(each), transitionText(each.before, each.after)].join("  "),
      );
    });
    return "ok";
  },
});
