/** `caucus kv`: reads and writes keys from a shell. Values can be arbitrary bytes. */

import { apiJson } from "@caucus/base";
import {
  type AnySchema,
  type ByteSink,
  bytesOf,
  type CliCommand,
  defineCommand,
  defineCommandGroup,
  type ExitName,
  type FlagsOf,
  jsonText,
  shownValue,
  tableText,
} from "@caucus/cli-base";
import { CLIENT_SCHEMA, clientOf } from "@caucus/cli-base/client";
import type { Client, ListEntry } from "@caucus/client";
import { KEY, missingKey } from "../client/arguments.ts";
import { resolveRevision, revisionOption } from "../client/given-revision.ts";
import { checkPrefix, LITERAL_PREFIX } from "../client/literal.ts";
import { USAGE } from "../cluster/load-commands.ts";
import { type KeyName, keyText } from "../undo/differences.ts";
import { CHANGES, DIFF } from "../undo/past-commands.ts";
import { REVERT } from "../undo/revert-command.ts";
import { COMPACT, HISTORY, RETENTION, WATCH } from "./history-commands.ts";
import { printKeyLines } from "./key-lines.ts";
import { DELETE, PUT, TXN } from "./write-commands.ts";

const READ_SCHEMA = {
  local: {
    type: "flag",
    settableBy: "flag",
    doc: "Reads only what this node has applied, which is faster but can be stale. The default is a linearizable read.",
  },
  revision: revisionOption(
    "Reads the keys as they were at this revision or time.",
    "the latest revision",
  ),
  ...CLIENT_SCHEMA,
} as const satisfies AnySchema;

const GET: CliCommand = defineCommand({
  name: "kv get",
  otherWords: ["read"],
  summary: "prints the value of a key",
  about: [
    "Prints the value as it is. On a terminal, control characters are escaped, and a newline follows. Exits with 8 if the key does not exist.",
  ],
  positionals: [KEY],
  schema: READ_SCHEMA,
  async run(flags, context, [key = ""]): Promise<ExitName> {
    const client = clientOf(flags);
    const at = { revision: await resolveRevision(flags.revision, client, context) };
    const found = await (flags.local ? client.readLocal(key, at) : client.get(key, at));
    if (flags.json) {
      context.stdout.write(
        jsonText(
          found === undefined
            ? { key, value: null }
            : apiJson({ key, keyEncoding: "utf-8", ...found }),
        ),
      );
      return found === undefined ? "notFound" : "ok";
    }
    if (found === undefined) throw missingKey(key, at.revision);
    // For a terminal, standard output itself escapes what steers.
    context.stdout.write(bytesOf(found));
    if (context.stdout.isTTY === true) context.stdout.write("\n");
    return "ok";
  },
});

const LIST_SCHEMA = {
  limit: {
    type: "integer",
    min: 1,
    max: 1_000_000_000,
    unit: "keys",
    settableBy: "flag",
    defaultText: "all",
    doc: "The maximum number of keys to list.",
  },
  after: {
    type: "text",
    isKey: true,
    settableBy: "flag",
    placeholder: "KEY",
    doc: "Lists only keys after this one.",
  },
  keysOnly: {
    type: "flag",
    settableBy: "flag",
    doc: "Prints only the keys, one per line. Unless that goes to a terminal, it exits with 11 at a key that a line can't hold. With --json, a key that is not UTF-8 is an object with key and key_encoding.",
  },
  literal: LITERAL_PREFIX,
  ...READ_SCHEMA,
} as const satisfies AnySchema;

type ListFlags = FlagsOf<typeof LIST_SCHEMA>;

