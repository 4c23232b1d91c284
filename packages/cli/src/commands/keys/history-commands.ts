/** The commands of `caucus kv` that concern changes: those to come, and those that are still kept. */

import { CaucusError, printable } from "@caucus/base";
import {
  type AnySchema,
  type CliCommand,
  defineCommand,
  ExitError,
  type FlagsOf,
  type IntegerOption,
  parseValue,
  print,
  printLines,
  shownValue,
  tableText,
} from "@caucus/cli-base";
import { accessVariables, CLIENT_SCHEMA, clientOf } from "@caucus/cli-base/client";
import type { Change, Client } from "@caucus/client";
import { KEY } from "../client/arguments.ts";
import { defineChange } from "../client/fence.ts";
import {
  type GivenRevision,
  historyText,
  resolveRevision,
  revisionOption,
} from "../client/given-revision.ts";
import { checkPrefix, LITERAL_PREFIX } from "../client/literal.ts";
import { reporter, untilStopped } from "../client/until-stopped.ts";
import { keyText } from "../undo/differences.ts";
import { watchKeys } from "./watched-keys.ts";

const LINES =
  "Each line has the revision, what happened, the key and the value. Long values are cut; --json prints them in full, one object per line.";

export const WATCH: CliCommand = defineCommand({
  name: "kv watch",
  otherWords: ["follow", "tail"],
  summary: "prints changes of keys as they happen, or runs a command for each",
  about: [
    "Runs until it is stopped, and misses no change when nodes fail.",
    LINES,
    "A COMMAND runs once for each change, one after another, and without a shell. It finds the change in WATCH_KEY, WATCH_TYPE and WATCH_REVISION, and the new value on its standard input, or with --json the whole change. WATCH_KEY_ENCODING is base64 for a key that is no text. If the command fails, caucus ends with its exit code.",
    "A run lasts until all of its processes have ended, and they end with caucus; start a daemon with setsid. Whenever caucus ends, it names the --revision from which to go on.",
  ],
  positionals: [
    {
      name: "PREFIX",
      doc: "Watches only keys that start with this. Default: all keys; before a COMMAND, give '' for that.",
      optional: true,
    },
    {
      name: "COMMAND",
      doc: "A program and its arguments. Default: print the changes.",
      optional: true,
      isRest: true,
    },
  ],
  schema: {
    exact: { type: "flag", settableBy: "flag", doc: "Watches only the key PREFIX itself." },
    literal: LITERAL_PREFIX,
    revision: revisionOption(
      "Prints the changes from this revision on, or those after this time.",
      "the next revision",
      "from",
    ),
    initial: {
      type: "flag",
      settableBy: "flag",
      excludes: ["revision"],
      doc: "Begins with a put for each key that exists, and goes on with the changes.",
    },
    previous: {
      type: "flag",
      settableBy: "flag",
      doc: "Also prints the previous value of each key.",
    },
    ...CLIENT_SCHEMA,
  },
  async run(flags, context, [prefix = "", ...argv]) {
    if (flags.exact && prefix === "") throw new ExitError("usage", "--exact needs a key");
    if (flags.previous && !flags.json && argv.length > 0)
      throw new ExitError("usage", "--previous needs --json to reach a COMMAND");
    if (argv[0] === "") throw new ExitError("usage", "COMMAND must not be empty");
    let failure: number | undefined;
    await untilStopped(context, async (lasting) => {
      const client = clientOf(flags);
      // The present keys say nothing about the past.
      if (!flags.exact && flags.revision === undefined) await checkPrefix(client, prefix, flags);
      const found = await resolveRevision(flags.revision, client, context);
      const from = found && typeof flags.revision === "string" ? found + 1 : found;
      const options = { ...lasting, from, previous: flags.previous };
      const selection = { prefix, isExact: flags.exact };
      const watch = await watchKeys(client, selection, options, flags.initial);
      if (argv.length === 0) return printLines(context.stdout, flags, watch.changes, changeText);
      // Load on demand: no other command of `caucus kv` starts a process.
      const { runForChanges } = await import("./run-for-changes.ts");
      const access = { ...accessVariables(flags), CAUCUS_ENDPOINT: flags.endpoint.join() };
      const environment = { ...context.environment, ...access };
      const program = { argv, environment, json: flags.json, signal: lasting.signal };
      failure = await runForChanges(watch, program, context);
    });
    return failure ?? "ok";
  },
});

export const HISTORY: CliCommand = defineCommand({
  name: "kv history",
  otherWords: ["versions"],
  summary: "prints the changes of a key that are still kept",
  about: [
    "Prints the oldest change first, or exits with 8 if none is kept. For times and users, see caucus kv changes.",
    LINES,
  ],
  positionals: [KEY],
  schema: CLIENT_SCHEMA,
  async run(flags, context, [key = ""]) {
    const client = clientOf(flags);
    const { oldestRevision: from, revision: until } = await client.retention();
    async function* changes(): AsyncGenerator<Change> {
      let last: Change | undefined;
      for await (last of client.watch({ key }, { from, until, onInterrupted: reporter(context) }))
        yield last;
      if (last !== undefined) return;
      const message = `no key ${JSON.stringify(key)} was written or deleted since revision ${from}, the oldest one that is kept`;
      throw new ExitError("notFound", message);
    }
    await printLines(context.stdout, flags, changes(), changeText);
    return "ok";
  },
});