const LIST: CliCommand = defineCommand({
  name: "kv list",
  otherWords: ["keys", "ls", "scan"],
  summary: "lists keys in byte order, with their values",
  about: [
    "Lists the keys that start with PREFIX. The table cuts long values and escapes control characters; --json prints values in full.",
  ],
  positionals: [
    {
      name: "PREFIX",
      doc: "Lists only keys that start with this. Default: all keys.",
      optional: true,
    },
  ],
  schema: LIST_SCHEMA,
  async run(flags, context, [prefix = ""]): Promise<ExitName> {
    const client = clientOf(flags);
    const at = await resolveRevision(flags.revision, client, context);
    await checkPrefix(client, prefix, flags, {
      revision: at,
      ...(flags.local && { consistency: "local" }),
    });
    const { stderr, stdout } = context;
    let isFirst = true;
    for await (const page of pagesOf(client, prefix, at, flags)) {
      // The reader may have gone, as head does.
      if (!(await printPage(stdout, page, isFirst, flags))) break;
      isFirst = false;
      if (page.isLast && page.more && !flags.json)
        stderr.write(`there are more keys; continue with ${goOn(page.entries)}\n`);
    }
    return "ok";
  },
});

interface Page {
  readonly entries: readonly ListEntry[];
  readonly more: boolean;
  readonly revision: number | undefined;
  readonly isLast: boolean;
}

/** The maximum number of records per request. Only one page is in memory at a time. */
const PAGE_RECORDS = 1_000;

async function* pagesOf(
  client: Client,
  prefix: string,
  at: number | undefined,
  flags: ListFlags,
): AsyncGenerator<Page> {
  let left = flags.limit ?? Number.POSITIVE_INFINITY;
  let [{ after }, revision] = [flags, at];
  let afterEncoding: ListEntry["keyEncoding"];
  for (;;) {
    const page = await client.list(prefix, {
      limit: Math.min(PAGE_RECORDS, left),
      revision,
      ...(after === undefined ? {} : { after, afterEncoding }),
      ...(flags.local ? { consistency: "local" } : {}),
    });
    left -= page.entries.length;
    const isLast = !page.more || left <= 0;
    yield { ...page, isLast };
    if (isLast) return;
    // All pages show the same moment.
    revision = page.revision;
    const last = page.entries.at(-1);
    [after, afterEncoding] = [last?.key, last?.keyEncoding];
  }
}

/** Resolves with false if the reader has gone. */
function printPage(
  stdout: ByteSink,
  page: Page,
  isFirst: boolean,
  flags: ListFlags,
): Promise<boolean> {
  if (flags.keysOnly && !flags.json) return printKeyLines(stdout, page.entries);
  const text = flags.json ? jsonPart(page, isFirst, flags) : tablePart(page.entries, isFirst);
  return new Promise((resolve) => stdout.write(text, (error) => resolve(!error)));
}

function goOn(entries: readonly ListEntry[]): string {
  const last = entries.at(-1);
  if (last?.keyEncoding === "base64") return "a higher --limit";
  return `--after ${JSON.stringify(last?.key)}, or raise --limit`;
}

/** The parts of all pages make one document. */
function jsonPart(page: Page, isFirst: boolean, { keysOnly }: ListFlags): string {
  const { more, revision } = page;
  const entries = page.entries.map((entry) => apiJson(keysOnly ? nameOf(entry) : entry));
  const whole = jsonText({ entries, more, revision });
  const start = isFirst ? 0 : whole.indexOf("[") + 1;
  const part = whole.slice(start, page.isLast ? undefined : whole.lastIndexOf("\n  ]"));
  return isFirst || entries.length === 0 ? part : `,${part}`;
}

/** A string is always the key itself. */
function nameOf({ key, keyEncoding }: KeyName): string | KeyName {
  return keyEncoding === "base64" ? { key, keyEncoding } : key;
}

function tablePart(entries: readonly ListEntry[], isFirst: boolean): string {
  const rows = entries.map(({ modRevision, version, ...stored }) => [
    keyText(stored),
    shownValue(stored),
    String(version),
    String(modRevision),
  ]);
  const table = `${tableText([["KEY", "VALUE", "VERSION", "REVISION"], ...rows])}\n`;
  return isFirst ? table : table.slice(table.indexOf("\n") + 1);
}

export const KV_COMMAND: CliCommand = defineCommandGroup({
  name: "kv",
  summary: "reads, writes and watches keys: get, put, delete, list, watch, txn, …",
  about: ["Reads and writes keys on a running cluster, through any of its nodes."],
  commands: [
    GET,
    PUT,
    DELETE,
    LIST,
    WATCH,
    HISTORY,
    CHANGES,
    DIFF,
    REVERT,
    TXN,
    COMPACT,
    RETENTION,
    USAGE,
  ],
});