function changeText(change: Change): string {
  const { previous, revision, type } = change;
  const value = change.type === "put" ? `  ${shownValue(change)}` : "";
  const why = change.previousWithheld === true ? "not shown to this token" : "compacted";
  const missing = change.previousCompacted === true ? `  (what it was is ${why})` : "";
  const before = previous === undefined ? missing : `  (was ${shownValue(previous)})`;
  return printable(`${revision}  ${type}  ${keyText(change)}${value}${before}`);
}

export const COMPACT: CliCommand = defineChange({
  name: "kv compact",
  summary: "removes the history before a revision",
  about: [
    "Makes all earlier revisions unreadable, and frees their space. The cluster also does this by itself: see caucus kv retention.",
  ],
  positionals: [
    { name: "REVISION", doc: 'The oldest revision to keep, or a time such as "1h ago".' },
  ],
  schema: CLIENT_SCHEMA,
  async run(flags, context, [revision = ""]) {
    const given = parseValue("REVISION", revisionOption("", ""), [revision]);
    if (given.kind === "error") throw new ExitError("usage", given.message);
    const client = clientOf(flags);
    const receipt = await client.compact(
      await resolveRevision<never>(given.value as GivenRevision, client, context),
    );
    print(context, flags, receipt, `the oldest revision is now ${receipt.oldestRevision}`);
    return "ok";
  },
});

function limitOf(what: string): IntegerOption {
  const doc = `Sets ${what}; 0 for no limit.`;
  return { type: "integer", min: 0, settableBy: "flag", defaultText: "unchanged", doc };
}

function setsLimit({ ageMaxMs, bytesMax, revisionsMax }: RetentionFlags): boolean {
  return (revisionsMax ?? ageMaxMs ?? bytesMax) !== undefined;
}

const RETENTION_SCHEMA = {
  revisionsMax: limitOf("the number of revisions to keep"),
  ageMaxMs: limitOf("how long revisions are kept"),
  bytesMax: limitOf("the size of the history"),
  ...CLIENT_SCHEMA,
} as const satisfies AnySchema;

type RetentionFlags = FlagsOf<typeof RETENTION_SCHEMA>;

const FALLEN_BACK =
  "the default retention falls back to an hour, because the history has outgrown the free disk space of a majority; enlarge the disks, or choose limits";
const ALL_CHOSEN =
  'the other limits are now chosen too, and hold however small the disks are; "caucus doctor" tells whether they fit';

export const RETENTION: CliCommand = defineChange({
  name: "kv retention",
  summary: "shows or changes how much history is kept",
  about: [
    "History beyond any of the limits is compacted, but the last five minutes are always kept.",
    "By default, the age is limited to an hour, or not at all if a member serves etcd's API. That default falls back to an hour while the history is larger than the free disk space of a majority.",
    "Setting one limit also stores the defaults of the others. Stored limits never fall back.",
  ],
  schema: RETENTION_SCHEMA,
  isChange: setsLimit,
  async run(flags, context) {
    const client = clientOf(flags);
    const { ageMaxMs, bytesMax, revisionsMax } = flags;
    const kept = await (setsLimit(flags)
      ? client.setRetention({ revisionsMax, ageMaxMs, bytesMax })
      : client.retention());
    const table = tableText([
      ["", "LIMIT", "NOW"],
      ["revisions", `${kept.revisionsMax || "none"}`, `${kept.historyRevisions}`],
      ["bytes", `${kept.bytesMax || "none"}`, `${kept.historyBytes}`],
      ["age in ms", `${kept.ageMaxMs || "none"}`],
    ]);
    const lines = [table, `revisions ${kept.oldestRevision} to ${kept.revision} can be read`];
    if (kept.fallback === true) lines.push(FALLEN_BACK);
    if (setsLimit(flags) && ageMaxMs === undefined && kept.ageMaxMs === 0) lines.push(ALL_CHOSEN);
    if (!flags.json)
      for (const line of [
        await historyText(client),
        await otherCompactor(client, kept.oldestRevision),
      ])
        if (line !== undefined) lines.push(line);
    print(context, flags, kept, lines.join("\n"));
    return "ok";
  },
});

/** Kubernetes notes in this key the revision at which it compacts. */
async function otherCompactor(client: Client, oldestRevision: number): Promise<string | undefined> {
  const noted = await client.get("compact_rev_key").catch((thrown: unknown) => {
    if (CaucusError.from(thrown).code !== "permission_denied") throw thrown;
  });
  return noted && Number(noted.value) === oldestRevision
    ? "Kubernetes has compacted the history, whatever these limits say; --etcd-compaction-interval=0 on its API servers stops that"
    : undefined;
}
